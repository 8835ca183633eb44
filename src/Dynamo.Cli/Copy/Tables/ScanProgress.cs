using System.Text.Json;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>The position in each segment of a parallel scan.</summary>
/// <remarks>
/// Its stored form is a JSON array with each segment's last key: null before its first page, and "" after its last.
/// Version 0.5.0 stored the key of its only segment instead.
/// </remarks>
/// <param name="position">The stored form, whose number of segments stays; null to start a scan.</param>
/// <param name="segments">The number of segments of a new scan.</param>
internal sealed class ScanProgress(string? position, int segments)
{
    private const string Finished = "";

    private readonly string?[] _lastKeys = position switch
    {
        null => new string?[segments],
        ['[', ..] => JsonSerializer.Deserialize<string?[]>(position)!,
        _ => [position],
    };

    public int Segments => _lastKeys.Length;

    public IEnumerable<int> Unfinished => Enumerable.Range(0, Segments).Where(i => _lastKeys[i] != Finished);

    /// <summary>Returns the key after which an unfinished segment continues, as JSON; null at its start.</summary>
    public string? LastKey(int segment) => _lastKeys[segment];

    /// <summary>Records a page's last key, which is null at the end of its segment.</summary>
    public void Advance(int segment, string? lastKey) => _lastKeys[segment] = lastKey ?? Finished;

    public override string ToString() => JsonSerializer.Serialize(_lastKeys);
}
