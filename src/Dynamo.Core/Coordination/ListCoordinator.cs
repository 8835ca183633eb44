using System.Collections.Immutable;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Coordination;

/// <summary>The state machine of a key or bucket listing, which advances at the reader's pace.</summary>
/// <remarks>
/// It surveys pending hints (<see cref="HintSurvey"/>), chooses owners (<see cref="ListPlan"/>), then merges their
/// pages (<see cref="ListPartitionGroup"/>). If an owner times out, other owners continue from the last merged key.
/// The listing either has every key that a get would find, or ends with an error. It holds one page per queried owner
/// in memory. It scans every partition of the ring, so it is meant for administration, not for application queries.
/// </remarks>
internal sealed class ListCoordinator
{
    /// <summary>The reader timeout: the listing fails if a page stays unread for this long.</summary>
    public static readonly TimeSpan ReaderPatience = TimeSpan.FromMinutes(10);

    // Request ids leave these high bits free. They number a listing's queries, to detect late or duplicate responses.
    private const int QueryShift = 48, QueryMask = 0x1FFF;

    // Bounds memory: each active partition group buffers one page per owner.
    private const int MaxActiveGroups = 4;

    private const int MaxParallelReads = 32;
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(60), SurveyRetryDelay = TimeSpan.FromMilliseconds(500);
    private readonly RequestId _id;
    private readonly ListRequest _request;
    private readonly ClusterView _view;
    private readonly ListPlan _plan;
    private readonly TimeSpan _pageTimeout;
    private readonly SortedDictionary<NodeId, PendingQuery> _pending = [];
    private readonly SortedSet<string> _buckets = new(StringComparer.Ordinal);
    private readonly List<ListPartitionGroup> _groups = [];
    private readonly List<Listing> _pages = [];
    private readonly SortedSet<Key> _absent = [];
    private readonly Dictionary<(string Bucket, PartitionId Partition), bool> _searched = [];
    private int _reads;
    private Instant _deadline, _nextSurvey = Instant.Never, _unreadSince = Instant.Never;
    private Outcome? _planError;
    private ulong _queryCount;
    private bool _isPlanned, _hasDemand = true;

    internal ListCoordinator(RequestId id, ListRequest request, ClusterView view, TimeSpan replicaTimeout, Instant now)
    {
        _id = id;
        _request = request;
        _view = view;
        _plan = new ListPlan(view, request.Bucket);
        // A page takes longer than a get, and waits for those of other listings.
        _pageTimeout = replicaTimeout * 4;
        _deadline = now + (request.Timeout ?? DefaultTimeout);
    }

    /// <summary>The final page or the error, or null while the listing is in flight.</summary>
    public Outcome? Outcome { get; private set; }

    /// <summary>The time at which to call <see cref="OnTime(Instant, Effects)"/>. Earlier calls do nothing.</summary>
    public Instant Deadline
    {
        get
        {
            if (Outcome is not null) return Instant.Never;
            if (_unreadSince != Instant.Never) return _unreadSince + ReaderPatience;
            var due = Instant.Min(_deadline, _nextSurvey);
            foreach (var query in _pending.Values) due = Instant.Min(due, query.ExpiresAt);
            return due;
        }
    }

    private bool ListsBuckets => _request.Bucket is not { } bucket || TypedBucket.IsType(bucket);

    /// <summary>Returns the id of the listing or index query that a subquery belongs to.</summary>
    internal static RequestId ParentRequestOf(RequestId query) => new(query.Value & ((1UL << QueryShift) - 1));

    /// <summary>Returns the id of a request's subquery with a given sequence number, counted from 1.</summary>
    internal static RequestId SubqueryIdOf(RequestId listing, ulong query) => new(listing.Value | ((query & QueryMask) << QueryShift));

    /// <summary>Starts the hint survey, which asks every node which owners it holds hints for.</summary>
    public void Start(Instant now, Effects effects)
    {
        _nextSurvey = Instant.Never;
        _plan.BeginSurvey();
        foreach (var node in _view.Everybody)
        {
            if (!_plan.IsAvailable(node)) _plan.IsSurveyed = false;
            else Ask(node, null, _plan.CreateSurvey(_id), now, effects);
        }
    }

    /// <summary>Handles a node's response. Late and duplicate responses are ignored.</summary>
    public void OnReply(NodeId from, ListPageReply reply, Instant now, Effects effects)
    {
        if (Outcome is not null || !_pending.TryGetValue(from, out var query) || query.Page.Id != reply.Id) return;
        if (reply.Failed)
        {
            if (TryReplace(from)) Advance(now, effects);
            else Outcome = new NotReady($"The store of {from} could not be read, or no longer has the keys, and too few "
                + "other owners are available, so the listing would be incomplete.");
            return;
        }

        _pending.Remove(from);
        if (reply.IsUnfilled && _plan.Refilling.Add(from) && query.Group is not null)
        {
            Outcome = new NotReady(
                $"{from} restarted with an empty store, so the listing would be incomplete. Retry the listing.");
            return;
        }

        if (query.Group is { } group) group.Add(from, reply, _view.Ring.PartitionOf);
        else if (!_isPlanned) _plan.OnSurveyReply(from, reply);
        // An explicit timeout covers the whole listing. The default one restarts with each page of keys.
        if (_request.Timeout is null && query.Group is not null) _deadline = now + DefaultTimeout;
        Advance(now, effects);
    }

    /// <summary>Continues the listing after the reader has consumed the previous page.</summary>
    public void OnRead(Instant now, Effects effects)
    {
        if (Outcome is not null) return;
        // Time spent waiting for the reader does not count towards the timeout.
        if (_unreadSince != Instant.Never) _deadline += now - _unreadSince;
        _unreadSince = Instant.Never;
        _hasDemand = true;
        Advance(now, effects);
    }

    /// <summary>Fails the listing if the ring has changed, since a former owner may have dropped its rows.</summary>
    public void OnView(ClusterView view)
    {
        if (Outcome is not null || ReferenceEquals(view.Ring, _view.Ring)) return;
        if (view.Ring.Nodes.SequenceEqual(_view.Ring.Nodes) && view.Ring.OwnerIndexes.SequenceEqual(_view.Ring.OwnerIndexes)) return;
        Outcome = new NotReady("The ring changed, so the listing would be incomplete. Retry the listing.");
    }

    /// <summary>Replaces nodes that have timed out, and ends the listing at its deadline.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (Outcome is not null) return;
        if (_unreadSince != Instant.Never)
        {
            if (now >= _unreadSince + ReaderPatience)
                Outcome = new NotReady($"The listing expired after {ReaderPatience.TotalMinutes} minutes without a read.");
            return;
        }

        if (now >= _deadline)
        {
            Outcome = _planError ?? new TimedOut(QuorumKind.R, _pending.Count + 1, 0);
            return;
        }

        if (now >= _nextSurvey) Start(now, effects);
        foreach (var (node, query) in _pending.Where(a => a.Value.ExpiresAt <= now).ToList()) OnNodeTimeout(node, query, now, effects);
        Advance(now, effects);
    }

    /// <summary>Returns a key that the caller must read and pass to <see cref="OnConfirmed"/>, or null.</summary>
    public Key? TakeDoubtful()
    {
        if (Outcome is not null || _reads == MaxParallelReads
            || _groups.Find(static group => group.Doubtful.Count > 0) is not { } group) return null;
        _reads++;
        return group.Doubtful.Dequeue();
    }

    /// <summary>Handles the result of reading a doubtful key.</summary>
    public void OnConfirmed(Key key, CallResult read, Instant now, Effects effects)
    {
        _reads--;
        Outcome ??= read.Failure;
        if (Outcome is not null) return;

        if (read.Record.Siblings is not [{ IsTombstone: false }]) _absent.Add(key);
        if (_request.Timeout is null) _deadline = now + DefaultTimeout;
        if (_reads == 0) Advance(now, effects);
    }

    /// <summary>Returns the pages produced since the last call.</summary>
    public IReadOnlyList<Listing> TakePages()
    {
        if (_pages.Count == 0) return [];
        Listing[] taken = [.. _pages];
        _pages.Clear();
        return taken;
    }

    private void Ask(NodeId node, ListPartitionGroup? group, ListPage page, Instant now, Effects effects)
    {
        page = page with { Id = SubqueryIdOf(_id, ++_queryCount) };
        _pending.Add(node, new PendingQuery(group, page, now + _pageTimeout));
        effects.Send(node, page);
    }

    // Replaces an unresponsive node if other owners are available, and otherwise resends its query.
    private void OnNodeTimeout(NodeId node, PendingQuery query, Instant now, Effects effects)
    {
        if (!_pending.ContainsKey(node) || TryReplace(node)) return;
        _pending[node] = query with { ExpiresAt = now + _pageTimeout };
        effects.Send(node, query.Page);
    }

    // Reassigns the rest of a node's partitions to other owners. Returns false if too few of them are available.
    private bool TryReplace(NodeId node)
    {
        _plan.Unresponsive.Add(node);
        _plan.IsSurveyed = false;
        if (!_isPlanned)
        {
            _pending.Remove(node);
            return true;
        }

        var others = new List<ListPartitionGroup>();
        var abandoned = _groups.Where(group => group.Queries(node)).ToList();
        foreach (var group in abandoned)
        {
            var left = group.RemainingPartitions(_view.Ring.PartitionOf, out var after);
            var successors = _plan.GroupByOwners(left, after, out var rejection);
            if (rejection is not null) return false;
            foreach (var successor in successors) successor.SearchedBucket = group.SearchedBucket;
            others.AddRange(successors);
        }

        foreach (var group in abandoned) group.Abandon();
        foreach (var (other, _) in _pending.Where(static a => a.Value.Group is { IsFinished: true }).ToList()) _pending.Remove(other);
        _groups.AddRange(others);
        return true;
    }

    private void Advance(Instant now, Effects effects)
    {
        if (!_isPlanned && !Plan(now)) return;
        if (_reads > 0 || _groups.Exists(static group => group.Doubtful.Count > 0)) return;

        while (_hasDemand && _groups.Find(static group => group.HasKeys) is { } ready) EmitPage(ready);
        foreach (var group in _groups)
            if (group.SearchedBucket is { } bucket && _buckets.Contains(bucket)) group.Abandon();
        _groups.RemoveAll(static group => group.IsFinished && !group.HasKeys);
        if (_groups.Count == 0)
        {
            Outcome = new Listing(_request.Bucket, [], Last: true);
            return;
        }

        foreach (var group in _groups.Take(MaxActiveGroups).Where(static group => !group.HasKeys))
            foreach (var node in group.NodesToQuery.Where(node => !_pending.ContainsKey(node)))
                Ask(node, group, group.PageOf(node, _id, _request.Bucket), now, effects);
        if (!_hasDemand && _pending.Count == 0 && _unreadSince == Instant.Never) _unreadSince = now;
    }

    // Returns false while the survey is incomplete, or if the available owners cannot give a complete listing.
    private bool Plan(Instant now)
    {
        if (_pending.Count > 0 || _nextSurvey != Instant.Never) return false;
        _groups.AddRange(_plan.GroupByOwners(Enumerable.Range(0, _view.Ring.PartitionCount).Select(static p => new PartitionId(p)), null, out _planError));
        _isPlanned = _planError is null;
        // Hints for a reachable owner are usually delivered soon, so repeat the survey instead of failing.
        if (_planError is NotReady) _nextSurvey = now + SurveyRetryDelay;
        else Outcome = _planError;
        return _isPlanned;
    }

    private void EmitPage(ListPartitionGroup group)
    {
        var keys = group.Take();
        var names = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(keys.Length);
        foreach (var key in keys)
        {
            if (SortedBucket.IsReserved(key.Bucket)) continue;
            if (!ListsBuckets)
            {
                if (!_absent.Remove(key)) names.Add(key.UserName.ToArray());
            }
            else if (_absent.Contains(key)) SearchAfter(key, group);
            else if (_buckets.Add(DataBucket.WithoutMarker(key.Bucket))) names.Add(TypedBucket.BucketPart(key.ToPlain().BucketUtf8).ToArray());
        }

        if (names.Count == 0) return;
        _pages.Add(new Listing(_request.Bucket, names.DrainToImmutable(), Last: false));
        _hasDemand = !_request.WaitsForReader;
    }

    // A voter lists only its first key of each bucket, so an absent one may hide others. The first absent key is the
    // lowest, and the search finds the later ones again, which is why they stay in _absent.
    private void SearchAfter(Key absent, ListPartitionGroup group)
    {
        var partition = _view.Ring.PartitionOf(absent);
        if (_searched.TryAdd((absent.Bucket, partition), true)) _groups.Add(group.SearchAfter(absent, partition));
    }

    // A query awaiting its response. Group is null for the hint survey.
    private readonly record struct PendingQuery(ListPartitionGroup? Group, ListPage Page, Instant ExpiresAt);
}
