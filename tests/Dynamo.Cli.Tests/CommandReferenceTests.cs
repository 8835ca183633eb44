using System.CommandLine;
using System.Runtime.CompilerServices;

namespace Dynamo.Cli.Tests;

/// <summary>Generates the list of commands in docs/reference/command-line.md from the help.</summary>
public sealed class CommandReferenceTests
{
    private const string UpdateCommand =
        "DYNAMO_UPDATE_DOCS=1 dotnet test -c Release tests/Dynamo.Cli.Tests --filter CommandReferenceTests";

    private const string Marker = "<!-- The rest of this page is generated from the help.";

    [Fact]
    public void The_page_lists_every_command()
    {
        var path = PagePath();
        var page = File.ReadAllText(path).ReplaceLineEndings("\n");
        var root = CommandLine.Root(new Terminal(Stream.Null, TextWriter.Null, interactive: false));
        var expected = $"{page[..page.IndexOf(Marker, StringComparison.Ordinal)]}{Marker} To update it, run:\n"
            + $"{UpdateCommand} -->\n\n| Command | Description |\n| --- | --- |\n{string.Concat(RowsBelow(root, ""))}";
        if (Environment.GetEnvironmentVariable("DYNAMO_UPDATE_DOCS") == "1") File.WriteAllText(path, page = expected);
        Assert.True(page == expected, $"The page differs from the help. Regenerate it with: {UpdateCommand}");
    }

    private static IEnumerable<string> RowsBelow(Command parent, string prefix) =>
        parent.Subcommands.Where(static command => !command.Hidden).SelectMany(command =>
        {
            var (name, arguments) = (prefix + command.Name, string.Concat(command.Arguments.Select(UsageOf)));
            var below = RowsBelow(command, $"{name} ");
            return command.Action is null ? below : below.Prepend($"| `{name}{arguments}` | {command.Description} |\n");
        });

    private static string UsageOf(Argument argument)
    {
        var name = argument.Name.ToUpperInvariant() + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "");
        return argument.Arity.MinimumNumberOfValues == 0 ? $" [{name}]" : $" {name}";
    }

    private static string PagePath([CallerFilePath] string file = "") =>
        Path.Combine(Path.GetDirectoryName(file)!, "..", "..", "docs", "reference", "command-line.md");
}
