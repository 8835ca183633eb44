using System.Text.RegularExpressions;

namespace Dynamo.Docs.Tests;

/// <summary>The lines of the table "More, a line each" of docs/guide/hosting.md compile in a new web project that has the packages they name.</summary>
public sealed partial class LineTests
{
    private static string Page { get; } = File.ReadAllText(Path.Combine(Sample.Repository, "docs", "guide", "hosting.md"));

    /// <summary>Packages and code of each.</summary>
    public static TheoryData<string, string> Lines
    {
        get
        {
            var (lines, packages) = (new TheoryData<string, string>(), "");
            foreach (Match line in Line().Matches(Page))
            {
                // Others have "the same".
                if (line.Groups[1].Value.Contains('`', StringComparison.Ordinal)) packages = line.Groups[1].Value.Replace("`", "", StringComparison.Ordinal).Trim();
                lines.Add(packages, line.Groups[2].Value);
            }

            return lines;
        }
    }

    [Theory]
    [MemberData(nameof(Lines))]
    public void A_line_compiles_as_it_is_printed(string packages, string line)
    {
        // Those that the text names; not every line needs each, nor has it.
        var usings = Using().Matches(Page).Select(static m => m.Value).Distinct().ToList();
        var code = $$"""
            {{string.Join('\n', usings.Select(static name => $"using {name};"))}}

            var builder = WebApplication.CreateBuilder(args);
            var (services, configuration) = (builder.Services, builder.Configuration);
            var section = configuration.GetSection("Dynamo");
            {{(line.Contains("(cluster)", StringComparison.Ordinal) ? "Dynamo.Embedded.EmbeddedCluster cluster = null!;" : "")}}
            {{(line.StartsWith("akka.", StringComparison.Ordinal) ? $"services.AddAkka(\"shop\", (akka, _) => {line});" : line)}}
            """;
        var spaces = string.Concat(usings.Select(static name => $"namespace {name} {{ }}\n"));
        SampleProgram.Compile(new Sample("docs/guide/hosting.md", 0, code), ProjectReferences.To(packages.Split(", ")), code, spaces);
    }

    [GeneratedRegex(@"^\|[^|]+\| ([^|]+)\| `((?:services|akka)\.[^`]+)`", RegexOptions.Multiline)]
    private static partial Regex Line();

    [GeneratedRegex(@"(?<=`using )[\w.]+(?=;`)")]
    private static partial Regex Using();
}
