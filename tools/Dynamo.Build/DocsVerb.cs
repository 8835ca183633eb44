using System.Text;
using System.Text.RegularExpressions;

namespace Dynamo.Build;

/// <summary><c>docs</c>: builds the manual and the API reference as a site, as <c>docfx.json</c> describes it.</summary>
internal static partial class DocsVerb
{
    /// <summary>Runs the verb.</summary>
    /// <returns>The exit code; 1 if a link is broken.</returns>
    public static int Run() => Steps.Run(static () =>
    {
        Steps.Sdk("build", "Packages.slnf", "-c", Repository.Configuration);
        Directory.Delete(Repository.Artifacts("docs"), recursive: true);
        WriteNavigation("docs", "# [Overview](README.md)\n# [Tutorial](tutorial.md)\n");
        WriteNavigation("docs/design", "# [Overview](README.md)\n");
        Steps.Tool("docfx", "metadata", "docfx.json");
        Steps.Sdk("tool", "run", "docfx", "build", "docfx.json", "--warningsAsErrors");
        return Repository.At("artifacts/docs/site");
    });

    // The navigation has the sections and pages of a directory's index, each where it first appears under a heading.
    private static void WriteNavigation(string directory, string firstEntries)
    {
        var index = File.ReadLines(Repository.At($"{directory}/README.md"));
        var contents = new StringBuilder(firstEntries);
        HashSet<string> listed = [];
        foreach (var line in index.SkipWhile(static line => !IsHeading(line)))
        {
            if (IsHeading(line)) contents.Append(line[1..]).Append('\n');
            foreach (var link in PageLink().Matches(line).Where(link => listed.Add(link.Groups[1].Value)))
                contents.Append("## ").Append(link.Value).Append('\n');
        }

        var target = Repository.Artifacts($"docs/navigation/{directory}");
        var source = Path.GetRelativePath(target, Repository.At(directory)).Replace('\\', '/');
        File.WriteAllText(Path.Combine(target, "toc.md"), contents.Replace("](", $"]({source}/").ToString());

        static bool IsHeading(string line) => line.StartsWith("## ", StringComparison.Ordinal);
    }

    [GeneratedRegex(@"\[[^\]]+\]\(([^)#]+\.md)\)")]
    private static partial Regex PageLink();
}
