using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>Decides whether a batch is cheaper to log than to write through.</summary>
/// <remarks>
/// The log costs one more copy of each value, and saves the scattered pages of each row. A batch is atomic, so the
/// totals decide: a few large values do not take many small ones off the log.
/// </remarks>
internal static class RedoPolicy
{
    /// <summary>The cost of writing a row through, beyond its value: about two pages, each written twice.</summary>
    public const int SavedBytesPerRow = 16 << 10;

    /// <summary>The size of the largest logged value.</summary>
    public const int MaxBodyBytes = 1 << 20;

    // The number of cold rows whose reads take as long as one more sync.
    private const int ColdRowsPerSync = 2;

    public static bool ShouldLog(List<StoreChange> changes)
    {
        var saved = 0L;
        foreach (var change in changes)
        {
            if (!CanLog(change)) return false;
            saved += SavedBytesOf(((StoreChange.PutRecord)change).Stored.Record);
        }

        return saved >= 0;
    }

    /// <summary>Returns how many of the queued writes the next batch of a cold store should take.</summary>
    /// <remarks>
    /// One change that cannot be logged takes its whole batch to the database, where each row costs several reads. If
    /// such changes are rare, it is cheaper to give them batches of their own.
    /// </remarks>
    public static int ColdBatchSize(IEnumerable<IReadOnlyList<StoreChange>> writes)
    {
        var (count, firstRun, extraBatches, loggedRows) = (0, 0, 0, 0);
        bool? wasLogged = null;
        foreach (var changes in writes)
        {
            var isLogged = changes.Count == 0 ? wasLogged : changes.All(CanLog);
            if (wasLogged is not null && isLogged != wasLogged) extraBatches++;
            if (isLogged == true) loggedRows += changes.Count;
            if (extraBatches == 0) firstRun++;
            count++;
            wasLogged = isLogged;
        }

        return loggedRows >= extraBatches * ColdRowsPerSync ? firstRun : count;
    }

    // A CRDT is read as a range of rows, which takes twice as long from the log as from the B-tree, where they are
    // adjacent. Recovery could not decode a key above the maximum length.
    private static bool CanLog(StoreChange change) =>
        change is StoreChange.PutRecord { Key: { IsData: false, Name.Length: <= Key.MaxNameBytes } } put
        && put.Stored.Record.BodyBytes <= MaxBodyBytes;

    private static long SavedBytesOf(Record record)
    {
        var saved = SavedBytesPerRow - record.BodyBytes;
        if (saved >= 0) return saved;

        // Such a row is about to be replaced, so it normally never reaches the database.
        if (record.Intent is not null || !record.Changes.IsEmpty) return SavedBytesPerRow;

        // Each index term is a row of its own.
        var terms = record.Siblings is [{ Value: { } value }] ? IndexedValue.TermsOf(value).Count : 0;
        return saved + (terms * SavedBytesPerRow);
    }
}
