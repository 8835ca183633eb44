using System.Text.RegularExpressions;

namespace Dynamo.Docs.Tests;

/// <summary>Checks relative links, images and anchors in the Markdown files of a directory tree.</summary>
/// <param name="root">The root of the tree. All paths are relative to it and use forward slashes.</param>
internal sealed partial class LinkChecker(string root)
{
    private static readonly string[] Generated = ["artifacts", "bin", "node_modules", "obj", "TestResults"];

    private readonly Dictionary<string, MarkdownPage> _pages = [];

    /// <summary>Returns the files below a directory, without build output and hidden directories.</summary>
    public IEnumerable<string> Files(string directory, string pattern)
    {
        var path = Path.Combine(root, directory);
        var nested = Directory.GetDirectories(path)
            .Where(static child => Path.GetFileName(child) is [not '.', ..] name && !Generated.Contains(name))
            .SelectMany(child => Files(child, pattern));
        return Directory.GetFiles(path, pattern).Select(Relative).Concat(nested).Order(StringComparer.Ordinal);
    }

    /// <summary>Returns the targets of a page's relative links, as paths from the root with their anchors.</summary>
    public IEnumerable<string> Targets(string page)
    {
        foreach (var link in Page(page).Links.Where(static link => !External().IsMatch(link)))
        {
            var (path, anchor) = Split(Uri.UnescapeDataString(link));
            var directory = path.StartsWith('/') ? "" : Path.GetDirectoryName(page)!;
            var target = path == "" ? page : Relative(Path.Combine(root, directory, path.Trim('/')));
            yield return anchor == "" ? target : $"{target}#{anchor}";
        }
    }

    /// <summary>Returns one message for each broken link in the tree.</summary>
    public IEnumerable<string> BrokenLinks() =>
        from page in Files("", "*.md")
        from target in Targets(page)
        where !Exists(target)
        select $"{page} links to {target}";

    /// <summary>Returns whether a file or directory exists and, if the address has an anchor, contains it.</summary>
    public bool Exists(string address)
    {
        var (path, anchor) = Split(address);

        // Compared name by name, because GitHub is case-sensitive even where the local file system is not.
        var current = root;
        foreach (var name in path.Split('/').Where(static name => name != "."))
        {
            if (!Directory.Exists(current)) return false;
            if (!Directory.GetFileSystemEntries(current).Any(entry => Path.GetFileName(entry) == name)) return false;
            current = Path.Combine(current, name);
        }

        return anchor == "" || Path.GetExtension(path) != ".md" || Page(path).Anchors.Contains(anchor);
    }

    private MarkdownPage Page(string path) => _pages.TryGetValue(path, out var page)
        ? page
        : _pages[path] = MarkdownPage.Parse(File.ReadAllText(Path.Combine(root, path)));

    private string Relative(string path) => Path.GetRelativePath(root, path).Replace('\\', '/');

    private static (string Path, string Anchor) Split(string address) =>
        address.Split('#', 2) is [var path, var anchor] ? (path, anchor) : (address, "");

    [GeneratedRegex("^(?:[a-z][a-z0-9+.-]*:|//)")]
    private static partial Regex External();
}
