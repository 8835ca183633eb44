using System.Collections.Concurrent;

namespace Dynamo.Storage;

/// <summary>The pending changes of one table, by row. Changed under the queue's lock; read without it.</summary>
/// <remarks>
/// Scans visit every bucket of the dictionary, which a burst of writes enlarges, so it is rebuilt when mostly empty.
/// </remarks>
internal sealed class PendingChanges<TRow>
    where TRow : notnull
{
    private const int MinCountToShrink = 256, ShrinkRatio = 16;

    private volatile ConcurrentDictionary<TRow, Pending> _newest = new();
    private int _count, _peakCount;

    /// <summary>Whether no row has a pending change. A row is counted before a read can see it.</summary>
    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    /// <summary>The newest pending change of a row; null when all is settled.</summary>
    public Pending? Newest(TRow row) => IsEmpty ? null : _newest.GetValueOrDefault(row);

    /// <summary>Returns all rows with pending changes. The result is not a snapshot.</summary>
    public IEnumerable<KeyValuePair<TRow, Pending>> All() => _newest;

    public Pending Push(TRow row, long write, StoreChange change)
    {
        var latest = new Pending(write, change, Newest(row));
        if (latest.Older is null) _peakCount = Math.Max(_peakCount, ++_count);
        _newest[row] = latest;
        return latest;
    }

    /// <summary>Forgets the changes of a row up to a write: they are in the database now, or failed.</summary>
    public void Settle(TRow row, long upToWrite)
    {
        if (Newest(row) is not { } latest) return;
        if (latest.Write <= upToWrite)
        {
            _newest.TryRemove(row, out _);
            if (--_count * ShrinkRatio > _peakCount || _peakCount < MinCountToShrink) return;
            _newest = new ConcurrentDictionary<TRow, Pending>(_newest);
            _peakCount = _count;
            return;
        }

        while (latest.Older is { } older && older.Write > upToWrite) latest = older;
        latest.Older = null;
    }
}

/// <summary>A queued change that is not yet durable, linked to older changes of the same row.</summary>
/// <remarks>
/// Readers walk the chain without a lock. <see cref="Older"/> becomes null when the older changes have committed or
/// failed, and a reader that stops there finds the outcome in the database.
/// </remarks>
internal sealed class Pending(long write, StoreChange change, Pending? older)
{
    private volatile Pending? _older = older;

    /// <summary>The number of the write this change belongs to.</summary>
    public long Write { get; } = write;

    public StoreChange Change { get; } = change;

    public Pending? Older
    {
        get => _older;
        set => _older = value;
    }

    /// <summary>The effect of a hint change; null for other changes.</summary>
    public HintStamps? Stamps { get; set; }
}

/// <summary>The stamps of a row's hint before and after a change; null for no hint.</summary>
internal sealed record HintStamps(ulong? Before, ulong? After);
