using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node's part in the membership: the history, how far everybody has come with it, and which rings follow for this node.</summary>
/// <remarks>
/// Nothing here is decided by one node for others. Each looks at the history and at what all participants have said, and takes
/// its next step when theirs allow it: hold the history, hold what it gains, read by the coming ring, write by it alone
/// (<see cref="RingState"/>). A participant that is away holds the way up, never the requests.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.8.1, 4.8.2 and 4.9.
/// Differs: the paper does not say when a node may rely on another one's view; here a ring is read by only when all nodes
/// write under it.
/// </remarks>
public sealed partial class Membership
{
    /// <summary>The name of the cell that it is kept in.</summary>
    public const string Cell = "membership";

    /// <summary>The name of the cell that says of which stay in the cluster a store is; it lies beside the rows.</summary>
    public const string StayCell = "stay";

    private const ulong OfMembership = 1UL << 62;
    private const int MostAsked = 3;
    private static readonly TimeSpan AskLimit = TimeSpan.FromSeconds(30);
    private readonly NodeId _self;
    private readonly INodeStore _store;
    private readonly NodeSettings _settings;
    private readonly Prng _random;
    private readonly StoreStay _stay;
    private readonly Dictionary<WriteId, Standing> _writing = [];
    private ImmutableSortedDictionary<NodeId, Standing> _standings = ImmutableSortedDictionary<NodeId, Standing>.Empty;
    private Standing _mine;
    private Standing _durable;
    private ulong _requestsEnded;
    private bool _hasHeard;
    private bool _hasAskedInVain;
    private Instant _asksUntil = Instant.Never;
    private RingOwners? _snapshot;
    private ulong _nextWrite = OfMembership;
    private GainsHeld? _held;
    private WriteId _stayWrite;
    private bool _hasLostWrite, _hasLostStay;
    private bool _startsOver;

    /// <summary>A membership over what the node remembers.</summary>
    /// <param name="self">The node; it need not be a member.</param>
    /// <param name="founding">The cluster.</param>
    /// <param name="kept">The bytes of its cell; null when there are none.</param>
    /// <param name="store">The node's store.</param>
    /// <param name="settings">How often to gossip.</param>
    /// <param name="entropy">Random.</param>
    public Membership(
        NodeId self, Founding founding, ReadOnlyMemory<byte>? kept, INodeStore store, NodeSettings settings, ulong entropy)
    {
        _self = self;
        _store = store;
        _stay = new StoreStay(self, store);
        _isUnfilled = IsUnfilled(store);
        _settings = settings;
        _random = new Prng(entropy);
        History = MembershipHistory.Of(founding);
        _mine = new Standing(self, 0, 0, 0, 0, 0, 0, default);
        _hasHeard = kept is { } bytes && Recall(bytes);
        RecallLevel();
        _durable = _mine;
        // What an earlier run has begun ended with it.
        _requestsEnded = _mine.Stamp;
        _standings = _standings.SetItem(self, _mine);
        State = ComputeState();
    }

    /// <summary>Everything ever committed, as merged so far.</summary>
    public MembershipHistory History { get; private set; }

    /// <summary>Which rings this node works by.</summary>
    public RingState State { get; private set; }

    /// <summary>Answers which n_vals this node knows to be in use: replicas move for each of them. The standard one when nobody sets it.</summary>
    public Func<NValSet> NVals { get; init; } = static () => NValSet.Of(BucketProperties.Standard.NVal);

    /// <summary>Changes that were asked for here and not committed yet.</summary>
    public StagedChanges Staged { get; } = new();

    /// <summary>Answers how much this node's store has of each partition; null, as when nobody sets it, when it does not count.</summary>
    public Func<ImmutableSortedDictionary<PartitionId, PartitionSize>?> StoreSizes { get; init; } = static () => null;

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline { get; private set; }

    /// <summary>
    /// Every other node that is listened to and that there is something to say to: members of the present ring and of all that are
    /// coming, but for those that are removed as dead; and who has left and still hands over.
    /// </summary>
    public IEnumerable<NodeId> Peers => Parts.Where(node => node != _self);

    /// <summary>Nodes that are listened to no more, and are told so when they ask.</summary>
    public IEnumerable<NodeId> Departed => MembersOf(History.Fold().Versions).Where(node => node != _self).Except(Parts);

    /// <summary>How far each node has come, as far as this one knows.</summary>
    public IEnumerable<Standing> Standings => _standings.Values;

    /// <summary>
    /// Whether a node that was a member may be stopped for good: it is in no ring that is, or is coming, and has handed over what it held.
    /// </summary>
    public bool HasDeparted(NodeId node)
    {
        var versions = History.Fold().Versions;
        return versions[..State.Settled.Number].Any(version => version.HasMember(node))
            && versions[State.Settled.Number..].All(version => !version.HasMember(node)) && !State.Leaving.Contains(node);
    }

    /// <summary>Whether a write has one of this machine's numbers, which no other's are like.</summary>
    internal static bool IsWriteOf(WriteId id) => (id.Value & OfMembership) != 0;

    /// <summary>Begins: goes on where an earlier run left off.</summary>
    public void Start(Effects effects)
    {
        if (_isUnfilled) NoteFilling(effects);
        AskAround(effects);
        AskForLevels(effects);
        GoOn(effects);
        CheckLevels(effects);
    }

    /// <summary>Stages a change; the sentence is "" when it is staged.</summary>
    /// <param name="change">The change.</param>
    /// <param name="view">The cluster as this node sees it; null when it does not yet.</param>
    /// <param name="force">Whether a node that is removed or replaced counts as dead though it is reachable.</param>
    public string Stage(MembershipChange change, ClusterView? view, bool force)
    {
        var reachable = false;
        if (change is MembershipChange.Remove { Node: var node })
        {
            if (History.Fold().Leavers.Contains(node) && !TakesPart(node)) return $"{node} has left already.";
            reachable = view?.IsReachable(node) == true;
        }

        if (change is MembershipChange.Replace replace)
        {
            reachable = view?.IsReachable(replace.Old) == true;
            change = replace with { HandsOver = !force && CanHandOver(replace.Old, view) };
        }

        if (change is MembershipChange.Link or MembershipChange.Unlink && State.FormatLevel < ClusterLink.Level)
            return $"Clusters can be linked when every member runs a version that knows of it{State.UnsaidSuffix}";
        return Staged.TryStage(change, History, reachable, force, out var error) ? "" : error;
    }

    /// <summary>What is staged, as it would be committed now.</summary>
    /// <param name="view">The cluster as this node sees it; null when it does not yet.</param>
    public ImmutableArray<MembershipChange> StagedBy(ClusterView? view) => Staged.By(node => CanHandOver(node, view));

    /// <summary>What committing the staged changes would do.</summary>
    /// <param name="view">The cluster as this node sees it; null when it does not yet.</param>
    public MembershipPlan Plan(ClusterView? view) => MembershipPlan.OfChanges(
        History, StagedBy(view), SizeEstimate.Of(StoreSizes(), State.Ring, _self, History.Founding.TargetNVal),
        node => view?.IsReachable(node) == true);

    private bool CanHandOver(NodeId replaced, ClusterView? view) =>
        State.FormatLevel >= MembershipChange.Replace.HandoverLevel && view?.IsReachable(replaced) == true;

    /// <summary>Commits what a plan shows; the sentence is "" when it is on its way.</summary>
    public string Commit(MembershipPlan plan, Effects effects)
    {
        // Nobody would hear of it.
        if (State.Absence.Length > 0) return State.Absence;
        if (!History.Fold().Current.HasMember(_self)) return $"{_self} is leaving the cluster.";
        // Who lost its memory may know the first members alone, all of whom may have gone: a ring of its own would part it from the rest.
        if (!_hasHeard && Peers.Any()) return RingState.AskingSentence(_self);
        if (!plan.TryCommit(History, History.Lamport + 1, _self, out var commit, out var error)) return error;
        History = History.Add(commit);
        Staged.Clear();
        GoOn(effects);
        Persist(effects);
        return "";
    }

    /// <summary>Takes gossip of a peer, or word from this node's own anti-entropy; true when the rings have changed.</summary>
    public bool OnMessage(NodeId from, Message message, Effects effects)
    {
        switch (message)
        {
            case MembershipDigest digest when FormatLevel.TryRead(digest, out var levels):
                return OnLevel(from, levels, effects);
            case MembershipDigest digest when digest.ClusterId == History.Founding.ClusterId:
                // It may lack anything, a disk that it has lost included. Who is no member any more learns it here.
                var heard = !_hasHeard && digest.Digest == Digest && ListensTo(from);
                _hasHeard |= heard;
                if (digest.Digest != Digest) effects.Send(from, Statement(wantsReply: true, withRing: true));
                return heard && GoOn(effects);
            case MembershipState when IsOutdated(from):
                effects.Send(from, Levels(wantsReply: true));
                return false;
            case MembershipState state when state.History.Founding.Equals(History.Founding):
                var isFirst = !_hasHeard && ListensTo(from);
                _hasHeard |= isFirst;
                // Only an answer to a digest asks for one: the member hears what this node asks.
                if (state.WantsReply) isFirst |= OnWordWithoutLevel(from);
                var changed = (ListensTo(from) || IsUnheard(state.History)) && Merge(state, effects);
                if (isFirst) changed |= GoOn(effects);
                if (state.WantsReply)
                    effects.Send(from, Statement(wantsReply: false, withRing: state.History.Fold().Find(State.Settled.Digest) is null));
                return changed;
            case GainsHeld held when from == _self:
                _held = held;
                // A node that joins has compared all that it will own.
                return (!State.Settled.HasMember(_self) && OnFilled(effects)) | GoOn(effects);
            case StoreFilled when from == _self:
                return OnFilled(effects);
            case RequestsEnded ended when from == _self:
                _requestsEnded = Math.Max(_requestsEnded, ended.Stamp);
                return Speak(effects);
            default:
                return false;
        }
    }

    /// <summary>A write is durable, or failed: what it says may be said only now. One that failed is tried again when it is time for gossip.</summary>
    public bool OnWritten(WriteId id, WriteResult result, Effects effects)
    {
        // At once it would fail again, for as long as the disk is full, and fail what others write beside it.
        _hasLostStay |= id == _stayWrite && !result.Ok;
        _hasLostFilling |= id == _fillingWrite && !result.Ok;
        if (OnLevelWritten(id, result))
        {
            // Requests may have waited for it.
            GoOn(effects);
            return true;
        }

        if (!_writing.Remove(id, out var written)) return false;
        if (!result.Ok)
        {
            _hasLostWrite = true;
            return false;
        }

        if (written.Stamp > _durable.Stamp) _durable = written;
        return Speak(effects);
    }

    // Says how far this node has come, once nothing is under way that has come less far.
    private bool Speak(Effects effects)
    {
        if (_durable.Stamp > _requestsEnded || _standings[_self].Stamp >= _durable.Stamp) return false;
        _standings = _standings.SetItem(_self, _durable);
        // A node that joins is believed only when it has said what it knows.
        if (_settings.FormatLevel > 0 && !State.Settled.HasMember(_self))
            foreach (var peer in Peers) effects.Send(peer, Levels(wantsReply: false));
        foreach (var peer in Peers)
            effects.Send(peer, Statement(wantsReply: false, _standings.GetValueOrDefault(peer)?.Settled != _durable.Settled));
        return GoOn(effects);
    }

    /// <summary>Tells the time: now and then a random peer is told the digest. True when the rings have changed.</summary>
    public bool OnTime(Instant now, Effects effects)
    {
        if (now < Deadline) return false;
        Deadline = now + _settings.GossipEvery;
        if (_asksUntil == Instant.Never) _asksUntil = now + AskLimit;
        // Nobody is there, as when the first node of a new cluster is started alone.
        _hasAskedInVain |= now >= _asksUntil;
        if (_hasLostFilling && (_isUnfilled || _knowsLevel)) NoteFilling(effects);
        if (_hasLostStay) Note(StoreStay.Change(_stay.Begun), effects);
        if (_hasLostWrite) Persist(effects);
        AskAround(effects);
        AskForLevels(effects);
        List<NodeId> peers = [.. Peers];
        // A node that has gone for good asks until it knows how the change has ended that it went with.
        if (peers.Count > 0 && !(State is { HasDeparted: true, Next: null }))
            // One that differs is answered by everybody.
            effects.Send(peers[_random.Below(peers.Count)], new MembershipDigest(History.Founding.ClusterId, _knowsLevel ? Digest : ~Digest));
        return CheckLevels(effects) | GoOn(effects);
    }

    // A member whose disk was lost works by the founding's ring until it hears of a later one; so it does not wait for gossip.
    private void AskAround(Effects effects)
    {
        if (_hasHeard || _hasAskedInVain) return;
        List<NodeId> peers = [.. Peers];
        for (var i = 0; i < MostAsked && peers.Count > 0; i++)
        {
            var at = _random.Below(peers.Count);
            effects.Send(peers[at], Statement(wantsReply: true, withRing: false));
            peers.RemoveAt(at);
        }
    }

    private ulong Digest
    {
        get
        {
            var digest = History.Digest;
            foreach (var standing in _standings.Values)
                digest = (digest * 31) ^ StableHash.Of(standing.Node.Name) ^ (standing.Stamp * 0x9E3779B97F4A7C15);
            return digest;
        }
    }

    // The ring it has settled on; null for the founding's, which everybody places himself.
    private RingOwners? Snapshot =>
        State.Settled.Number == 0 ? null
        : _snapshot?.Digest == State.Settled.Digest ? _snapshot
        : _snapshot = RingOwners.Of(State.Settled);

    private MembershipState Statement(bool wantsReply, bool withRing) =>
        new(History, [.. _standings.Values], wantsReply, withRing ? Snapshot : null);

    private bool Merge(MembershipState state, Effects effects)
    {
        var (history, known) = (History, _standings);
        foreach (var standing in state.Standings)
            if (standing.Node != _self && !(_standings.GetValueOrDefault(standing.Node)?.Stamp >= standing.Stamp))
                _standings = _standings.SetItem(standing.Node, standing);
        // A node whose memory of it is lost, with its disk, is bound by what it has said all the same: others rely on it.
        foreach (var standing in state.Standings)
            if (standing.Node == _self && standing.Stamp > _mine.Stamp)
            {
                _mine = _durable = standing;
                _standings = _standings.SetItem(_self, standing);
            }

        History = WithoutOrphans(Together(state.History));
        state.Settled?.AdoptInto(History);
        if (ReferenceEquals(history, History) && ReferenceEquals(known, _standings)) return false;
        var changed = GoOn(effects);
        Persist(effects);
        return changed;
    }

    // What a node remembers of the membership.

    private void Note(StoreChange stay, Effects effects)
    {
        _hasLostStay = false;
        effects.Write(_stayWrite = new WriteId(++_nextWrite), [stay]);
    }

    private void Persist(Effects effects)
    {
        _hasLostWrite = false;
        var id = new WriteId(++_nextWrite);
        _writing.Add(id, _mine);
        effects.Write(id, [new StoreChange.PutCell(Cell, Bytes())]);
    }

    private byte[] Bytes()
    {
        var writer = new WireWriter();
        History.Write(writer);
        _mine.Write(writer);
        List<Standing> others = [.. _standings.Values.Where(standing => standing.Node != _self)];
        writer.Count(others.Count);
        foreach (var standing in others) standing.Write(writer);
        Snapshot?.Write(writer);
        return writer.ToArray();
    }

    private bool Recall(ReadOnlyMemory<byte> kept)
    {
        var reader = new WireReader(kept.Span);
        var history = MembershipHistory.Read(ref reader);
        var mine = Standing.Read(ref reader);
        var standings = _standings.ToBuilder();
        var count = reader.Count(PartitionId.MaxCount);
        for (var i = 0; i < count && !reader.Failed; i++)
        {
            var standing = Standing.Read(ref reader);
            standings[standing.Node] = standing;
        }

        // Without it nothing is lost but time, so a damaged one fails nothing else.
        var rest = reader;
        var settled = rest is { Failed: false, Remaining: > 0 } ? RingOwners.Read(ref rest) : null;

        // What cannot be read, or is another cluster's, comes back from the first peer that gossips.
        if (reader.Failed || history is null || !history.Founding.Equals(History.Founding) || mine.Node != _self) return false;
        History = history;
        settled?.AdoptInto(history);
        _mine = mine;
        _standings = standings.ToImmutable();
        // What was written before anybody was heard is no memory of the others.
        return count > 0 || !history.Commits.IsEmpty;
    }

    // Whether the store has been compared with the other owners since it began empty (RingState.IsUnfilled).
    //
    //   a new store     unfilled, written before anything else      an exchange with each other owner, or all gains held  ->  filled
    //
    // A store without this entry counts as unfilled even if it has rows: an earlier release may have started it empty,
    // or it is a restored backup. It is compared once, and the result is recorded.

    /// <summary>The name of the cell that says it.</summary>
    internal const string UnfilledCell = "unfilled";

    private static readonly byte[] Unfilled = [1];
    private bool _isUnfilled, _hasLostFilling;
    private WriteId _fillingWrite;

    /// <summary>Returns true unless the store records that it has been compared with the other owners.</summary>
    internal static bool IsUnfilled(INodeStore store) => store.Cell(UnfilledCell) is not { Length: 0 };

    /// <summary>What the store of a new cluster's node may begin with where nobody can have anything yet: it lacks nothing.</summary>
    public static StoreChange.PutCell Filled => Filling(isUnfilled: false);

    private static StoreChange.PutCell Filling(bool isUnfilled) =>
        new(UnfilledCell, isUnfilled ? Unfilled : ReadOnlyMemory<byte>.Empty);

    private void NoteFilling(Effects effects)
    {
        _hasLostFilling = false;
        effects.Write(_fillingWrite = new WriteId(++_nextWrite), [Filling(_isUnfilled)]);
    }

    // True when that changes what this node works by.
    private bool OnFilled(Effects effects)
    {
        if (!_isUnfilled) return false;
        _isUnfilled = false;
        State = State with { IsUnfilled = false };
        // A store that is filled is taken for one whose node knows the level (RecallLevel), so that is said later.
        if (_knowsLevel) NoteFilling(effects);
        else _hasLostFilling = true;
        return true;
    }
}
