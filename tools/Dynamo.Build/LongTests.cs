namespace Dynamo.Build;

/// <summary>The tests that <c>build.sh test</c> leaves out by default.</summary>
/// <param name="lines">Lines in the format of <c>tests/long-tests.txt</c>.</param>
internal sealed class LongTests(IEnumerable<string> lines)
{
    /// <summary>Each line's project, and the start of a name in it or null for the whole project.</summary>
    public IReadOnlyList<(string Project, string? Name)> Entries { get; } =
    [
        .. from line in lines
           let words = line.Split(' ', 2, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
           where words.Length > 0 && !words[0].StartsWith('#')
           select ($"Dynamo.{words[0]}.Tests", words.ElementAtOrDefault(1)),
    ];

    public static LongTests Load() => new(File.ReadLines(Repository.At("tests/long-tests.txt")));

    public bool HasAllOf(string project) => Entries.Contains((project, null));

    public IEnumerable<string> NamesIn(string project) =>
        Entries.Where(entry => entry.Project == project).Select(static entry => entry.Name).OfType<string>();
}
