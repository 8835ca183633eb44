namespace Dynamo.Persistence;

/// <summary>The offsets of queries across entities, which increase within a log.</summary>
/// <remarks>
/// <code>
///   10 bits  the log's fingerprint, which is never 0
///   33 bits  the page
///   20 bits  the number of sequence numbers in the page's notes before the event's
/// </code>
/// </remarks>
internal static class QueryOffset
{
    /// <summary>The offset before the first event of any log.</summary>
    public const long Start = 0;

    private const int OrdinalBits = 20, PageBits = 33, MaxFingerprint = 1023;

    public static long FingerprintOf(ulong log) => 1 + (long)(log % MaxFingerprint);

    /// <summary>Returns the first offset of a page.</summary>
    /// <exception cref="DynamoPersistenceException">The log has too many pages.</exception>
    public static long Of(ulong log, long page) => page >> PageBits == 0
        ? (FingerprintOf(log) << (PageBits + OrdinalBits)) | (page << OrdinalBits)
        : throw new DynamoPersistenceException(
            PersistenceFault.InvalidOffset,
            $"The journal's log has no offsets left. Delete the key {LogMarker.Key} to start a new one.");

    public static long PageOf(long offset) => (offset >> OrdinalBits) & ((1L << PageBits) - 1);

    /// <summary>Returns the page of the next offset. No event has the last offset of a page.</summary>
    public static long PageAfter(long offset) => PageOf(offset + 1);

    /// <summary>Returns whether a log with a number of pages can have issued an offset.</summary>
    public static bool IsIn(long offset, ulong log, long pages) =>
        offset == Start || (offset >> (PageBits + OrdinalBits) == FingerprintOf(log) && PageOf(offset) < pages);
}
