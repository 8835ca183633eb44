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

    /// <summary>The size of the largest logged value. Readers hold the memtable's lock while they read one.</summary>
    public const int MaxBodyBytes = 1 << 20;

    public static bool ShouldLog(List<StoreChange> changes)
    {
        var saved = 0L;
        foreach (var change in changes)
        {
            // A CRDT is read as a range of rows, which takes twice as long from the log as from the B-tree, where they
            // are adjacent. Recovery could not decode a key above the maximum length.
            if (change is not StoreChange.PutRecord { Key: { IsData: false, Name.Length: <= Key.MaxNameBytes } } put
                || put.Stored.Record.BodyBytes > MaxBodyBytes) return false;
            saved += SavedBytesOf(put.Stored.Record);
        }

        return saved >= 0;
    }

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
