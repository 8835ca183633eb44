using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>All that clients sent, saw and were told.</summary>
/// <param name="Values">Of keys whose siblings are kept.</param>
/// <param name="Sets">Of sets: a put adds its number as an element, a delete removes the one it was given.</param>
/// <param name="Latest">Of keys in a bucket where the last write wins.</param>
/// <param name="Lists">Lists of the keys in <paramref name="Values"/>.</param>
internal sealed record ClientHistories(
    IReadOnlyCollection<HistoryLine> Values, IReadOnlyCollection<HistoryLine> Sets,
    IReadOnlyCollection<HistoryLine> Latest, IReadOnlyCollection<ListLine> Lists);

/// <summary>A list of keys as the client saw it; times in microseconds since 1970.</summary>
internal sealed record ListLine
{
    /// <summary>The node that was asked, from 0.</summary>
    public required int Node { get; init; }

    /// <summary>When it was asked for.</summary>
    public required long Began { get; init; }

    /// <summary>When all of it had come.</summary>
    public required long Ended { get; init; }

    /// <summary>The names of the keys; null when the node said that it has no complete list.</summary>
    public required IReadOnlySet<string>? Names { get; init; }

    /// <summary>What it said instead.</summary>
    public string? Error { get; init; }

    /// <summary>Whether it was asked for after everything had healed.</summary>
    public bool AtTheEnd { get; init; }
}
