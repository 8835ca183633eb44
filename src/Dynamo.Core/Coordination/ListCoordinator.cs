using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>One listing of keys or buckets: asks owners of each partition, page by page, as fast as somebody reads.</summary>
/// <remarks>
/// <code>
///   survey: whom do you keep hints for?  ->  plan  ->  shares: a page from each owner asked, merged  ->  the reader
///      '--- an owner lacks something: once more -'       '- an owner is silent: the rest goes to another one
/// </code>
/// It is complete, as far as a get would find the keys, or ends with a failure. It holds a page of each owner asked at a time,
/// whatever the length of the list. It reads every partition of the ring: a tool for people, not for applications.
/// </remarks>
public sealed class ListCoordinator
{
    /// <summary>The longest that a page waits for whoever reads the listing.</summary>
    public static readonly TimeSpan ReaderPatience = TimeSpan.FromMinutes(10);

    // The coordinator's numbers leave these bits free: they tell a listing's questions apart, since an answer may come late or twice.
    private const int QuestionShift = 48, QuestionMask = 0x1FFF;

    // Each has a page of every owner it asks in memory.
    private const int MostSharesAtOnce = 4;
    private static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(60), AskAgainAfter = TimeSpan.FromMilliseconds(500);
    private readonly RequestId _id;
    private readonly ListRequest _request;
    private readonly ClusterView _view;
    private readonly ListPlan _plan;
    private readonly TimeSpan _silence;
    private readonly SortedDictionary<NodeId, Question> _asked = [];
    private readonly SortedSet<string> _buckets = new(StringComparer.Ordinal);
    private readonly List<ListShare> _shares = [];
    private readonly List<Listing> _pages = [];
    private Instant _deadline, _surveyAgain = Instant.Never, _unreadSince = Instant.Never;
    private Outcome? _lacks;
    private ulong _questions;
    private bool _isPlanned, _isWanted = true;

    /// <summary>A listing that has not asked anybody yet.</summary>
    /// <param name="id">This coordinator's number for it.</param>
    /// <param name="request">What is asked.</param>
    /// <param name="view">The cluster; the listing keeps to it.</param>
    /// <param name="replicaTimeout">How long a replica may usually stay silent.</param>
    /// <param name="now">The time.</param>
    internal ListCoordinator(RequestId id, ListRequest request, ClusterView view, TimeSpan replicaTimeout, Instant now)
    {
        _id = id;
        _request = request;
        _view = view;
        _plan = new ListPlan(view, request.Bucket);
        // A page takes longer than a get, and waits for those of other listings.
        _silence = replicaTimeout * 4;
        _deadline = now + (request.Timeout ?? UsualTimeout);
    }

    /// <summary>How the listing ended: its last page, or why it is incomplete; null while under way.</summary>
    public Outcome? Outcome { get; private set; }

    /// <summary>When to call <see cref="OnTime(Instant, Effects)"/>; calling it earlier does nothing.</summary>
    public Instant Deadline
    {
        get
        {
            if (Outcome is not null) return Instant.Never;
            if (_unreadSince != Instant.Never) return _unreadSince + ReaderPatience;
            var due = Instant.Min(_deadline, _surveyAgain);
            foreach (var question in _asked.Values) due = Instant.Min(due, question.Until);
            return due;
        }
    }

    /// <summary>The number of the listing, or of another request with several questions, that a question belongs to.</summary>
    internal static RequestId ListingOf(RequestId question) => new(question.Value & ((1UL << QuestionShift) - 1));

    /// <summary>The number of a request's question.</summary>
    /// <param name="listing">The request.</param>
    /// <param name="question">Which of its questions it is, counted from 1.</param>
    internal static RequestId QuestionOf(RequestId listing, ulong question) => new(listing.Value | ((question & QuestionMask) << QuestionShift));

    /// <summary>Asks all nodes whom they keep hints for.</summary>
    public void Start(Instant now, Effects effects)
    {
        _surveyAgain = Instant.Never;
        _plan.Lacking.Clear();
        _plan.Unfilled.Clear();
        _plan.IsSurveyed = true;
        foreach (var node in _view.Everybody)
        {
            if (!_plan.Answers(node)) _plan.IsSurveyed = false;
            else Ask(node, null, HintSurvey.Ask(_id), now, effects);
        }
    }

    /// <summary>Takes a node's answer.</summary>
    public void OnReply(NodeId from, ListPageReply reply, Instant now, Effects effects)
    {
        if (Outcome is not null || !_asked.TryGetValue(from, out var question) || question.Page.Id != reply.Id) return;
        if (reply.Failed)
        {
            if (TryReplace(from)) GoOn(now, effects);
            else Outcome = new NotReady($"The store of {from} could not be read and too few other owners are "
                + "available, so the listing would be incomplete.");
            return;
        }

        _asked.Remove(from);
        if (reply.IsUnfilled && _plan.Unfilled.Add(from) && question.Share is not null)
        {
            Outcome = new NotReady($"{from} has begun anew with an empty store meanwhile, so the listing would be incomplete; it can be asked for again.");
            return;
        }

        if (question.Share is { } share) share.Add(from, reply, _view.Ring.PartitionOf);
        else if (!_isPlanned) _plan.IsSurveyed &= HintSurvey.TryRead(reply, _plan.Lacking);
        // Who says how long the whole may take has it end then; else it may go on as long as it comes forward.
        if (_request.Timeout is null) _deadline = now + UsualTimeout;
        GoOn(now, effects);
    }

    /// <summary>Whoever reads has read the last page, and wants the next.</summary>
    public void OnRead(Instant now, Effects effects)
    {
        if (Outcome is not null) return;
        // What a reader takes is not the nodes' time.
        if (_unreadSince != Instant.Never) _deadline += now - _unreadSince;
        _unreadSince = Instant.Never;
        _isWanted = true;
        GoOn(now, effects);
    }

    /// <summary>The cluster has changed: an owner that has given a partition up may have dropped what was to be listed.</summary>
    public void OnView(ClusterView view)
    {
        if (Outcome is not null || ReferenceEquals(view.Ring, _view.Ring)) return;
        if (view.Ring.Nodes.SequenceEqual(_view.Ring.Nodes) && view.Ring.OwnerIndexes.SequenceEqual(_view.Ring.OwnerIndexes)) return;
        Outcome = new NotReady("The ring has changed meanwhile, so the listing would be incomplete; it can be asked for again.");
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (Outcome is not null) return;
        if (_unreadSince != Instant.Never)
        {
            if (now >= _unreadSince + ReaderPatience)
                Outcome = new NotReady($"Nobody has read the listing for {ReaderPatience.TotalMinutes} minutes, so it has ended.");
            return;
        }

        if (now >= _deadline)
        {
            Outcome = _lacks ?? new TimedOut(QuorumKind.R, _asked.Count + 1, 0);
            return;
        }

        if (now >= _surveyAgain) Start(now, effects);
        foreach (var (node, question) in _asked.Where(a => a.Value.Until <= now).ToList()) OnSilence(node, question, now, effects);
        GoOn(now, effects);
    }

    /// <summary>The pages that came in since the last call.</summary>
    public IReadOnlyList<Listing> TakePages()
    {
        if (_pages.Count == 0) return [];
        Listing[] taken = [.. _pages];
        _pages.Clear();
        return taken;
    }

    private void Ask(NodeId node, ListShare? share, ListPage page, Instant now, Effects effects)
    {
        page = page with { Id = QuestionOf(_id, ++_questions) };
        _asked.Add(node, new Question(share, page, now + _silence));
        effects.Send(node, page);
    }

    // What a silent node was to tell others are asked for, where there are any; else the same question is put to it once more.
    private void OnSilence(NodeId node, Question question, Instant now, Effects effects)
    {
        if (!_asked.ContainsKey(node) || TryReplace(node)) return;
        _asked[node] = question with { Until = now + _silence };
        effects.Send(node, question.Page);
    }

    // Reassigns the rest of a node's partitions to other owners. Returns false if too few of them are available.
    private bool TryReplace(NodeId node)
    {
        _plan.Silent.Add(node);
        _plan.IsSurveyed = false;
        if (!_isPlanned)
        {
            _asked.Remove(node);
            return true;
        }

        var others = new List<ListShare>();
        var abandoned = _shares.Where(share => share.Asks(node)).ToList();
        foreach (var share in abandoned)
        {
            var left = share.Left(_view.Ring.PartitionOf, out var after);
            others.AddRange(_plan.Divide(left, after, out var refusal));
            if (refusal is not null) return false;
        }

        foreach (var share in abandoned) share.Abandon();
        foreach (var (other, _) in _asked.Where(static a => a.Value.Share is { IsOver: true }).ToList()) _asked.Remove(other);
        _shares.AddRange(others);
        return true;
    }

    private void GoOn(Instant now, Effects effects)
    {
        if (!_isPlanned && !Plan(now)) return;
        while (_isWanted && _shares.Find(static share => share.HasKeys) is { } ready) Show(ready.Take());
        _shares.RemoveAll(static share => share.IsOver && !share.HasKeys);
        if (_shares.Count == 0)
        {
            Outcome = new Listing(_request.Bucket, [], Last: true);
            return;
        }

        foreach (var share in _shares.Take(MostSharesAtOnce).Where(static share => !share.HasKeys))
        foreach (var node in share.Missing.Where(node => !_asked.ContainsKey(node)))
            Ask(node, share, share.PageOf(node, _id, _request.Bucket), now, effects);
        if (!_isWanted && _asked.Count == 0 && _unreadSince == Instant.Never) _unreadSince = now;
    }

    // False while nodes are still to say whom they keep hints for, and when nobody could tell a complete list.
    private bool Plan(Instant now)
    {
        if (_asked.Count > 0 || _surveyAgain != Instant.Never) return false;
        _shares.AddRange(_plan.Divide(Enumerable.Range(0, _view.Ring.PartitionCount).Select(static p => new PartitionId(p)), null, out _lacks));
        _isPlanned = _lacks is null;
        // Hints are on their way while their owner can be reached: seldom for long.
        if (_lacks is NotReady) _surveyAgain = now + AskAgainAfter;
        else Outcome = _lacks;
        return _isPlanned;
    }

    private void Show(ImmutableArray<Key> keys)
    {
        var names = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(keys.Length);
        foreach (var key in keys)
        {
            if (_request.Bucket is { } bucket && !TypedBucket.IsType(bucket)) names.Add(key.UserName.ToArray());
            else if (_buckets.Add(DataBucket.Bare(key.Bucket))) names.Add(TypedBucket.BucketPart(key.ToPlain().BucketUtf8).ToArray());
        }

        if (names.Count == 0) return;
        _pages.Add(new Listing(_request.Bucket, names.DrainToImmutable(), Last: false));
        _isWanted = !_request.WaitsForReader;
    }

    // What a node was asked, and for which share; for none when it was asked whom it keeps hints for.
    private readonly record struct Question(ListShare? Share, ListPage Page, Instant Until);

    // For whoever tells the time only to end it: then silent nodes are waited for until the deadline.

    private static readonly TimeSpan Ever = TimeSpan.FromDays(36_500);

    /// <summary>A listing that has not asked anybody yet.</summary>
    /// <param name="id">This coordinator's number for it.</param>
    /// <param name="bucket">Whose keys are listed; null lists buckets.</param>
    /// <param name="view">The cluster; the listing keeps to it.</param>
    /// <param name="deadline">When it must be complete.</param>
    public ListCoordinator(RequestId id, string? bucket, ClusterView view, Instant deadline)
        : this(id, new ListRequest(bucket, Ever), view, Ever / 4, default) => _deadline = deadline;

    /// <summary>Asks owners of all partitions.</summary>
    public void Start(Effects effects) => Start(default, effects);

    /// <summary>Takes a node's answer.</summary>
    public void OnReply(NodeId from, ListPageReply reply, Effects effects) => OnReply(from, reply, default, effects);

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now)
    {
        if (now >= _deadline) OnTime(now, new Effects());
    }
}

/// <summary>Some partitions of a listing, and the pages that their owners have sent: merged, in key order, each key once.</summary>
/// <param name="owners">Who is asked for all of them.</param>
/// <param name="partitions">The partitions, in order.</param>
/// <param name="after">Where the first one goes on; null at its beginning.</param>
internal sealed class ListShare(ImmutableArray<NodeId> owners, ImmutableArray<PartitionId> partitions, Key? after)
{
    private readonly Source[] _sources = [.. owners.Select(owner => new Source(owner, partitions, after))];
    private ImmutableArray<Key>.Builder _merged = ImmutableArray.CreateBuilder<Key>();
    private Key? _last = after;

    /// <summary>Whether there are keys to be taken.</summary>
    public bool HasKeys => _merged.Count > 0;

    /// <summary>Whether nothing more will come, once <see cref="Take"/> has taken what is there.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Whether a node is among those asked.</summary>
    public bool Asks(NodeId node) => !IsOver && owners.Contains(node);

    /// <summary>The nodes whose next page is needed to go on.</summary>
    public IEnumerable<NodeId> Missing => _sources.Where(static s => s.IsEmpty && !s.IsDone).Select(static s => s.Node);

    /// <summary>The question for a node's next page.</summary>
    public ListPage PageOf(NodeId node, RequestId id, string? bucket)
    {
        var source = SourceOf(node);
        return new ListPage(id, source.Rest, bucket, source.After);
    }

    /// <summary>Takes a node's page.</summary>
    /// <param name="node">Who sent it.</param>
    /// <param name="reply">The page.</param>
    /// <param name="partitionOf">Which partition a key is in.</param>
    public void Add(NodeId node, ListPageReply reply, Func<Key, PartitionId> partitionOf)
    {
        SourceOf(node).Take(reply);
        if (_sources.Length == 1) _merged.AddRange(_sources[0].TakeAll());
        else Merge(partitionOf);
        IsOver = Array.TrueForAll(_sources, static s => s.IsEmpty && s.IsDone);
        if (_merged.Count > 0) _last = _merged[^1];
    }

    /// <summary>The keys merged since the last call.</summary>
    public ImmutableArray<Key> Take()
    {
        var taken = _merged;
        _merged = ImmutableArray.CreateBuilder<Key>();
        return taken.DrainToImmutable();
    }

    /// <summary>What is left of it beyond the keys that were merged, in order.</summary>
    /// <param name="partitionOf">Which partition a key is in.</param>
    /// <param name="goOnAfter">Where the first of these partitions goes on.</param>
    public ImmutableArray<PartitionId> Left(Func<Key, PartitionId> partitionOf, out Key? goOnAfter)
    {
        goOnAfter = _last;
        return _last is null ? partitions : partitions[Math.Max(0, partitions.IndexOf(partitionOf(_last)))..];
    }

    /// <summary>Ends it before its time; what was merged can still be taken.</summary>
    public void Abandon() => IsOver = true;

    // A key may be shown only when no owner can come with one before it.
    private void Merge(Func<Key, PartitionId> partitionOf)
    {
        while (Array.TrueForAll(_sources, static s => !s.IsEmpty || s.IsDone))
        {
            Key? first = null;
            foreach (var source in _sources)
                if (!source.IsEmpty && (first is null || Compare(source.Head, first) < 0)) first = source.Head;
            if (first is null) return;
            foreach (var source in _sources)
                if (!source.IsEmpty && source.Head.Equals(first)) source.Skip();
            _merged.Add(first);
        }

        int Compare(Key x, Key y)
        {
            var byPartition = partitionOf(x).Index.CompareTo(partitionOf(y).Index);
            return byPartition != 0 ? byPartition : x.CompareTo(y);
        }
    }

    private Source SourceOf(NodeId node) => Array.Find(_sources, s => s.Node == node)!;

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
