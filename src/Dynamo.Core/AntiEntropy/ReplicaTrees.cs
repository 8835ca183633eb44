using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The hash trees of one partition replica, one for each n_val its keys have, and the scans that go with them.</summary>
/// <remarks>
/// <code>
///   none --asked for--> building: a page of the partition every few milliseconds --> ready: kept with each write
///    ^  (of an empty partition the sums are known)                                   |
///    +------------- a write failed, a row was damaged, n_val changed, too old -------+
/// </code>
/// While it builds, a write at or below the scan's cursor changes the sums and one above it is left to the scan, so the
/// result is exact. Trees are not stored: they are built when first asked for, out of versions alone, so that a store of long values has them as soon
/// as one of short ones. Once a while, and when a row was found damaged, they are built with every value read, slowly, because only that shows
/// that it has rotted. Where a value has, its key is left out of trees and listings until it is written again, so that another owner's comes.
/// Keys of different n_val have different owners, so each n_val has a tree of its own that all of its owners agree about. Keys that stay in this
/// cluster lie in a tree beside it: a linked cluster is told the one without them, and owners the sums of both.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.7.
/// </remarks>
public sealed class ReplicaTrees
{
    /// <summary>The most entries of one answer to <see cref="LeafGet"/>.</summary>
    public const int MaxPage = 1_000;

    /// <summary>Added to an n_val where somebody asks for nothing but what a linked cluster has, too.</summary>
    internal const int OfLinked = 32;

    // Added to an n_val, the number of the tree beside its own.
    private const int OfHome = 64;

    private const int ScanRows = 200;
    private const int MaxListings = 8;

    // Keys with rotten values that are remembered; further ones are found when these are mended.
    private const int MostRotten = 10_000;
    private const double BytesPerSecond = 32 << 20;
    private static readonly TimeSpan ScanPause = TimeSpan.FromMilliseconds(5);

    // One failed scan may be transient. After two in a row, exchanges are told to give up instead of to wait.
    private const int MaxFailedScans = 2;
    private static readonly TimeSpan RetryAfterFailure = TimeSpan.FromSeconds(10);
    private readonly PartitionId _partition;
    private readonly INodeStore _store;
    private readonly NodeSettings _settings;
    private readonly Action<Key, Record, Instant> _seen;
    private readonly Dictionary<int, MerkleTree> _trees = [];
    private readonly Queue<Listing> _listings = new();
    private readonly SortedSet<Key> _rotten = [];
    private ClusterView? _view;

    // The tree of the bucket that was last looked for: keys of one bucket come after each other.
    private string? _lastBucket;
    private MerkleTree? _lastTree;
    private State _state;
    private bool _isChecking;
    private bool _isWantedAgain;
    private Key? _cursor;
    private Instant _nextScan;
    private Instant _checkAt = Instant.Never;
    private int _failedScans;

    // Set by the first request after a failed scan, so that the failure is reported however late that request comes.
    private Instant _retryAt = Instant.Never;

    /// <summary>The trees of a partition, not built yet.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="store">The node's store.</param>
    /// <param name="settings">How often they are built anew.</param>
    /// <param name="seen">Told each row that a scan meets.</param>
    public ReplicaTrees(
        PartitionId partition, INodeStore store, NodeSettings settings, Action<Key, Record, Instant> seen)
    {
        _seen = seen;
        _partition = partition;
        _store = store;
        _settings = settings;
    }

    private enum State
    {
        None,
        Building,
        Ready,
    }

    /// <summary>Whether a scan has met every row since the process started.</summary>
    public bool HasScanned { get; private set; }

    /// <summary>Whether a scan for the trees is under way.</summary>
    public bool IsBuilding => _state == State.Building;

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline => _state == State.Building || _listings.Count > 0 ? _nextScan : Instant.Never;

    /// <summary>A new view: buckets whose n_val changed belong into another tree.</summary>
    public void OnView(ClusterView view)
    {
        var before = _view;
        _view = view;
        _lastBucket = null;
        if (before is null || _state == State.None || ReferenceEquals(before.Buckets, view.Buckets)) return;
        if (view.Buckets.MovedSince(before.Buckets) is not { } moved || moved.Any(MayHaveRows)) Drop();
    }

    private bool MayHaveRows(string bucket)
    {
        try
        {
            return _store.ScanKeys(_partition, bucket, null, 1).Count > 0 || _store.ScanKeys(_partition, DataBucket.Of(bucket), null, 1).Count > 0;
        }
        catch (StoreFailedException)
        {
            return true;
        }
    }

    /// <summary>The replica hands a change of its own row to the store; <see cref="Record.Empty"/> stands for no row.</summary>
    public void OnChange(Key key, Record before, Record after)
    {
        // The trees know nothing of it.
        if (_rotten.Count > 0 && _rotten.Remove(key)) before = Record.Empty;
        if (_state == State.None || (_state == State.Building && (_cursor is null || key.CompareTo(_cursor) > 0))) return;
        TreeOf(key).Change(key, before, after);
    }

    /// <summary>Forgets the trees, because what they were made from is in doubt; the next who asks has them built anew.</summary>
    public void Drop()
    {
        _state = State.None;
        _cursor = null;
        _lastBucket = null;
        _trees.Clear();
    }

    /// <summary>Forgets the trees, because rows may have rotted; the next ones are built out of whole rows.</summary>
    public void Doubt()
    {
        Drop();
        _isChecking = true;
    }

    /// <summary>Builds the trees anew, now, so that every row is met; once more after that when it is under way.</summary>
    public void Renew(Instant now)
    {
        _isWantedAgain = _state == State.Building;
        if (_isWantedAgain || _view is null) return;
        Drop();
        if (_listings.Count == 0) _nextScan = now;
        _state = State.Building;
    }

    /// <summary>Takes a question of an exchange.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case TreeGet get:
                effects.Send(from, Answer(get, now));
                break;
            case LeafGet get when _listings.Count >= MaxListings || _view is null:
                effects.Send(from, new LeafGetReply(get.Id, TreeStatus.Busy, [], Last: true));
                break;
            case LeafGet get:
                if (Deadline == Instant.Never) _nextScan = now;
                _listings.Enqueue(new Listing(from, get));
                break;
            case TreeDoubt:
                Doubt();
                break;
        }
    }

    /// <summary>Tells the time: a page of the scan under way is read.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (now < Deadline) return;
        _nextScan = now + ScanPause;
        try
        {
            if (_listings.TryPeek(out var listing)) Scan(listing, effects);
            else Build(now, effects);
            if (_view is not null) DiscardedRows.Report(_view.Self, _store, effects);
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
            Drop();
            (_failedScans, _retryAt) = (Math.Min(_failedScans + 1, MaxFailedScans), Instant.Never);
            while (_listings.TryDequeue(out var failed))
                effects.Send(failed.From, new LeafGetReply(failed.Asked.Id, TreeStatus.Failed, [], Last: true));
        }
    }

    private TreeGetReply Answer(TreeGet get, Instant now)
    {
        if (_view is null) return new TreeGetReply(get.Id, TreeStatus.Building, []);
        // The root is where every exchange begins, so an old tree never changes under one.
        if (_state == State.Ready && get.Level == 0 && now >= _checkAt)
            Doubt();
        if (_state == State.None && _failedScans == MaxFailedScans)
        {
            if (_retryAt == Instant.Never) _retryAt = now + RetryAfterFailure;
            if (now < _retryAt) return new TreeGetReply(get.Id, TreeStatus.Failed, []);
        }

        if (_state == State.None && !IsEmpty())
        {
            if (_listings.Count == 0) _nextScan = now;
            _state = State.Building;
        }

        if (_state == State.Building) return new TreeGetReply(get.Id, TreeStatus.Building, []);
        var hashes = ImmutableArray.CreateBuilder<ulong>(get.Nodes.Length * MerkleTree.FanOut);
        var n = get.NVal % OfLinked;
        var (tree, home) = (_trees.GetValueOrDefault(n), get.NVal < OfLinked ? _trees.GetValueOrDefault(n + OfHome) : null);
        var nodes = get.Level < MerkleTree.Levels ? MerkleTree.NodesAt(get.Level) : 0;
        foreach (var node in get.Nodes)
        {
            if (node >= nodes) return new TreeGetReply(get.Id, TreeStatus.Failed, []);
            var sums = tree is null ? MerkleTree.NoChildren : tree.Children(get.Level, node);
            if (home is null) hashes.AddRange(sums);
            else for (var i = 0; i < sums.Length; i++) hashes.Add(unchecked(sums[i] + home.Children(get.Level, node)[i]));
        }

        return new TreeGetReply(get.Id, TreeStatus.Ready, hashes.DrainToImmutable()) { IsUnfilled = _view.Rings is { IsUnfilled: true } };
    }

    // Then there is no tree to be built: all of its sums are known.
    private bool IsEmpty()
    {
        try
        {
            return _store.ScanKeys(_partition, null, null, 1).Count == 0;
        }
        catch (StoreFailedException)
        {
            // The scan that follows says so.
            return false;
        }
    }

    private void Build(Instant now, Effects effects)
    {
        // Damaged rows are left out, and so come back from whoever has them sound.
        var page = _isChecking ? _store.Scan(_partition, _cursor, ScanRows) : _store.ScanOutlines(_partition, _cursor, ScanRows);
        // They are looked for anew: one may have been misread.
        if (_isChecking && _cursor is null) _rotten.Clear();
        if (_isChecking) FindRotten(page, effects);
        var bytes = 0L;
        foreach (var (key, stored) in page)
        {
            if (!_isChecking && _rotten.Contains(key)) continue;
            bytes += stored.Record.BodyBytes;
            TreeOf(key).Change(key, Record.Empty, stored.Record);
            _seen(key, stored.Record, now);
        }

        if (page.Count > 0)
        {
            _cursor = page[^1].Key;
            if (_isChecking) _nextScan = now + TimeSpan.FromSeconds(Math.Max(ScanPause.TotalSeconds, bytes / BytesPerSecond));
            return;
        }

        _state = State.Ready;
        _failedScans = 0;
        // Partitions have their turn at different times, and a node that is started again and again comes to all of them.
        if (_isChecking) _checkAt = now + _settings.TreeExpiry;
        else if (_checkAt == Instant.Never) _checkAt = now + (_settings.TreeExpiry * Share(now));
        _isChecking = false;
        HasScanned = true;
        if (_isWantedAgain) Renew(now);
    }

    // What lies between the last page and this one's end and is not on it, though its outline can be read.
    private void FindRotten(IReadOnlyList<(Key Key, StoredRecord Stored)> page, Effects effects)
    {
        var sound = 0;
        for (var cursor = _cursor; ;)
        {
            var outlines = _store.ScanOutlines(_partition, cursor, ScanRows);
            foreach (var (key, _) in outlines)
            {
                if (sound < page.Count && page[sound].Key.Equals(key)) sound++;
                else if (page.Count > 0 && sound == page.Count) return;
                else if (_rotten.Count < MostRotten && _rotten.Add(key)) effects.Observe(new Observation.CorruptRecord(_partition, key));
            }

            if (outlines.Count == 0) return;
            cursor = outlines[^1].Key;
        }
    }

    // 0 to 1, another one each time.
    private double Share(Instant now) => (VersionsHash.Mix((ulong)now.Microseconds ^ ((ulong)_partition.Index << 48)) >> 11) * (1.0 / (1UL << 53));

    private void Scan(Listing listing, Effects effects)
    {
        var asked = listing.Asked;
        var page = _store.ScanOutlines(_partition, listing.Cursor, ScanRows);
        foreach (var (key, stored) in page)
        {
            listing.Cursor = key;
            if (_rotten.Contains(key)) continue;
            if (!IsAskedFor(key, asked.NVal) || !listing.Wants(MerkleTree.LeafOf(key, _view!.Ring.PartitionCount))) continue;
            listing.Entries.Add(new LeafEntry(key, VersionsHash.Of(stored.Record)));
            if (listing.Entries.Count >= Math.Clamp(asked.Limit, 1, MaxPage)) break;
        }

        var last = page.Count == 0;
        if (!last && listing.Entries.Count < Math.Clamp(asked.Limit, 1, MaxPage)) return;
        _listings.Dequeue();
        effects.Send(listing.From, new LeafGetReply(asked.Id, TreeStatus.Ready, [.. listing.Entries], last));
    }

    private MerkleTree TreeOf(Key key)
    {
        if (ReferenceEquals(key.Bucket, _lastBucket)) return _lastTree!;
        var properties = _view!.PropertiesOf(key.Bucket);
        var n = properties.NVal + (properties.Replicate ? 0 : OfHome);
        if (!_trees.TryGetValue(n, out var tree)) _trees.Add(n, tree = new MerkleTree(_view!.Ring.PartitionCount));
        (_lastBucket, _lastTree) = (key.Bucket, tree);
        return tree;
    }

    private bool IsAskedFor(Key key, int nVal) =>
        _view!.PropertiesOf(key.Bucket) is var properties && properties.NVal == nVal % OfLinked && (nVal < OfLinked || properties.Replicate);

    private sealed class Listing
    {
        private readonly bool[] _wanted = new bool[MerkleTree.Leaves];

        public Listing(NodeId from, LeafGet asked)
        {
            From = from;
            Asked = asked;
            Cursor = asked.After;
            foreach (var leaf in asked.Leaves)
                if (leaf < _wanted.Length) _wanted[leaf] = true;
        }

        public NodeId From { get; }

        public LeafGet Asked { get; }

        public Key? Cursor { get; set; }

        public List<LeafEntry> Entries { get; } = [];

        public bool Wants(int leaf) => _wanted[leaf];
    }
}
