using System.Collections.Immutable;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Coordination;

/// <summary>A group of partitions with the same queried owners, whose pages are merged in key order.</summary>
/// <param name="owners">The nodes that are queried for all of these partitions.</param>
/// <param name="partitions">The partitions, in order.</param>
/// <param name="after">The key after which the first partition resumes, or null to start at its beginning.</param>
internal sealed class ListPartitionGroup(ImmutableArray<NodeId> owners, ImmutableArray<PartitionId> partitions, Key? after)
{
    private readonly Source[] _sources = [.. owners.Select(owner => new Source(owner, partitions, after))];
    private ImmutableArray<Key>.Builder _merged = ImmutableArray.CreateBuilder<Key>();
    private Key? _last = after;

    /// <summary>Whether a key that only some owners list must be read before it is returned.</summary>
    public bool ConfirmsKeys { get; init; }

    /// <summary>In a listing of buckets, the one bucket in which this group searches for a key; else null.</summary>
    public string? SearchedBucket { get; set; }

    /// <summary>The keys that have been merged, but have yet to be read.</summary>
    public Queue<Key> Doubtful { get; } = [];

    public bool HasKeys => _merged.Count > 0;

    /// <summary>Whether no more keys will be merged. <see cref="Take"/> may still return some.</summary>
    public bool IsFinished { get; private set; }

    public bool Queries(NodeId node) => !IsFinished && owners.Contains(node);

    /// <summary>The nodes whose next page is needed before the merge can continue.</summary>
    public IEnumerable<NodeId> NodesToQuery => _sources.Where(static s => s.IsEmpty && !s.IsDone).Select(static s => s.Node);

    public ListPage PageOf(NodeId node, RequestId id, string? bucket)
    {
        var source = SourceOf(node);
        return new ListPage(id, source.Rest, SearchedBucket ?? bucket, source.After);
    }

    /// <summary>Returns a group that lists the keys which follow one in its bucket and partition.</summary>
    public ListPartitionGroup SearchAfter(Key key, PartitionId partition) =>
        new(owners, [partition], key) { ConfirmsKeys = ConfirmsKeys, SearchedBucket = key.Bucket };

    public void Add(NodeId node, ListPageReply reply, Func<Key, PartitionId> partitionOf)
    {
        SourceOf(node).Take(reply);
        if (_sources.Length == 1) _merged.AddRange(_sources[0].TakeAll());
        else Merge(partitionOf);
        IsFinished = Array.TrueForAll(_sources, static s => s.IsEmpty && s.IsDone);
        if (_merged.Count > 0) _last = _merged[^1];
    }

    /// <summary>Returns the keys merged since the last call.</summary>
    public ImmutableArray<Key> Take()
    {
        var taken = _merged;
        _merged = ImmutableArray.CreateBuilder<Key>();
        return taken.DrainToImmutable();
    }

    /// <summary>Returns the unfinished partitions, and the key after which the first of them resumes.</summary>
    public ImmutableArray<PartitionId> RemainingPartitions(Func<Key, PartitionId> partitionOf, out Key? resumeAfter)
    {
        resumeAfter = _last;
        return _last is null ? partitions : partitions[Math.Max(0, partitions.IndexOf(partitionOf(_last)))..];
    }

    /// <summary>Stops merging. Keys that are already merged can still be taken.</summary>
    public void Abandon() => IsFinished = true;

    // A k-way merge: it pauses as soon as an unfinished source runs out of keys, since its next may be the lowest.
    private void Merge(Func<Key, PartitionId> partitionOf)
    {
        while (Array.TrueForAll(_sources, static s => !s.IsEmpty || s.IsDone))
        {
            Key? first = null;
            foreach (var source in _sources)
                if (!source.IsEmpty && (first is null || Compare(source.Head, first) < 0)) first = source.Head;
            if (first is null) return;

            var listers = 0;
            foreach (var source in _sources)
            {
                if (source.IsEmpty || !source.Head.Equals(first)) continue;
                source.Skip();
                listers++;
            }

            if (ConfirmsKeys && listers < _sources.Length && !SortedBucket.IsReserved(first.Bucket))
                Doubtful.Enqueue(first);
            _merged.Add(first);
        }

        int Compare(Key x, Key y)
        {
            var byPartition = partitionOf(x).Index.CompareTo(partitionOf(y).Index);
            return byPartition != 0 ? byPartition : x.CompareTo(y);
        }
    }

    private Source SourceOf(NodeId node) => Array.Find(_sources, s => s.Node == node)!;

    // A cursor over one node's keys. Rest holds the partitions that the node has not finished.
    private sealed class Source(NodeId node, ImmutableArray<PartitionId> rest, Key? after)
    {
        private ImmutableArray<Key> _keys = [];
        private int _next;

        public NodeId Node { get; } = node;
        public ImmutableArray<PartitionId> Rest { get; private set; } = rest;
        public Key? After { get; private set; } = after;
        public bool IsDone => Rest.IsEmpty;
        public bool IsEmpty => _next == _keys.Length;
        public Key Head => _keys[_next];

        public void Skip() => _next++;

        public void Take(ListPageReply page) => (_keys, _next, Rest, After) = (page.Keys, 0, page.Rest, page.After);

        public ImmutableArray<Key> TakeAll()
        {
            _next = _keys.Length;
            return _keys;
        }
    }
}
