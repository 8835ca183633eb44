using System.Collections.Immutable;
using Dynamo.Core.AntiEntropy;

namespace Dynamo.Core.Replication;

/// <summary>The Merkle trees of one partition replica, one per n_val, and the scans that build them.</summary>
/// <remarks>
/// <code>
///   None --first request--> Building (one page every few ms) --> Ready (updated by each write)
///    ^                                                             |
///    +--- failed write, corrupt row, changed n_val, or expiry -----+
/// </code>
/// During a build, a write at or below the scan's cursor updates the tree and any other is left to the scan, so the
/// result is exact. A clean stop saves the trees, and an empty partition has none. A build reads only version
/// metadata. After a read or the <see cref="Scrubber"/> has found corruption, a throttled build reads the values
/// too. A corrupt key is excluded from trees and leaf listings until it is rewritten, so an exchange repairs it.
/// Each n_val has its own tree because it has its own set of owners. Keys that are not replicated across clusters are
/// in a separate local-only tree: a linked cluster sees the tree without them, and local owners see the sum of both.
/// The callback <paramref name="seen"/> receives each row that a build scans.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.7.
/// </remarks>
internal sealed partial class ReplicaTrees(
    PartitionId partition, INodeStore store, NodeSettings settings, Action<Key, Record, Instant> seen)
{
    /// <summary>The maximum number of entries in a response to <see cref="LeafGet"/>.</summary>
    public const int MaxPage = 1_000;

    /// <summary>Added to a request's n_val to select only the keys that are replicated across clusters.</summary>
    internal const int LinkedOffset = 32;

    // Added to an n_val to form the id of its local-only tree.
    private const int LocalOnlyOffset = 64;

    private const int ScanRows = 200;
    private const int MaxListings = 8;

    // A page of a listing ends after this time, well within the shortest timeout of an exchange. It first scans a
    // few times, so that one that has waited behind others still makes progress.
    private const int MinListingScans = 10;
    private static readonly TimeSpan ListingTime = TimeSpan.FromMilliseconds(250);

    // While large pages arrive, other owners get no listing: they would list and send the same rows, key by key.
    private static readonly TimeSpan MaxCopyPause = TimeSpan.FromSeconds(2);

    // Further corrupt keys are found after these have been repaired.
    private const int MaxCorruptKeys = 10_000;
    private const double BytesPerSecond = 32 << 20;
    private static readonly TimeSpan ScanPause = TimeSpan.FromMilliseconds(5);

    // One failed scan may be transient. After two in a row, exchanges are told to give up instead of to wait.
    private const int MaxFailedScans = 2;
    private static readonly TimeSpan RetryAfterFailure = TimeSpan.FromSeconds(10);
    private readonly Action<Key, Record, Instant> _onRowScanned = seen;
    private readonly Dictionary<int, MerkleTree> _trees = [];
    private readonly LeafMap _leaves = new();
    private readonly Queue<Listing> _listings = new();
    private readonly SortedSet<Key> _corrupt = [];
    private ClusterView? _view;

    // The trees from before a routine rebuild, which are kept up to date for safety surveys until it ends.
    private Dictionary<int, MerkleTree>? _retired;

    // Caches the last bucket's tree, because consecutive keys usually share a bucket.
    private string? _lastBucket;
    private MerkleTree? _lastTree;
    private State _state;
    private bool _isVerifying;
    private bool _isRebuildQueued;
    private Key? _cursor;
    private Instant _nextScan;
    private Instant _budgetAllowsAt, _copiesUntil;
    private Instant _expiresAt = Instant.Never;
    private int _failedScans;

    // Set by the first request after a failed scan, so that the failure is reported however late that request comes.
    private Instant _retryAt = Instant.Never;

    private enum State
    {
        None,
        Building,
        Ready,
    }

    /// <summary>Whether a scan has visited every row, in this run or before a clean stop.</summary>
    public bool HasScanned { get; private set; }

    public bool IsBuilding => _state == State.Building;

    /// <summary>The time at which <see cref="OnTime"/> must be called. Earlier calls have no effect.</summary>
    public Instant Deadline => _listings.Count > 0 ? _nextScan
        : _state != State.Building ? Instant.Never
        : _budgetAllowsAt > _nextScan ? _budgetAllowsAt : _nextScan;

    /// <summary>The budget that builds share with the node's other replicas, or null for none.</summary>
    internal ScanBudget? Budget { private get; init; }

    /// <summary>Applies a new cluster view, and discards the trees if stored keys now belong in another tree.</summary>
    public void OnView(ClusterView view)
    {
        var before = _view;
        _view = view;
        _lastBucket = null;
        if (before is null || _state == State.None || ReferenceEquals(before.Buckets, view.Buckets)) return;
        if (view.Buckets.TreeChangesSince(before.Buckets) is not { } moved || moved.Any(MayHaveRows)) Drop();
    }

    private bool MayHaveRows(string bucket)
    {
        try
        {
            return store.ScanKeys(partition, bucket, null, 1).Count > 0 || store.ScanKeys(partition, DataBucket.Of(bucket), null, 1).Count > 0;
        }
        catch (StoreFailedException)
        {
            return true;
        }
    }

    /// <summary>Applies a change to an own row. <see cref="Record.Empty"/> stands for no row.</summary>
    public void OnChange(Key key, Record before, Record after)
    {
        // A corrupt row was never added to its tree.
        if (_corrupt.Count > 0 && _corrupt.Remove(key)) before = Record.Empty;
        if (_retired?.GetValueOrDefault(TreeIdOf(key.Bucket)) is { } retired) retired.Change(key, before, after);
        else _retired = null;
        if (before.IsEmpty && _state != State.None) _leaves.Add(key, _view!.Ring.PartitionCount);
        if (_state == State.None || (_state == State.Building && (_cursor is null || key.CompareTo(_cursor) > 0))) return;
        TreeOf(key).Change(key, before, after);
    }

    /// <summary>Discards the trees, which the next request rebuilds.</summary>
    public void Drop()
    {
        _state = State.None;
        _cursor = null;
        _lastBucket = null;
        _retired = null;
        _trees.Clear();
        _leaves.Clear();
        _treeIds.Clear();
    }

    /// <summary>Starts the trees of a replica that is about to be filled, so that it needs no scan later.</summary>
    internal void PrepareForCopy(int rows, Instant now)
    {
        if (rows >= ScanRows) _copiesUntil = now + MaxCopyPause;
        if (_state == State.None && _view is not null && IsEmpty()) CompleteBuild(now);
    }

    /// <summary>Discards the trees after suspected corruption. The next build verifies every value.</summary>
    public void Doubt()
    {
        Drop();
        _isVerifying = true;
    }

    /// <summary>Rebuilds the trees now, or after the current build, so that every row is scanned again.</summary>
    public void Renew(Instant now)
    {
        _isRebuildQueued = _state == State.Building;
        if (_isRebuildQueued || _view is null) return;
        Retire();
        if (_listings.Count == 0) _nextScan = now;
        _state = State.Building;
    }

    /// <summary>Handles an anti-entropy request.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case TreeGet get:
                effects.Send(from, GetHashes(get, now));
                break;
            case LeafGet get when _listings.Count >= MaxListings || _view is null
                || (now < _copiesUntil && from != _view.Self):
                effects.Send(from, new LeafGetReply(get.Id, TreeStatus.Busy, [], Last: true));
                break;
            case LeafGet get:
                if (Deadline == Instant.Never) _nextScan = now;
                _listings.Enqueue(new Listing(from, get, MayEndEarly(get) ? now + ListingTime : Instant.Never));
                break;
            case TreeDoubt:
                Retire();
                _isVerifying = true;
                break;
        }
    }

    /// <summary>Scans the next page for a leaf listing or for the build.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (now < Deadline) return;
        _nextScan = now + ScanPause;
        try
        {
            if (_listings.TryPeek(out var listing)) Scan(listing, now, effects);
            else Build(now, effects);
            if (_view is not null) DiscardedRows.Report(_view.Self, store, effects);
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
            Drop();
            (_failedScans, _retryAt) = (Math.Min(_failedScans + 1, MaxFailedScans), Instant.Never);
            while (_listings.TryDequeue(out var failed))
                effects.Send(failed.From, new LeafGetReply(failed.Request.Id, TreeStatus.Failed, [], Last: true));
        }
    }

    internal TreeGetReply GetHashes(TreeGet get, Instant now)
    {
        if (_view is null) return new TreeGetReply(get.Id, TreeStatus.Building, []);
        // Expire the trees only on a request for the root, which is the start of an exchange.
        if (_state == State.Ready && get.Level == 0 && now >= _expiresAt)
        {
            if (IsEmpty()) Drop();
            else Renew(now);
        }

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

        var trees = _state != State.Building ? _trees : SurveyId.Is(get.Id) ? _retired : null;
        if (trees is null) return new TreeGetReply(get.Id, TreeStatus.Building, []);
        var hashes = ImmutableArray.CreateBuilder<ulong>(get.Nodes.Length * MerkleTree.FanOut);
        var n = get.NVal % LinkedOffset;
        var tree = trees.GetValueOrDefault(n);
        var localOnly = get.NVal < LinkedOffset ? trees.GetValueOrDefault(n + LocalOnlyOffset) : null;
        var nodes = get.Level < MerkleTree.Levels ? MerkleTree.NodesAt(get.Level) : 0;
        foreach (var node in get.Nodes)
        {
            if (node >= nodes) return new TreeGetReply(get.Id, TreeStatus.Failed, []);
            var sums = tree is null ? MerkleTree.NoChildren : tree.Children(get.Level, node);
            if (localOnly is null) hashes.AddRange(sums);
            else for (var i = 0; i < sums.Length; i++) hashes.Add(unchecked(sums[i] + localOnly.Children(get.Level, node)[i]));
        }

        return new TreeGetReply(get.Id, TreeStatus.Ready, hashes.DrainToImmutable())
        {
            IsUnfilled = _view.Rings is { IsUnfilled: true } || _view.Rings?.Raise?.IsNewOwner(_view, partition) == true,
        };
    }

    private void Retire()
    {
        var retired = _state == State.Ready ? new Dictionary<int, MerkleTree>(_trees) : _retired;
        Drop();
        _retired = retired;
    }

    // An empty partition needs no build, because all of its hashes are 0.
    private bool IsEmpty()
    {
        try
        {
            return store.ScanKeys(partition, null, null, 1).Count == 0;
        }
        catch (StoreFailedException)
        {
            // The build will report the failure.
            return false;
        }
    }

    private void Build(Instant now, Effects effects)
    {
        // A partition with only tables would otherwise read a page of their rows.
        if (_cursor is null && !_isVerifying && !_view!.ConsistentTypes.IsEmpty
            && store.ScanKeys(partition, null, null, 1) is [var (first, _)]
            && _view.ConsistentTypeOf(first.Bucket) is not null) _cursor = _view.SkipConsistentType(first);

        // Corrupt rows are omitted, so that an exchange restores them from another owner.
        var page = _isVerifying ? store.Scan(partition, _cursor, ScanRows) : store.ScanVersionMetadata(partition, _cursor, ScanRows);
        // Check them all again, in case one was a transient read error.
        if (_isVerifying && _cursor is null) _corrupt.Clear();
        if (_isVerifying) FindCorrupt(page, effects);
        MapLeaves(_cursor, page);
        var bytes = 0L;
        foreach (var (key, stored) in page)
        {
            bytes += stored.Record.BodyBytes;
            if ((!_isVerifying && _corrupt.Contains(key)) || IsConsistent(key, stored.Record)) continue;
            TreeOf(key).Change(key, Record.Empty, stored.Record);
            _onRowScanned(key, stored.Record, now);
        }

        if (page.Count > 0)
        {
            // Only a verifying build has a use for consistent rows: it finds damage in their values.
            _cursor = _isVerifying ? page[^1].Key : _view!.SkipConsistentType(page[^1].Key);
            if (_isVerifying) _nextScan = now + TimeSpan.FromSeconds(Math.Max(ScanPause.TotalSeconds, bytes / BytesPerSecond));

            // A short page is usually the last, and a small partition should not queue behind large ones.
            if (Budget is not null && (page.Count == ScanRows || _isVerifying))
                _budgetAllowsAt = Budget.Charge(page.Count, bytes, now);
            return;
        }

        CompleteBuild(now);
    }

    private void CompleteBuild(Instant now)
    {
        _state = State.Ready;
        _retired = null;
        _failedScans = 0;
        // A random first delay staggers the partitions.
        _expiresAt = now + (settings.TreeExpiry * (_expiresAt == Instant.Never ? Jitter(now) : 1));
        _isVerifying = false;
        HasScanned = true;
        if (_isRebuildQueued) Renew(now);
    }

    // A key is corrupt if the metadata scan returns it but the full scan of the same range skipped it.
    private void FindCorrupt(IReadOnlyList<(Key Key, StoredRecord Stored)> page, Effects effects)
    {
        var intact = 0;
        for (var cursor = _cursor; ;)
        {
            var metadata = store.ScanVersionMetadata(partition, cursor, ScanRows);
            foreach (var (key, _) in metadata)
            {
                if (intact < page.Count && page[intact].Key.Equals(key)) intact++;
                else if (page.Count > 0 && intact == page.Count) return;
                else if (_corrupt.Count < MaxCorruptKeys && _corrupt.Add(key)) effects.Observe(new Observation.CorruptRecord(partition, key));
            }

            if (metadata.Count == 0) return;
            cursor = metadata[^1].Key;
        }
    }

    // A pseudo-random number in [0, 1).
    private double Jitter(Instant now) => (VersionsHash.Mix((ulong)now.Microseconds ^ ((ulong)partition.Index << 48)) >> 11) * (1.0 / (1UL << 53));

    private static bool MayEndEarly(LeafGet get) => get.NVal < LinkedOffset || get.AcceptsCursor;

    private void Scan(Listing listing, Instant now, Effects effects)
    {
        var request = listing.Request;
        IReadOnlyList<(Key Key, StoredRecord Stored)> page = [];
        if (_leaves.NextScan(listing.Cursor, listing.Wanted, ScanRows) is var (after, rows))
            MapLeaves(after, page = store.ScanVersionMetadata(partition, after, rows));
        foreach (var (key, stored) in page)
        {
            listing.Cursor = key;
            if (_corrupt.Contains(key) || IsConsistent(key, stored.Record)) continue;
            if (!BelongsToTree(key, request.NVal)) continue;
            if (!listing.Wanted[MerkleTree.LeafOf(key, _view!.Ring.PartitionCount)]) continue;
            listing.Entries.Add(new LeafEntry(key, VersionsHash.Of(stored.Record)));
            if (listing.Entries.Count >= Math.Clamp(request.Limit, 1, MaxPage)) break;
        }

        var (last, cursor) = (page.Count == 0, (Key?)null);
        if (!last && listing.Entries.Count < Math.Clamp(request.Limit, 1, MaxPage))
        {
            cursor = page[^1].Key;
            listing.Cursor = _view!.SkipConsistentType(cursor);
            if (++listing.Scans < MinListingScans || now < listing.EndsAt) return;

            // A cursor must not reveal a local-only key to a linked cluster, which needs nothing of that bucket.
            if (request.NVal >= LinkedOffset && !_view.PropertiesOf(cursor.Bucket).Replicate)
            {
                var bucketEnd = Key.Bound(cursor.Bucket, [.. Enumerable.Repeat(byte.MaxValue, Key.MaxNameBytes)]);
                if (bucketEnd.CompareTo(listing.Cursor) > 0) listing.Cursor = bucketEnd;
                return;
            }
        }

        _listings.Dequeue();
        effects.Send(
            listing.From,
            new LeafGetReply(request.Id, TreeStatus.Ready, [.. listing.Entries], last) { Cursor = cursor });
    }

    // Only changes to existing trees keep the map up to date.
    private void MapLeaves(Key? after, IReadOnlyList<(Key Key, StoredRecord Stored)> page)
    {
        if (_state == State.None) return;
        var keys = page.Where(row => !IsConsistent(row.Key, row.Stored.Record)).Select(static row => row.Key);
        var last = page.Count == 0 ? null : _view!.SkipConsistentType(page[^1].Key);
        _leaves.OnScan(after, last, keys, _view!.Ring.PartitionCount);
    }

    // Consistent rows are in no tree, and are hidden from the reaper and from expiry. Consensus maintains them.
    private bool IsConsistent(Key key, Record record) =>
        ConsistentRow.Is(key, record) || _view!.ConsistentTypeOf(key.Bucket) is not null;

    private MerkleTree TreeOf(Key key)
    {
        if (ReferenceEquals(key.Bucket, _lastBucket)) return _lastTree!;
        var n = TreeIdOf(key.Bucket);
        if (_treeIds.Count <= MaxSavedBuckets) _treeIds[key.Bucket] = n;
        if (!_trees.TryGetValue(n, out var tree)) _trees.Add(n, tree = new MerkleTree(_view!.Ring.PartitionCount));
        (_lastBucket, _lastTree) = (key.Bucket, tree);
        return tree;
    }

    private int TreeIdOf(string bucket)
    {
        var properties = _view!.PropertiesOf(bucket);
        return properties.NVal + (properties.Replicate ? 0 : LocalOnlyOffset);
    }

    private bool BelongsToTree(Key key, int nVal) =>
        _view!.PropertiesOf(key.Bucket) is var properties && properties.NVal == nVal % LinkedOffset && (nVal < LinkedOffset || properties.Replicate);

    private sealed class Listing
    {
        public Listing(NodeId from, LeafGet request, Instant endsAt)
        {
            EndsAt = endsAt;
            From = from;
            Request = request;
            Cursor = request.After;
            foreach (var leaf in request.Leaves)
                if (leaf < Wanted.Length) Wanted[leaf] = true;
        }

        public NodeId From { get; }

        public LeafGet Request { get; }

        public Instant EndsAt { get; }

        public int Scans { get; set; }

        public Key? Cursor { get; set; }

        public List<LeafEntry> Entries { get; } = [];

        public bool[] Wanted { get; } = new bool[MerkleTree.Leaves];
    }
}
