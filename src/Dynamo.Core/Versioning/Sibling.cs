namespace Dynamo.Core;

/// <summary>One version of a key's value, with the dot of the write that made it.</summary>
/// <param name="Dot">The unique identity of the write.</param>
/// <param name="Timestamp">
/// The time of the write in microseconds since the Unix epoch, from a hybrid clock that exceeds every replaced version.
/// It is used only for last-write-wins and Last-Modified, never for causality.
/// </param>
/// <param name="Value">The value, or null for a tombstone, which marks a delete.</param>
public sealed record Sibling(Dot Dot, long Timestamp, Value? Value)
{
    public bool IsTombstone => Value is null;

    /// <summary>The expiry time in microseconds since the Unix epoch, or 0 for none.</summary>
    /// <remarks>It is the same on every replica. A tombstone with an expiry time is a value that has expired.</remarks>
    public long ExpiresAt { get; init; }

    /// <summary>Returns whether this is a tombstone or has expired at <paramref name="now"/>.</summary>
    public bool IsHidden(Instant now) => Value is null || (ExpiresAt != 0 && ExpiresAt <= now.Microseconds);

    // Merges two copies of one version: the later expiry wins, and then the copy whose expired value was discarded.
    internal static Sibling Join(Sibling mine, Sibling theirs) =>
        mine.ExpiresAt != theirs.ExpiresAt ? (mine.ExpiresAfter(theirs) ? mine : theirs)
        : mine.Value is not null && theirs.Value is null ? theirs
        : mine;

    private bool ExpiresAfter(Sibling other) => ExpiresAt == 0 || (other.ExpiresAt != 0 && ExpiresAt > other.ExpiresAt);

    public override string ToString() => IsTombstone ? $"tombstone@{Dot}" : $"{Value}@{Dot}";
}
