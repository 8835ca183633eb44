using System.Text.RegularExpressions;

namespace Dynamo.Docs.Tests;

/// <summary>
/// Each line in the "Integrations" table of docs/guide/hosting.md compiles in a new web project with its packages.
/// </summary>
public sealed partial class LineTests
{
    private static string Page { get; } = File.ReadAllText(Path.Combine(Sample.Repository, "docs", "guide", "hosting.md"));

    /// <summary>The packages and the code of each row.</summary>
    public static TheoryData<string, string> Lines
    {
        get
        {
            var lines = new TheoryData<string, string>();
            foreach (Match line in Line().Matches(Page))
            {
                var packages = line.Groups[1].Value.Replace("`", "", StringComparison.Ordinal).Trim();
                lines.Add(packages, line.Groups[2].Value);
            }

            return lines;
        }
    }

    [Theory]
    [MemberData(nameof(Lines))]
    public void A_line_compiles_as_it_is_printed(string packages, string line)
    {
        // The namespaces that the page names. Not every line needs, or can reference, all of them.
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
