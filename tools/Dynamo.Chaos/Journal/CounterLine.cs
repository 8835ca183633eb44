using System.Text.Json;
using System.Text.Json.Serialization;

namespace Dynamo.Chaos.Journal;

/// <summary>The observations of a persistent counter.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CounterLineKind>))]
internal enum CounterLineKind
{
    /// <summary>The journal acknowledged a write.</summary>
    Acknowledged,

    /// <summary>A write or a recovery failed because of another incarnation.</summary>
    Conflict,

    /// <summary>A write or a recovery timed out.</summary>
    Unavailable,

    /// <summary>A write or a recovery failed for any other reason.</summary>
    Error,

    /// <summary>The state that a new process recovered at the end.</summary>
    State,

    /// <summary>The projection received an event.</summary>
    Projected,
}

/// <summary>One line of an application node's output.</summary>
internal sealed record CounterLine(CounterLineKind Kind, string Counter)
{
    public const int EventsPerSnapshot = 400;

    private static readonly JsonSerializerOptions Format =
        new(JsonSerializerOptions.Web) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    /// <summary>The counter's value before the write, as its writer knew it.</summary>
    public int Position { get; init; }

    /// <summary>The last increment that the writer knew, or null if it knew none.</summary>
    public string? Previous { get; init; }

    /// <summary>The IDs of the write's increments, or of all increments in a state.</summary>
    public string[] Increments { get; init; } = [];

    public string? Message { get; init; }

    /// <summary>The offset of a projected event.</summary>
    public long? Offset { get; init; }

    /// <summary>Returns whether a counter keeps the events that its snapshots cover. Half of them do.</summary>
    public static bool KeepsEvents(string counter) => counter[^1] % 2 == 1;

    /// <summary>Returns the ID of one of the increments of an atomic write, which are numbered from 1.</summary>
    public static string IdOf(string write, int number, int count) => $"{write}:{number}:{count}";

    /// <summary>Returns the IDs of all increments of the write to which one belongs.</summary>
    public static string[] WriteOf(string increment)
    {
        var parts = increment.Split(':');
        var count = int.Parse(parts[2]);
        return [.. Enumerable.Range(1, count).Select(number => IdOf(parts[0], number, count))];
    }

    /// <summary>Parses a line. Returns null for log output, and for a line that a kill has cut short.</summary>
    public static CounterLine? Parse(string line) =>
        line is ['{', .., '}'] ? JsonSerializer.Deserialize<CounterLine>(line, Format) : null;

    public string ToJson() => JsonSerializer.Serialize(this, Format);
}
