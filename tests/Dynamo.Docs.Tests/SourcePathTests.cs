using System.Text.RegularExpressions;

namespace Dynamo.Docs.Tests;

/// <summary>The source files and directories that the documentation names in code spans exist.</summary>
/// <remarks>A path may leave out its leading directories, a project's prefix "Dynamo." and the suffix ".cs".</remarks>
public sealed partial class SourcePathTests
{
    private static readonly string[] Roots = ["src", "tests", "tools", "samples", "config", ".ci"];

    private static readonly LinkChecker Repository = new(Sample.Repository);

    // With a slash at both ends, so that files and directories are found in the same way.
    private static readonly string[] Files =
        [.. Roots.SelectMany(static root => Repository.Files(root, "*")).Select(static file => $"/{file}/")];

    [Fact]
    public void Source_paths_in_the_documentation_exist()
    {
        var named = (
            from page in Repository.Files("", "*.md")
            from span in MarkdownPage.Parse(File.ReadAllText(Path.Combine(Sample.Repository, page))).CodeSpans
            where IsSourcePath(page, span)
            select (Page: page, Span: span)).ToList();
        Assert.Contains(("ARCHITECTURE.md", "Core/Ring"), named);

        var missing = string.Join(
            '\n', named.Where(static n => !Exists(n.Span)).Select(static n => $"{n.Page} names {n.Span}"));
        Assert.True(missing.Length == 0, missing);
    }

    [Theory]
    [InlineData("Core/Cluster/ConsistentType.cs", true)]
    [InlineData("Core/Cluster/ConsistentType", true)]
    [InlineData("src/Dynamo.Core/", true)]
    [InlineData("Dynamo.Core/Ring", true)]
    [InlineData("ConsistentType.cs", true)]
    [InlineData("Core/Membership/ConsistentType.cs", false)]
    [InlineData("Core/Cluster/Consistent", false)]
    [InlineData("Core/ring", false)]
    [InlineData("config/missing.conf", false)]
    [InlineData("Dynamo.Missing/Ring", false)]
    [InlineData("istentType.cs", false)]
    public void A_moved_or_misspelled_path_is_detected(string span, bool exists)
    {
        Assert.True(IsSourcePath("ARCHITECTURE.md", span));
        Assert.Equal(exists, Exists(span));
    }

    private static bool IsSourcePath(string page, string span)
    {
        if (!PathSyntax().IsMatch(span)) return false;
        var isCSharp = span.EndsWith(".cs", StringComparison.Ordinal);

        // A bare file name in the guide is one that the reader creates.
        if (span.Split('/') is not [var first, _, ..])
            return isCSharp && !page.StartsWith("docs/guide/", StringComparison.Ordinal);
        return isCSharp || Roots.Contains(first) || first.StartsWith("Dynamo.", StringComparison.Ordinal)
            || Files.Any(file => file.StartsWith($"/src/Dynamo.{first}/", StringComparison.Ordinal));
    }

    private static bool Exists(string span)
    {
        var path = span.TrimEnd('/');
        string[] forms = [$"/{path}/", $"/{path}.cs/", $"/Dynamo.{path}/", $"/Dynamo.{path}.cs/"];
        return Files.Any(file => forms.Any(form => file.Contains(form, StringComparison.Ordinal)));
    }

    [GeneratedRegex(@"^[\w.-]+(?:/[\w.-]+)*/?$")]
    private static partial Regex PathSyntax();
}
