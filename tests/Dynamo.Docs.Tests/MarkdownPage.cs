using System.Text.RegularExpressions;
using Markdig;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace Dynamo.Docs.Tests;

/// <summary>The links, anchors and code spans of a Markdown file, as GitHub renders it.</summary>
/// <param name="Links">The targets of its links and images. Text in code spans and code blocks is not a link.</param>
/// <param name="Anchors">The slugs of its headings and the ids of its <c>a</c> elements.</param>
/// <param name="CodeSpans">The contents of its inline code spans.</param>
internal sealed partial record MarkdownPage(
    IReadOnlyList<string> Links, IReadOnlySet<string> Anchors, IReadOnlyList<string> CodeSpans)
{
    private static readonly MarkdownPipeline Pipeline = new MarkdownPipelineBuilder().UsePipeTables().Build();

    /// <summary>Parses the text of a Markdown file.</summary>
    public static MarkdownPage Parse(string markdown)
    {
        var document = Markdown.Parse(markdown, Pipeline);
        var html = string.Concat(document.Descendants().Select(static node => node switch
        {
            HtmlInline inline => inline.Tag,
            HtmlBlock block => block.Lines.ToString(),
            _ => "",
        }));

        var anchors = new HashSet<string>(StringComparer.Ordinal);
        foreach (var heading in document.Descendants<HeadingBlock>())
        {
            // GitHub numbers repeated headings: "usage", "usage-1", "usage-2".
            var slug = Slug(heading);
            var unique = slug;
            for (var repeat = 1; !anchors.Add(unique); repeat++) unique = $"{slug}-{repeat}";
        }

        anchors.UnionWith(HtmlAnchor().Matches(html).Select(static match => match.Groups[1].Value));
        var links = document.Descendants<LinkInline>().Select(static link => link.Url ?? "")
            .Concat(HtmlLink().Matches(html).Select(static match => match.Groups[1].Value));
        var spans = document.Descendants<CodeInline>().Select(static code => code.Content);
        return new MarkdownPage([.. links], anchors, [.. spans]);
    }

    private static string Slug(HeadingBlock heading)
    {
        var text = string.Concat(heading.Inline!.Descendants().Select(static node => node switch
        {
            LiteralInline literal => literal.Content.ToString(),
            CodeInline code => code.Content,
            _ => "",
        }));
        return Punctuation().Replace(text, "").Replace(' ', '-').ToLowerInvariant();
    }

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();

    [GeneratedRegex(@"<a\b[^>]*\s(?:id|name)=""([^""]+)""")]
    private static partial Regex HtmlAnchor();

    [GeneratedRegex(@"<(?:a|img)\b[^>]*\s(?:href|src)=""([^""]+)""")]
    private static partial Regex HtmlLink();
}
