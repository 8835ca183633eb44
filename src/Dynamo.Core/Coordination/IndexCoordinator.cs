using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Finds one page of keys by an index field: asks owners of each partition for rows of their index, and merges them.</summary>
/// <remarks>
/// <code>
///   survey: whom do you keep hints for?  ->  plan  ->  a page of its index from each owner asked, merged in order
///      '--- an owner lacks something: again -'            owners agree on a row        it counts
///                                                         they differ, or siblings     what they know of the key, merged, decides
/// </code>
/// It finds every key of which a get would show a value with that term, and no other, or ends with a failure. Rows agree when they come from the same
/// versions: then the merge of the owners' records is what each of them has. An owner that is silent, or whose store fails, is replaced by another, and
/// when the ring changes the page begins anew. A set or a map has no one record: its name counts when any owner asked
/// has something in it, as in a list of keys.
/// </remarks>
internal sealed class IndexCoordinator
{
    // A page of long terms ends early.
    private const int MostBytes = 256 << 10;

    // How many keys one question about them names.
    private const int MostKeysAsked = 256;

    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(500);

    private readonly RequestId _id;
    private readonly FindRequest _request;
    private readonly IndexRange _range;
    private readonly TimeSpan _silence;
    private readonly Instant _deadline;
    private readonly SortedDictionary<NodeId, Question> _asked = [];
    private readonly List<Source> _sources = [];
    private readonly List<Candidate> _found = [];
    private readonly SortedDictionary<NodeId, List<KeyIn>> _doubted = [];
    private ClusterView _view;
    private ListPlan _plan;
    private ImmutableArray<ImmutableArray<NodeId>> _owners = [];
    private Instant _surveyAgain = Instant.Never;
    private Outcome? _lacks;
    private ulong _questions;
    private int _bytes;
    private bool _isPlanned, _isThrough;

    /// <summary>A search that has not asked anybody yet.</summary>
    /// <param name="id">This coordinator's number for it.</param>
    /// <param name="request">What is asked.</param>
    /// <param name="view">The cluster.</param>
    /// <param name="replicaTimeout">How long a replica may usually stay silent.</param>
    /// <param name="deadline">When it must have ended.</param>
    public IndexCoordinator(RequestId id, FindRequest request, ClusterView view, TimeSpan replicaTimeout, Instant deadline)
    {
        (_id, _request, _view, _deadline) = (id, request, view, deadline);
        _range = request.Range.Field == IndexField.Bucket
            ? request.Range with { Field = IndexField.Keys, From = default, To = Highest } : request.Range;
        _plan = new ListPlan(view, request.Range.Bucket);
        _silence = replicaTimeout * 4;
    }

    /// <summary>The page, or why there is none; null while it is under way.</summary>
    public Outcome? Outcome { get; private set; }

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline
    {
        get
        {
            if (Outcome is not null) return Instant.Never;
            var due = Instant.Min(_deadline, _surveyAgain);
            foreach (var question in _asked.Values) due = Instant.Min(due, question.Until);
            return due;
        }
    }

    // No name is above it.
    private static ReadOnlyMemory<byte> Highest { get; } = Enumerable.Repeat(byte.MaxValue, Key.MaxNameBytes).ToArray();

    /// <summary>Asks all nodes whom they keep hints for.</summary>
    public void Start(Instant now, Effects effects)
    {
        _surveyAgain = Instant.Never;
        _isPlanned = false;
        _asked.Clear();
        _plan.Lacking.Clear();
        _plan.Unfilled.Clear();
        _plan.IsSurveyed = true;
        foreach (var node in _view.Everybody)
        {
            if (!_plan.Answers(node)) _plan.IsSurveyed = false;
            else Ask(node, HintSurvey.Ask(NextId()), now, effects);
        }
    }

    /// <summary>Takes a node's answer; one to a question that is not open any more does nothing.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        if (Outcome is not null || !_asked.TryGetValue(from, out var question) || IdOf(question.Message) != IdOf(message)) return;
        _asked.Remove(from);
        switch (message)
        {
            case ListPageReply { Failed: false } reply:
                if (reply.IsUnfilled) _plan.Unfilled.Add(from);
                _plan.IsSurveyed &= HintSurvey.TryRead(reply, _plan.Lacking);
                break;
            case IndexPageReply { KeysLeft: > 0 } reply:
                Outcome = new NotReady($"{from} still looks for the index fields of what an earlier version has stored: about {reply.KeysLeft} keys are left.");
                return;
            case IndexPageReply { Failed: true, After: not null }:
                // It would take every owner as long.
                Outcome = new BadRequest("The regular expression takes too long for these terms: count less, or ask for fewer terms.");
                return;
            case IndexPageReply { Failed: false, IsUnfilled: true } when _plan.Unfilled.Add(from):
                // It has lost its disk since it was asked.
                _isPlanned = false;
                _asked.Clear();
                break;
            case IndexPageReply { Failed: false } reply:
                _sources.Find(source => source.Node == from)!.Take(reply);
                break;
            case OutlineGetReply { Failed: false } reply:
                TakeOutlines(from, (OutlineGet)question.Message, reply);
                break;
            default:
                Replace(from);
                break;
        }

        GoOn(now, effects);
    }

    /// <summary>The cluster has changed: an owner that has given a partition up may have dropped what was to be found.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        var isSame = view.Ring.Nodes.SequenceEqual(_view.Ring.Nodes) && view.Ring.OwnerIndexes.SequenceEqual(_view.Ring.OwnerIndexes);
        if (Outcome is not null || isSame) return;
        _view = view;
        _plan = new ListPlan(view, _request.Range.Bucket);
        Start(now, effects);
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (Outcome is not null) return;
        if (now >= _deadline)
        {
            Outcome = _lacks ?? new TimedOut(QuorumKind.R, _asked.Count + 1, 0);
            return;
        }

        if (now >= _surveyAgain) Start(now, effects);
        foreach (var (node, _) in _asked.Where(asked => asked.Value.Until <= now).ToList())
            if (_asked.Remove(node)) Replace(node);
        GoOn(now, effects);
    }

    private static RequestId IdOf(Message message) => message switch
    {
        ListPage page => page.Id,
        ListPageReply reply => reply.Id,
        IndexPage page => page.Id,
        IndexPageReply reply => reply.Id,
        OutlineGet get => get.Id,
        OutlineGetReply reply => reply.Id,
        _ => default,
    };

    private RequestId NextId() => ListCoordinator.QuestionOf(_id, ++_questions);

    private void Ask(NodeId node, Message message, Instant now, Effects effects)
    {
        _asked.Add(node, new Question(message, now + _silence));
        effects.Send(node, message);
    }

    // Others are asked in its place, and nobody knows any more what it keeps for them.
    private void Replace(NodeId node)
    {
        _plan.Silent.Add(node);
        _plan.IsSurveyed = false;
        if (!_isPlanned) return;
        _isPlanned = false;
        _asked.Clear();
    }

    private void GoOn(Instant now, Effects effects)
    {
        if (Outcome is not null || _asked.Count > 0 || _surveyAgain != Instant.Never || (!_isPlanned && !Plan(now))) return;
        while (Outcome is null)
        {
            if (!_isThrough && _found.Count < _request.Limit && _bytes < MostBytes)
            {
                Merge(now);
                if (AskForRows(now, effects)) return;
                continue;
            }

            if (AskForOutlines(now, effects)) return;
            _found.RemoveAll(one => one.IsOpen && !IsShown(one, now));
            _bytes = 0;
            for (var i = 0; i < _found.Count; i++)
            {
                _found[i] = _found[i] with { IsOpen = false };
                _bytes += _found[i].Bytes;
            }

            if (!_isThrough && _found.Count < _request.Limit && _bytes < MostBytes) continue;
            foreach (var (node, keys) in _doubted) effects.Send(node, new IndexDoubt([.. keys]));
            Outcome = new Matches([.. _found.Select(static one => one.Place)], Last: _isThrough);
        }
    }

    // False when nobody could tell a complete page.
    private bool Plan(Instant now)
    {
        _isPlanned = _plan.OwnersOfAll(out _lacks) is { } owners && (_owners = owners).Length > 0;
        // Hints are on their way while their owner can be reached: seldom for long.
        if (_lacks is NotReady) _surveyAgain = now + AskAgainAfter;
        else Outcome = _lacks;
        (_isThrough, _bytes) = (false, 0);
        _found.Clear();
        _doubted.Clear();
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

    // A row may be taken only when no owner can come with one before it.
    private void Merge(Instant now)
    {
        while (_found.Count < _request.Limit && _bytes < MostBytes && _sources.TrueForAll(static source => !source.IsEmpty || source.IsDone))
        {
            IndexRow? lowest = null;
            foreach (var source in _sources)
                if (!source.IsEmpty && (lowest is null || source.Head.Place.CompareTo(lowest.Value.Place) < 0)) lowest = source.Head;
            if (lowest is not { } first)
            {
                _isThrough = true;
                return;
            }

            var claims = new List<NodeId>();
            var (isAgreed, isListed) = (first.Versions != 0, false);
            foreach (var source in _sources)
            {
                if (source.IsEmpty || !source.Head.Place.Equals(first.Place)) continue;
                isAgreed &= source.Head.Versions == first.Versions;
                isListed |= source.Head.Versions == IndexRow.IsListed;
                claims.Add(source.Node);
                source.Skip();
            }

            var owners = _owners[first.Partition.Index];
            isAgreed &= claims.Count == owners.Length;
            if (isAgreed && !isListed && first.Ends <= now.Microseconds) continue;
            if (!Key.TryIn(_range.Bucket, first.Place.Name.Span, out var key)) continue;
            _found.Add(new Candidate(first.Place, new KeyIn(first.Partition, key), claims, IsOpen: !isAgreed && !isListed));
            _bytes += _found[^1].Bytes;
        }
    }

    private bool AskForRows(Instant now, Effects effects)
    {
        if (_isThrough || _found.Count >= _request.Limit || _bytes >= MostBytes) return false;
        var left = _request.Limit - _found.Count;
        foreach (var source in _sources.Where(static source => source.IsEmpty && !source.IsDone))
        {
            // Its share of what is wanted, and a little more: what is not needed is sent for nothing.
            var share = (int)Math.Min(left, (left * 5L * source.Partitions.Length / _owners.Length / 4) + 16);
            Ask(source.Node, new IndexPage(NextId(), source.Partitions, source.Range, _request.Pattern, share), now, effects);
        }

        return _asked.Count > 0;
    }

    // Asks the owners of keys on which rows do not agree what they know of them; false when all is known.
    private bool AskForOutlines(Instant now, Effects effects)
    {
        var open = new SortedDictionary<NodeId, List<KeyIn>>();
        foreach (var one in _found)
        {
            if (!one.IsOpen) continue;
            foreach (var owner in _owners[one.Key.Partition.Index])
            {
                if (one.Known.ContainsKey(owner)) continue;
                if (!open.TryGetValue(owner, out var keys)) open.Add(owner, keys = []);
                // A key may be found by many of its terms.
                if (keys.Count < MostKeysAsked && !keys.Contains(one.Key)) keys.Add(one.Key);
            }
        }

        foreach (var (owner, keys) in open) Ask(owner, new OutlineGet(NextId(), [.. keys]), now, effects);
        return open.Count > 0;
    }

    private void TakeOutlines(NodeId from, OutlineGet asked, OutlineGetReply reply)
    {
        for (var i = 0; i < Math.Min(reply.Outlines.Length, asked.Keys.Length); i++)
            foreach (var one in _found)
                if (one.IsOpen && one.Key.Key.Equals(asked.Keys[i].Key)) one.Known[from] = reply.Outlines[i];
    }

    // Whether a get would show a value with the term.
    private bool IsShown(Candidate one, Instant now)
    {
        var merged = Record.Empty;
        foreach (var (owner, record) in one.Known)
        {
            merged = merged.Merge(record);
            if (IndexField.IsOfAll(_range.Field) || Has(record.Siblings, one.Place.Term.Span) == one.Claims.Contains(owner)) continue;
            // It may have changed since; the owner will see.
            if (!_doubted.TryGetValue(owner, out var keys)) _doubted.Add(owner, keys = []);
            keys.Add(one.Key);
        }

        var shown = merged.Visible(_view.PropertiesOf(_range.Bucket).IsLastWriteWins, now);
        return IndexField.IsOfAll(_range.Field) ? shown.Length > 0 : Has(shown, one.Place.Term.Span);
    }

    private bool Has(ImmutableArray<Sibling> siblings, ReadOnlySpan<byte> term)
    {
        foreach (var sibling in siblings)
            if (sibling.Value is { } value && IndexRows.Has(value, _range.Field, term)) return true;
        return false;
    }

    private readonly record struct Question(Message Message, Instant Until);

    // A match, or what may be one as long as it is open.
    private sealed record Candidate(IndexPlace Place, KeyIn Key, List<NodeId> Claims, bool IsOpen)
    {
        public SortedDictionary<NodeId, Record> Known { get; } = [];

        public int Bytes => Place.Term.Length + Place.Name.Length;
    }

    // The rows of one node.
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
