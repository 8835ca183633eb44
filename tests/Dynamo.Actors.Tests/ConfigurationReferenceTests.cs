using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Dynamo.Actors.Tests;

/// <summary>Generates the tables of docs/reference/configuration.md from reference.conf and keeps them equal.</summary>
public sealed class ConfigurationReferenceTests
{
    private const string UpdateVariable = "DYNAMO_UPDATE_DOCS";
    private const string UpdateCommand =
        $"{UpdateVariable}=1 dotnet test -c Release tests/Dynamo.Actors.Tests --filter ConfigurationReferenceTests";

    private const string Marker = "<!-- The rest of this page is generated from reference.conf.";

    [Fact]
    public void The_page_matches_reference_conf()
    {
        var path = Path.Combine(RepositoryRoot(), "docs", "reference", "configuration.md");
        var page = File.ReadAllText(path).ReplaceLineEndings("\n");
        var generatedFrom = page.IndexOf(Marker, StringComparison.Ordinal);
        Assert.True(generatedFrom >= 0, $"{path} has no line that starts with \"{Marker}\".");

        var expected = $"{page[..generatedFrom]}{Marker} To update it, run:\n{UpdateCommand} -->\n"
            + string.Concat(ReadGroups().Where(static group => group.Settings.Count > 0).Select(Render));
        if (Environment.GetEnvironmentVariable(UpdateVariable) == "1") File.WriteAllText(path, expected);

        Assert.True(
            File.ReadAllText(path).ReplaceLineEndings("\n") == expected,
            $"docs/reference/configuration.md differs from reference.conf. Regenerate it with: {UpdateCommand}");
    }

    [Fact]
    public void Every_setting_is_listed_with_a_description()
    {
        var settings = ReadGroups().SelectMany(static group => group.Settings).ToList();
        var parsed = Leaves("dynamo", ConfigurationFactory.ParseString(NodeConfig.Reference).GetValue("dynamo"));

        Assert.Equal(parsed.Order(), settings.Select(static setting => setting.Path).Order());
        Assert.All(settings, static setting => Assert.True(
            setting.Description.Length > 0, $"{setting.Path} needs a comment directly above it in reference.conf."));
    }

    // HOCON parsers discard comments, so the file is read line by line. A comment describes the line directly below it.
    private static List<Group> ReadGroups()
    {
        var groups = new List<Group>();
        var open = new Stack<Group>();
        var comment = new List<string>();
        foreach (var line in NodeConfig.Reference.Split('\n').Select(static line => line.Trim()))
        {
            if (line.StartsWith('#'))
            {
                // An indented comment line is an example.
                var text = line[1..].Trim();
                comment.Add(line.StartsWith("#   ", StringComparison.Ordinal) ? $"`{text}`" : text);
                continue;
            }

            var description = ToMarkdown(comment);
            comment.Clear();
            var prefix = open.TryPeek(out var parent) ? parent.Path + "." : "";
            if (line.Split('=', 2, StringSplitOptions.TrimEntries) is [var name, var value])
            {
                open.Peek().Settings.Add(new Entry(prefix + name, value, description));
            }
            else if (line.EndsWith('{'))
            {
                open.Push(new Group(prefix + line[..^1].Trim(), description, []));
                groups.Add(open.Peek());
            }
            else if (line == "}")
            {
                open.Pop();
            }
            else
            {
                Assert.True(line.Length == 0, $"Write each setting in reference.conf as one 'name = value': {line}");
            }
        }

        return groups;
    }

    private static string ToMarkdown(List<string> comment) =>
        Regex.Replace(string.Join(' ', comment), @"\bdocs/([a-z/-]+\.md)", "[$0](../$1)");

    private static string Render(Group group)
    {
        var introduction = group.Description.Length > 0 ? group.Description + "\n\n" : "";
        var rows = group.Settings.Select(static setting =>
            $"| `{setting.Path}` | `{setting.Default}` | {setting.Description.Replace("|", "\\|")} |\n");
        return $"\n## {group.Path}\n\n{introduction}| Setting | Default | Description |\n| --- | --- | --- |\n"
            + string.Concat(rows);
    }

    private static IEnumerable<string> Leaves(string path, HoconValue value) =>
        value.GetObject()?.Items is { Count: > 0 } items
            ? items.SelectMany(item => Leaves($"{path}.{item.Key}", item.Value))
            : [path];

    private static string RepositoryRoot([CallerFilePath] string file = "") =>
        Path.Combine(Path.GetDirectoryName(file)!, "..", "..");

    private sealed record Group(string Path, string Description, List<Entry> Settings);

    private sealed record Entry(string Path, string Default, string Description);
}
