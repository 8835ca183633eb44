using System.Collections.Immutable;
using Dynamo.Core.Watching;

namespace Dynamo.Core.Replication;

/// <summary>Reports a replica's changed keys to the node's <see cref="WatchService"/> once they are durable.</summary>
/// <remarks>
/// Whether a bucket is watched is decided when the write completes. Deciding it earlier could miss a write that was
/// in progress while the property was turned on and the first consumer loaded its state.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="latestView">The source of the current cluster view.</param>
internal sealed class ChangeReporter(NodeId self, Func<ClusterView?> latestView)
{
    private const int MaxCorruptKeys = 1_000;
    private readonly SortedSet<Key> _corruptKeys = [];

    // A store completes its writes in order, so the keys of completed writes are always at the front.
    private readonly Queue<(Key Key, WriteId Write)> _unreported = new();
    private (ClusterView? View, string Bucket, bool IsWatched) _cached;

    /// <summary>Notes a key whose own row a write changes.</summary>
    public void Note(Key key, WriteId write) => _unreported.Enqueue((key, write));

    /// <summary>Reports the keys of a write. A failed write counts too, since a read may have exposed it.</summary>
    public void OnWritten(WriteId id, Effects effects)
    {
        if (Take(id) is { } report) effects.Send(self, report);
    }

    /// <summary>Reports a corrupt row, which may have been the only copy of a value that a consumer has read.</summary>
    /// <remarks>
    /// It is reported only once, because the consumer's read finds it again until it is repaired. If there are too many
    /// to remember, the watches are reset instead.
    /// </remarks>
    public void OnCorruption(Key key, Effects effects)
    {
        if (!IsWatched(key.Bucket) || _corruptKeys.Contains(key) || _corruptKeys.Count > MaxCorruptKeys) return;
        _corruptKeys.Add(key);
        effects.Send(self, _corruptKeys.Count > MaxCorruptKeys ? RowsChanged.Unknown : new RowsChanged([key]));
    }

    /// <summary>Returns the report for all writes in progress, or null. Call this when the replica stops.</summary>
    public RowsChanged? TakeAll() => Take(new WriteId(ulong.MaxValue));

    private RowsChanged? Take(WriteId upTo)
    {
        ImmutableArray<Key>.Builder? keys = null;
        while (_unreported.TryPeek(out var next) && next.Write.Value <= upTo.Value)
        {
            var key = _unreported.Dequeue().Key;
            if (_corruptKeys.Count > 0) _corruptKeys.Remove(key);
            if (!IsWatched(key.Bucket) || (keys is [.., var previous] && AreRowsOfOneCrdt(previous, key))) continue;
            (keys ??= ImmutableArray.CreateBuilder<Key>(1)).Add(key);
        }

        return keys is null ? null : new RowsChanged(keys.DrainToImmutable());
    }

    private static bool AreRowsOfOneCrdt(Key x, Key y) =>
        x.IsData && x.Bucket == y.Bucket && x.UserName.SequenceEqual(y.UserName);

    private bool IsWatched(string bucket)
    {
        if (latestView() is not { } view) return false;
        if (!ReferenceEquals(view, _cached.View) || bucket != _cached.Bucket)
            _cached = (view, bucket, view.PropertiesOf(bucket).Watch && !SortedBucket.IsReserved(bucket));
        return _cached.IsWatched;
    }
}
