using System.CommandLine;
using System.Text.RegularExpressions;

namespace Dynamo.Cli.Tests;

/// <summary>Rules that hold for every command and option, found by walking the command tree.</summary>
public sealed partial class EveryCommandTests
{
    private static readonly RootCommand Root = CommandLine.Root(new Terminal(Stream.Null, TextWriter.Null, interactive: false));

    // Options whose values are strings to the parser, but have a syntax of their own.
    private static readonly string[] StructuredValues = ["SIZE", "BOOL", "MS", "TIME", "NAME=TEXT", "FIELD=TERM"];

    [Fact]
    public async Task A_missing_or_malformed_value_of_any_option_is_a_usage_error()
    {
        var walked = 0;
        foreach (var command in Runnable(Root))
        {
            var inherited = Ancestors(command).SelectMany(static parent => parent.Options).Where(static o => o.Recursive);
            foreach (var option in command.Options.Concat(inherited).Where(static o => o.Arity.MinimumNumberOfValues > 0))
            {
                string[] line = [.. Invocation(command), option.Name];
                AssertRejected(line, $"{option.Name} requires a value");
                AssertRejected([.. line, "--no-such-option"], option.Name);
                foreach (var value in MalformedValues(option))
                    AssertRejected([.. line, value], option.ValueType == typeof(Uri) ? "HTTP address" : option.Name);
                walked++;
            }

            var run = await ToolRun.Of([.. Invocation(command), "--url"]);
            Assert.Equal((2, ""), (run.ExitCode, run.Text));
        }

        Assert.InRange(walked, 300, int.MaxValue);
    }

    [Fact]
    public void An_unknown_option_is_never_taken_as_an_argument()
    {
        var commands = Runnable(Root).ToList();
        Assert.NotEmpty(commands);
        foreach (var command in commands)
            foreach (var typo in (string[])["--dry-rn", "-hx"])
            {
                AssertRejected([.. Invocation(command), typo], $"'{typo}' is not an option");
                AssertRejected([.. PathOf(command), typo], $"'{typo}' is not an option");
            }
    }

    [Theory]
    [InlineData("-5")]
    [InlineData("-05")]
    [InlineData("-0.5e3")]
    [InlineData("-")]
    [InlineData("- milk")]
    [InlineData("--", "--dry-run")]
    [InlineData("--", "-0")]
    public void Negative_numbers_prose_and_words_after_two_hyphens_are_arguments(params string[] words)
    {
        string[] line = ["find", "b", "name_bin", .. words];

        var parse = CommandLine.Parse(line, Root);

        Assert.Empty(UsageErrors.Of(parse, line));
        Assert.Equal(words[^1], parse.GetValue<string>("TERM"));
    }

    [Fact]
    public void Every_example_in_the_help_is_a_valid_command_line()
    {
        var examples = CommandLine.Tree(Root).OfType<DocumentedCommand>()
            .SelectMany(static command => command.Details.Split('\n')).Distinct()
            .Where(static line => line.StartsWith("  ", StringComparison.Ordinal))
            // Two spaces separate an example from its explanation.
            .SelectMany(static line => ShellLine.Commands(line.Trim().Split("  ")[0])).ToList();

        Assert.InRange(examples.Count, 80, int.MaxValue);
        Assert.Empty(examples.SelectMany(Errors));
    }

    [Fact]
    public void Every_command_quoted_in_a_message_is_a_valid_command_line_or_the_name_of_a_command()
    {
        var repository = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(repository.FullName, "Dynamo.Akka.sln"))) repository = repository.Parent!;
        var names = CommandLine.Tree(Root).Select(static c => string.Join(' ', PathOf(c))).ToList();

        var quoted = Directory.EnumerateFiles(Path.Combine(repository.FullName, "src"), "*.cs", SearchOption.AllDirectories)
            .SelectMany(static file => QuotedCommand().Matches(File.ReadAllText(file)))
            .Select(static match => match.Groups[1].Value.Replace("{verb}", "pause").Replace("COMMAND", "get"))
            .Select(static text => Interpolation().Replace(text, "node1")).Distinct().Except(names).ToList();

        Assert.InRange(quoted.Count, 10, int.MaxValue);
        Assert.Empty(quoted.SelectMany(static text => ShellLine.Commands($"dynamo {text}")).SelectMany(Errors));
    }

    private static IEnumerable<string> Errors(string[] line) =>
        UsageErrors.Of(CommandLine.Parse(line, Root), line).Select(error => $"dynamo {string.Join(' ', line)}: {error}");

    // The line is only parsed, so that it does not run if it is wrongly accepted.
    private static void AssertRejected(string[] line, string expected)
    {
        var errors = string.Join(' ', UsageErrors.Of(CommandLine.Parse(line, Root), line));
        Assert.True(errors.Contains(expected) && !errors.Contains("System."), $"dynamo {string.Join(' ', line)}: {errors}");
    }

    private static string[] MalformedValues(Option option)
    {
        var type = Nullable.GetUnderlyingType(option.ValueType) ?? option.ValueType;
        return type == typeof(double) ? ["ten", "16M", ""]
            : type.IsPrimitive ? ["ten", "16M", "1.5", "", "99999999999999999999"]
            : type.IsAssignableTo(typeof(FileSystemInfo)) ? [""]
            : type == typeof(Uri) || StructuredValues.Contains(option.HelpName) ? ["ten", ""]
            : [];
    }

    private static IEnumerable<Command> Runnable(Command root) =>
        CommandLine.Tree(root).Where(static command => command.Action is not null);

    private static IEnumerable<Command> Ancestors(Command command) =>
        command.Parents.OfType<Command>().SelectMany(static parent => Ancestors(parent).Append(parent));

    private static IEnumerable<string> PathOf(Command command) =>
        Ancestors(command).Append(command).Skip(1).Select(static step => step.Name);

    // The command with a value for each of its arguments.
    private static IEnumerable<string> Invocation(Command command) => PathOf(command).Concat(command.Arguments.Select(
        argument => (command.Name, argument.Name) switch
        {
            ("find", "FIELD") => "n_int",
            (_, "FIELD") => "n_counter",
            (_, "FIELD=VALUE") => "n_counter+=1",
            (_, "NAME=VALUE") => "n_val=3",
            _ => "1",
        }));

    [GeneratedRegex("'dynamo ([^'\n]+)'")]
    private static partial Regex QuotedCommand();

    [GeneratedRegex(@"\{[^}]*\}")]
    private static partial Regex Interpolation();
}
