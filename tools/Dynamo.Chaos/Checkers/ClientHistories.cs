using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>The requests and responses of all clients.</summary>
/// <param name="Values">Operations on keys that keep siblings.</param>
/// <param name="Sets">Operations on sets: a put adds its ID as an element, and a delete removes an element.</param>
/// <param name="Latest">Operations on last-write-wins keys.</param>
/// <param name="Lists">Lists of the keys in <paramref name="Values"/>.</param>
internal sealed record ClientHistories(
    IReadOnlyCollection<HistoryLine> Values, IReadOnlyCollection<HistoryLine> Sets,
    IReadOnlyCollection<HistoryLine> Latest, IReadOnlyCollection<ListLine> Lists);

/// <summary>One key listing as the client saw it. Times are microseconds since the Unix epoch.</summary>
internal sealed record ListLine
{
    /// <summary>The zero-based index of the queried node.</summary>
    public required int Node { get; init; }

    /// <summary>The time of the request.</summary>
    public required long Began { get; init; }

    /// <summary>The time at which the response was complete.</summary>
    public required long Ended { get; init; }

    /// <summary>The listed keys, or null if the listing failed.</summary>
    public required IReadOnlySet<string>? Names { get; init; }

    /// <summary>The error message of a failed listing.</summary>
    public string? Error { get; init; }

    /// <summary>Whether this is a final listing, made after all faults had healed.</summary>
    public bool AtTheEnd { get; init; }
}
