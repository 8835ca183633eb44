using System.Collections.Immutable;
using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Coordination;

/// <summary>The state machine for one page of a secondary index query, which merges the owners' index rows.</summary>
/// <remarks>
/// <code>
///   hint survey -> plan (ListPlan) -> merge the owners' index pages in order
///     the owners agree on a row       it is a match
///     they differ, or have siblings   fetch and merge their version metadata for the key, which decides
///     they differ on a consistent key read it, because its latest version may never be chosen
/// </code>
/// The result is exactly the keys for which a get would return a value with the term, or an error. Rows agree if they
/// come from the same versions. An owner that times out or whose store fails is replaced, and a ring change restarts
/// the page. A set or map has no single record: as in a key listing, it matches if any queried owner has a live row.
/// </remarks>
internal sealed class IndexCoordinator
{
    // A page of long terms ends before it reaches the requested limit.
    private const int MaxPageBytes = 256 << 10;

    // The maximum number of keys in one request for version metadata.
    private const int MaxKeysPerRequest = 256;

    private const int MaxParallelReads = 32;

    private static readonly TimeSpan SurveyRetryDelay = TimeSpan.FromMilliseconds(500);

    private readonly RequestId _id;
    private readonly FindRequest _request;
    private readonly IndexRange _range;
    private readonly TimeSpan _pageTimeout;
    private readonly Instant _deadline;
    private readonly SortedDictionary<NodeId, PendingQuery> _pending = [];
    private readonly List<Source> _sources = [];
    private readonly List<Candidate> _candidates = [];
    private readonly SortedDictionary<NodeId, List<PartitionedKey>> _suspectedMismatches = [];
    private readonly SortedDictionary<Key, Record> _committed = [];
    private readonly SortedSet<Key> _reading = [];
    private ClusterView _view;
    private ListPlan _plan;
    private ImmutableArray<ImmutableArray<NodeId>> _owners = [];
    private Instant _nextSurvey = Instant.Never;
    private Outcome? _planError;
    private int _bytes;
    private bool _isPlanned, _isExhausted;

    public IndexCoordinator(RequestId id, FindRequest request, ClusterView view, TimeSpan replicaTimeout, Instant deadline)
    {
        (_id, _request, _view, _deadline) = (id, request, view, deadline);
        _range = request.Range.Field == IndexField.Bucket
            ? request.Range with { Field = IndexField.Keys, From = default, To = MaxKeyName } : request.Range;
        _plan = NewPlan();
        _pageTimeout = replicaTimeout * 4;
    }

    /// <summary>The page or the error, or null while the query is in flight.</summary>
    public Outcome? Outcome { get; private set; }

    /// <summary>The number of subqueries so far. Pages that share a request id must continue the count.</summary>
    public ulong QueryCount { get; set; }

    /// <summary>Whether the caller reads the keys that <see cref="TakeDoubtful"/> returns.</summary>
    public bool ReadsDoubtfulKeys { get; init; }

    /// <summary>The time at which to call <see cref="OnTime"/>. An earlier call does nothing.</summary>
    public Instant Deadline
    {
        get
        {
            if (Outcome is not null) return Instant.Never;
            var due = Instant.Min(_deadline, _nextSurvey);
            foreach (var query in _pending.Values) due = Instant.Min(due, query.ExpiresAt);
            return due;
        }
    }

    private bool HasRoom => _candidates.Count < _request.Limit && _bytes < MaxPageBytes;

    // An upper bound for all key names.
    private static ReadOnlyMemory<byte> MaxKeyName { get; } = Enumerable.Repeat(byte.MaxValue, Key.MaxNameBytes).ToArray();

    /// <summary>Starts the hint survey, which asks every node which owners it holds hints for.</summary>
    public void Start(Instant now, Effects effects)
    {
        _nextSurvey = Instant.Never;
        _isPlanned = false;
        _pending.Clear();
        _plan.BeginSurvey();
        foreach (var node in _view.Everybody)
        {
            if (!_plan.IsAvailable(node)) _plan.IsSurveyed = false;
            else Ask(node, _plan.CreateSurvey(NextId()), now, effects);
        }
    }

    /// <summary>Handles a node's response. Late and duplicate responses are ignored.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        if (Outcome is not null || !_pending.TryGetValue(from, out var query) || IdOf(query.Message) != IdOf(message)) return;
        _pending.Remove(from);
        switch (message)
        {
            case ListPageReply { Failed: false } reply:
                if (reply.IsUnfilled) _plan.Refilling.Add(from);
                _plan.OnSurveyReply(from, reply);
                break;
            case IndexPageReply { KeysLeft: > 0 } reply:
                Outcome = new NotReady(
                    $"{from} is still indexing data stored by an earlier version; about {reply.KeysLeft} keys remain.");
                return;
            case IndexPageReply { Failed: true, After: not null }:
                // The regular expression timed out, and would on any other owner too.
                Outcome = new BadRequest(
                    "The regular expression timed out. Use smaller repetition counts or a narrower range of terms.");
                return;
            case IndexPageReply { Failed: false, IsUnfilled: true } when _plan.Refilling.Add(from):
                // The owner has lost its disk since the survey, so the plan must be redone.
                _isPlanned = false;
                _pending.Clear();
                break;
            case IndexPageReply { Failed: false } reply:
                _sources.Find(source => source.Node == from)!.Take(reply);
                break;
            case VersionMetadataReply { Failed: false } reply:
                OnVersionMetadata(from, (VersionMetadataGet)query.Message, reply);
                break;
            default:
                Replace(from);
                break;
        }

        Advance(now, effects);
    }

    /// <summary>Returns a consistent key that the caller must read and pass to <see cref="OnRead"/>, or null.</summary>
    public Key? TakeDoubtful()
    {
        if (Outcome is not null || _reading.Count == MaxParallelReads) return null;
        foreach (var candidate in _candidates)
            if (IsUnread(candidate) && _reading.Add(candidate.Key.Key)) return candidate.Key.Key;
        return null;
    }

    /// <summary>Handles the result of reading a doubtful key.</summary>
    public void OnRead(Key key, CallResult read, Instant now, Effects effects)
    {
        _reading.Remove(key);
        Outcome ??= read.Failure;
        if (Outcome is not null) return;
        _committed[key] = read.Record;
        if (_reading.Count == 0) Advance(now, effects);
    }

    /// <summary>Restarts the query if the ring has changed, since a former owner may have dropped its rows.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        var isSame = view.Ring.Nodes.SequenceEqual(_view.Ring.Nodes) && view.Ring.OwnerIndexes.SequenceEqual(_view.Ring.OwnerIndexes);
        if (Outcome is not null || isSame) return;
        _view = view;
        _plan = NewPlan();
        Start(now, effects);
    }

    /// <summary>Replaces nodes that have timed out, and ends the query at its deadline.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (Outcome is not null) return;
        if (now >= _deadline)
        {
            Outcome = _planError ?? new TimedOut(QuorumKind.R, _pending.Count + 1, 0);
            return;
        }

        if (now >= _nextSurvey) Start(now, effects);
        foreach (var (node, _) in _pending.Where(sent => sent.Value.ExpiresAt <= now).ToList())
            if (_pending.Remove(node)) Replace(node);
        Advance(now, effects);
    }

    private static RequestId IdOf(Message message) => message switch
    {
        ListPage page => page.Id,
        ListPageReply reply => reply.Id,
        IndexPage page => page.Id,
        IndexPageReply reply => reply.Id,
        VersionMetadataGet get => get.Id,
        VersionMetadataReply reply => reply.Id,
        _ => default,
    };

    private ListPlan NewPlan() => new(_view, _request.Range.Bucket);

    private bool IsUnread(Candidate candidate) =>
        candidate.IsUnverified && ReadsDoubtfulKeys && !_committed.ContainsKey(candidate.Key.Key);

    private RequestId NextId() => ListCoordinator.SubqueryIdOf(_id, ++QueryCount);

    private void Ask(NodeId node, Message message, Instant now, Effects effects)
    {
        _pending.Add(node, new PendingQuery(message, now + _pageTimeout));
        effects.Send(node, message);
    }

    // Excludes a node and forces a new plan. The hints that it holds now count as unknown.
    private void Replace(NodeId node)
    {
        _plan.Unresponsive.Add(node);
        _plan.IsSurveyed = false;
        if (!_isPlanned) return;
        _isPlanned = false;
        _pending.Clear();
    }

    private void Advance(Instant now, Effects effects)
    {
        if (Outcome is not null || _pending.Count > 0 || _nextSurvey != Instant.Never || (!_isPlanned && !Plan(now))) return;
        while (Outcome is null)
        {
            if (!_isExhausted && HasRoom)
            {
                Merge(now);
                if (RequestRows(now, effects)) return;
                continue;
            }

            if (RequestVersionMetadata(now, effects) || _candidates.Exists(IsUnread)) return;
            _candidates.RemoveAll(candidate => candidate.IsUnverified && !IsMatch(candidate, now));
            _committed.Clear();
            _bytes = 0;
            for (var i = 0; i < _candidates.Count; i++)
            {
                _candidates[i] = _candidates[i] with { IsUnverified = false };
                _bytes += _candidates[i].Bytes;
            }

            if (!_isExhausted && HasRoom) continue;
            foreach (var (node, keys) in _suspectedMismatches) effects.Send(node, new IndexDoubt([.. keys]));
            Outcome = new Matches([.. _candidates.Select(static candidate => candidate.Place)], Last: _isExhausted);
        }
    }

    // Chooses the owners to query. Returns false if the available ones cannot give a complete result.
    private bool Plan(Instant now)
    {
        _isPlanned = _plan.OwnersOfAll(_request.Partition, out _planError) is { } owners
            && (_owners = owners).Length > 0;
        // Hints for a reachable owner are usually delivered soon, so repeat the survey instead of failing.
        if (_planError is NotReady) _nextSurvey = now + SurveyRetryDelay;
        else Outcome = _planError;
        (_isExhausted, _bytes) = (false, 0);
        _candidates.Clear();
        _suspectedMismatches.Clear();
        _sources.Clear();
        if (!_isPlanned) return false;
        var partitions = new SortedDictionary<NodeId, ImmutableArray<PartitionId>.Builder>();
        for (var i = 0; i < _owners.Length; i++)
            foreach (var owner in _owners[i])
            {
                if (!partitions.TryGetValue(owner, out var own)) partitions.Add(owner, own = ImmutableArray.CreateBuilder<PartitionId>());
                own.Add(new PartitionId(i));
            }

        _sources.AddRange(partitions.Select(own => new Source(own.Key, own.Value.ToImmutable(), _range)));
        return true;
    }

    // A k-way merge: it pauses as soon as an unfinished source runs out of rows, since its next may come first.
    private void Merge(Instant now)
    {
        while (HasRoom && _sources.TrueForAll(static source => !source.IsEmpty || source.IsDone))
        {
            IndexRow? next = null;
            foreach (var source in _sources)
                if (!source.IsEmpty && (next is null || _range.Compare(source.Head.Place, next.Value.Place) < 0))
                    next = source.Head;
            if (next is not { } first)
            {
                _isExhausted = true;
                return;
            }

            var reportedBy = new List<NodeId>();
            var (isAgreed, isLiveCrdt) = (first.Versions != 0, false);
            foreach (var source in _sources)
            {
                if (source.IsEmpty || !source.Head.Place.Equals(first.Place)) continue;
                isAgreed &= source.Head.Versions == first.Versions;
                isLiveCrdt |= source.Head.Versions == IndexRow.LiveWithoutDigest;
                reportedBy.Add(source.Node);
                source.Skip();
            }

            var owners = _owners[first.Partition.Index];
            isAgreed &= reportedBy.Count == owners.Length;
            if (isAgreed && !isLiveCrdt && first.Ends <= now.Microseconds) continue;
            if (!Key.TryIn(_range.Bucket, first.Place.Name.Span, out var key)) continue;
            var isUnverified = !isAgreed && !isLiveCrdt && !_request.ReturnsCandidates;
            _candidates.Add(new Candidate(first.Place, new PartitionedKey(first.Partition, key), reportedBy, isUnverified));
            _bytes += _candidates[^1].Bytes;
        }
    }

    private bool RequestRows(Instant now, Effects effects)
    {
        if (_isExhausted || !HasRoom) return false;
        var left = _request.Limit - _candidates.Count;
        var searched = _request.Partition is null ? _owners.Length : 1;
        foreach (var source in _sources.Where(static source => source.IsEmpty && !source.IsDone))
        {
            // Request the source's share of the remaining matches plus a small margin; surplus rows are wasted.
            var share = (int)Math.Min(left, (left * 5L * source.Partitions.Length / searched / 4) + 16);
            Ask(source.Node, new IndexPage(NextId(), source.Partitions, source.Range, _request.Pattern, share), now, effects);
        }

        return _pending.Count > 0;
    }

    // Requests version metadata for unverified candidates. Returns false if none is missing.
    private bool RequestVersionMetadata(Instant now, Effects effects)
    {
        var open = new SortedDictionary<NodeId, List<PartitionedKey>>();
        foreach (var candidate in _candidates)
        {
            if (!candidate.IsUnverified) continue;
            foreach (var owner in _owners[candidate.Key.Partition.Index])
            {
                if (candidate.OwnerRecords.ContainsKey(owner)) continue;
                if (!open.TryGetValue(owner, out var keys)) open.Add(owner, keys = []);
                // A key may match with several terms.
                if (keys.Count < MaxKeysPerRequest && !keys.Contains(candidate.Key)) keys.Add(candidate.Key);
            }
        }

        foreach (var (owner, keys) in open) Ask(owner, new VersionMetadataGet(NextId(), [.. keys]), now, effects);
        return open.Count > 0;
    }

    private void OnVersionMetadata(NodeId from, VersionMetadataGet sent, VersionMetadataReply reply)
    {
        for (var i = 0; i < Math.Min(reply.Metadata.Length, sent.Keys.Length); i++)
            foreach (var candidate in _candidates)
                if (candidate.IsUnverified && candidate.Key.Key.Equals(sent.Keys[i].Key)) candidate.OwnerRecords[from] = reply.Metadata[i];
    }

    // Returns whether a get would return a value with the candidate's term.
    private bool IsMatch(Candidate candidate, Instant now)
    {
        var merged = Record.Empty;
        foreach (var (owner, record) in candidate.OwnerRecords)
        {
            merged = merged.Merge(record);
            if (IndexField.IsBuiltIn(_range.Field) || HasTerm(record.Siblings, candidate.Place.Term.Span)
                == candidate.ReportedBy.Contains(owner)) continue;
            // The owner's index contradicts its record. That may be a concurrent write, so the owner rechecks it.
            if (!_suspectedMismatches.TryGetValue(owner, out var keys)) _suspectedMismatches.Add(owner, keys = []);
            keys.Add(candidate.Key);
        }

        if (ReadsDoubtfulKeys) merged = _committed[candidate.Key.Key];
        var visible = merged.Visible(_view.PropertiesOf(_range.Bucket).IsLastWriteWins, now);
        return IndexField.IsBuiltIn(_range.Field) ? visible.Length > 0 : HasTerm(visible, candidate.Place.Term.Span);
    }

    private bool HasTerm(ImmutableArray<Sibling> siblings, ReadOnlySpan<byte> term)
    {
        foreach (var sibling in siblings)
            if (sibling.Value is { } value && IndexRows.Has(value, _range.Field, term)) return true;
        return false;
    }

    private readonly record struct PendingQuery(Message Message, Instant ExpiresAt);

    // A possible match. ReportedBy lists the owners whose index has the row.
    private sealed record Candidate(IndexPlace Place, PartitionedKey Key, List<NodeId> ReportedBy, bool IsUnverified)
    {
        public SortedDictionary<NodeId, Record> OwnerRecords { get; } = [];

        public int Bytes => Place.Term.Length + Place.Name.Length;
    }

    // A cursor over one node's index rows.
    private sealed class Source(NodeId node, ImmutableArray<PartitionId> partitions, IndexRange range)
    {
        private ImmutableArray<IndexRow> _rows = [];
        private int _next;

        public NodeId Node => node;

        public ImmutableArray<PartitionId> Partitions => partitions;

        public IndexRange Range { get; private set; } = range;

        public bool IsDone { get; private set; }

        public bool IsEmpty => _next == _rows.Length;

        public IndexRow Head => _rows[_next];

        public void Skip() => _next++;

        public void Take(IndexPageReply page)
        {
            (_rows, _next, IsDone) = (page.Rows, 0, page.After is null);
            if (page.After is not null) Range = Range with { After = page.After };
        }
    }
}
