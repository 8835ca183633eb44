using System.Globalization;

namespace Dynamo.Build;

/// <summary>A line of <c>tests/long-tests.txt</c>.</summary>
/// <param name="Project">The test project.</param>
/// <param name="Name">The start of a name in it, or null for the whole project.</param>
/// <param name="Seconds">The approximate duration, or null for a line in the part that always runs.</param>
internal sealed record LongTest(string Project, string? Name, int? Seconds)
{
    private const int DefaultSeconds = 1;

    public static LongTest Parse(string[] words)
    {
        var project = $"Dynamo.{words[0]}.Tests";
        var hasSeconds = int.TryParse(words[^1], CultureInfo.InvariantCulture, out var seconds);
        return hasSeconds || words[^1] == LongTests.Always
            ? new(project, words[1..^1].SingleOrDefault(), hasSeconds ? seconds : null)
            : new(project, words[1..].SingleOrDefault(), DefaultSeconds);
    }

    /// <summary>Returns whether another line names some of this line's tests, which then belong to that one.</summary>
    public bool Contains(LongTest other) =>
        other.Project == Project && other.Name?.StartsWith(Name ?? "", StringComparison.Ordinal) == true;
}

/// <summary>The tests that <c>build.sh test</c> leaves out by default, and their division into parts.</summary>
/// <param name="lines">Lines in the format of <c>tests/long-tests.txt</c>.</param>
internal sealed class LongTests(IEnumerable<string> lines)
{
    /// <summary>The number of parts of equal duration. <c>.ci/run</c> and the CI workflow repeat it.</summary>
    public const int PartCount = 6;

    /// <summary>The part that every change has to pass, such as the released data and the upgrade.</summary>
    public const string Always = "always";

    public static IReadOnlyList<string> Parts { get; } =
        [.. Enumerable.Range(1, PartCount).Select(static n => n.ToString(CultureInfo.InvariantCulture)), Always];

    public IReadOnlyList<LongTest> Entries { get; } =
    [
        .. from line in lines
           let words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
           where words.Length > 0 && !words[0].StartsWith('#')
           select LongTest.Parse(words),
    ];

    public static LongTests Load() => new(File.ReadLines(Repository.At("tests/long-tests.txt")));

    public bool HasAllOf(string project) => Entries.Any(entry => entry.Project == project && entry.Name is null);

    public IEnumerable<string> NamesIn(string project) =>
        Entries.Where(entry => entry.Project == project).Select(static entry => entry.Name).OfType<string>();

    /// <summary>Returns the lines of one of the <see cref="Parts"/>, or all lines for null.</summary>
    public IReadOnlyList<LongTest> In(string? part)
    {
        if (part is null) return Entries;
        if (part == Always) return [.. Entries.Where(static entry => entry.Seconds is null)];

        // The longest remaining line goes to the shortest part.
        var parts = Enumerable.Range(0, PartCount).Select(static _ => new List<LongTest>()).ToList();
        foreach (var entry in Entries.Where(static e => e.Seconds is not null).OrderByDescending(static e => e.Seconds))
            parts.MinBy(static entries => entries.Sum(static e => e.Seconds))!.Add(entry);
        return parts[int.Parse(part, CultureInfo.InvariantCulture) - 1];
    }

    /// <summary>Returns the filter expression for a project's tests in a part; null if that is all of them.</summary>
    public string? ExpressionFor(string project, string? part)
    {
        var selected = In(part);
        var others = Entries.Except(selected).ToList();
        var alternatives = selected.Where(entry => entry.Project == project).Select(TermsOf).ToList();
        return alternatives.Contains("") ? null : $"({string.Join('|', alternatives)})";

        string TermsOf(LongTest entry)
        {
            List<string> terms = entry.Name is null ? [] : [$"FullyQualifiedName~.{entry.Name}"];
            terms.AddRange(others.Where(entry.Contains).Select(static other => $"FullyQualifiedName!~.{other.Name}"));
            return terms.Count > 1 ? $"({string.Join('&', terms)})" : string.Concat(terms);
        }
    }
}
