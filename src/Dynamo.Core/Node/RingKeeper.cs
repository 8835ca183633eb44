using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>
/// What a node knows of its cluster: the members, who of them can be reached, their clocks, and the buckets' properties. Everybody's view is made here.
/// </summary>
/// <remarks>
/// <code>
///   cells of the store ----------> Membership, Gossip -----.
///   words of other nodes --------> FailureDetector,        +--> ClusterView
///   Akka.Cluster's verdicts -----> ClockWatch -------------'
/// </code>
/// Its mailbox is never behind reads of rows: a word that waited there would count as silence.
/// </remarks>
internal sealed class RingKeeper : INodeMachine
{
    // In the numbers of answers, so that none is a coordinator's.
    private const ulong OfSettings = 1UL << 62;
    private readonly NodeId _self;
    private readonly FailureDetector _detector;
    private readonly ClockWatch _clocks;
    private readonly Gossip _gossip;

    // Who sets properties: those that wait for their turn, and by the write that they wait for.
    private readonly List<(RequestId Request, string Bucket, BucketProperties? Properties)> _asked = [];
    private readonly Dictionary<RequestId, List<RequestId>> _setting = [];
    private ulong _nextSetting;

    // What the last view was made of.
    private MembershipHistory? _history;
    private RingState? _rings;
    private int _revision = -1;
    private Abroad? _abroad;

    /// <summary>One over what the node's store remembers.</summary>
    /// <exception cref="StoreFailedException">It cannot be read.</exception>
    public RingKeeper(NodeId self, Founding founding, INodeStore store, NodeSettings settings, Func<ulong> entropy)
    {
        _self = self;
        _detector = new FailureDetector(self, founding.Members.Select(static m => m.Node), settings) { WayTo = node => _clocks!.WayTo(node) };
        _clocks = new ClockWatch(self, settings) { Rings = () => Membership!.State };
        _gossip = new Gossip(self, founding, Gossip.Recall(store), settings, entropy()) { Rings = () => Membership!.State };
        Membership = new Membership(self, founding, store.Cell(Core.Membership.Cell), store, settings, entropy())
        {
            NVals = () => _gossip.Buckets.NVals,
            StoreSizes = store.Sizes,
        };
        SeeMembers();
    }

    /// <summary>The membership.</summary>
    public Membership Membership { get; }

    /// <summary>The cluster as last made known; null before <see cref="Start"/>.</summary>
    public ClusterView? View { get; private set; }

    /// <summary>Whoever takes part, besides this node.</summary>
    public ImmutableArray<NodeId> Peers { get; private set; }

    /// <summary>Why the members do not take this node for one of them; "" when they do.</summary>
    public string Refusal { get; private set; } = "";

    /// <inheritdoc/>
    public Instant Deadline => Instant.Min(
        _asked.Count == 0 ? Instant.Never : _gossip.TellsFrom,
        Instant.Min(Instant.Min(Membership.Deadline, _clocks.Deadline), Instant.Min(_detector.Deadline, _gossip.Deadline)));

    // What the membership says of this node, else what the members do, else their clocks.
    private RingState Rings =>
        Membership.State.OrAbsent(Refusal).OrAbsent(_clocks.Verdict.Absence).OrAwaitingProperties(_gossip.HasSettings);

    /// <inheritdoc/>
    public void Start(Instant now, Effects effects)
    {
        Membership.Start(effects);
        OnTime(now, effects);
    }

    /// <inheritdoc cref="FailureDetector.HasHeard"/>
    public bool HasHeard(NodeId node) => _detector.HasHeard(node);

    /// <summary>A node spoke.</summary>
    public void OnHeard(NodeId node, Effects effects)
    {
        _detector.OnHeard(node, effects);
        Publish(effects);
    }

    /// <summary>Records Akka.Cluster's verdict on a node.</summary>
    public void OnVerdict(NodeId node, PeerVerdict verdict, Effects effects)
    {
        _detector.OnVerdict(node, verdict, effects);
        Publish(effects);
    }

    /// <summary>The members do not take this node for one of them, or do again when <paramref name="refusal"/> is "".</summary>
    public void OnRefusal(string refusal, Effects effects)
    {
        if (refusal == Refusal) return;
        (Refusal, _revision) = (refusal, -1);
        Publish(effects);
    }

    /// <inheritdoc/>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message.RoomOf(out _))
        {
            case MessageRoom.Membership when message is AbroadSeen seen:
                (_abroad, _revision) = (seen.Abroad, -1);
                break;
            case MessageRoom.Membership:
                Membership.OnMessage(from, message, effects);
                break;
            case MessageRoom.Clocks:
                _clocks.OnMessage(from, message, now, effects);
                break;
            default:
                _gossip.OnMessage(from, message, effects);
                break;
        }

        Publish(effects);
    }

    /// <inheritdoc/>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        // It has made it.
    }

    /// <inheritdoc/>
    public void OnTime(Instant now, Effects effects)
    {
        _detector.OnTime(now, effects);
        _clocks.OnTime(now, effects);
        _gossip.OnTime(now, effects);
        Membership.OnTime(now, effects);
        if (_asked.Count > 0 && now >= _gossip.TellsFrom) Set(now, effects);
        Publish(effects);
    }

    /// <inheritdoc/>
    public void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        if (Membership.IsWriteOf(id)) Membership.OnWritten(id, result, effects);
        foreach (var (request, error) in _gossip.OnWritten(id, result))
            if (_setting.Remove(request, out var waiting))
                foreach (var asked in waiting) Answer(asked, error, effects);
        Publish(effects);
    }

    /// <summary>Sets a bucket's properties (null resets them) when it is time to tell of changes; the number returned is answered once that is durable here.</summary>
    public RequestId Set(string bucket, BucketProperties? properties)
    {
        var request = new RequestId(OfSettings | ++_nextSetting);
        _asked.Add((request, bucket, properties));
        return request;
    }

    /// <summary>Stages a change of the membership; the sentence is "" when it is staged.</summary>
    /// <param name="change">The change.</param>
    /// <param name="force">Whether a node that is removed or replaced counts as dead though it is reachable.</param>
    public string Stage(MembershipChange change, bool force) => Membership.Stage(change, View, force);

    /// <summary>What committing the staged changes would do.</summary>
    public MembershipPlan Plan() => Membership.Plan(View);

    /// <summary>Commits what a plan shows; the sentence is "" when it is on its way.</summary>
    public string Commit(MembershipPlan plan, Effects effects)
    {
        if (View?.Rings is { Absence: { Length: > 0 } absence }) return absence;
        var error = Membership.Commit(plan, effects);
        Publish(effects);
        return error;
    }

    private void Set(Instant now, Effects effects)
    {
        var (rings, waiting) = (Rings, new List<RequestId>());
        foreach (var (request, bucket, properties) in _asked)
        {
            if (_gossip.TryChange(bucket, properties, rings) is { Length: > 0 } why) Answer(request, why, effects);
            else waiting.Add(request);
        }

        _asked.Clear();
        if (waiting.Count > 0) _setting.Add(_gossip.TellChanges(now, effects), waiting);
    }

    private static void Answer(RequestId request, string error, Effects effects) =>
        effects.Reply(request, error.Length == 0 ? new Stored(ReadOnlyMemory<byte>.Empty, []) : new NotReady(error));

    // Whom to watch and to talk to follows from the rings.
    private void SeeMembers()
    {
        if (ReferenceEquals(_history, Membership.History) && _rings == Membership.State) return;
        (_history, _rings, _revision) = (Membership.History, Membership.State, -1);
        ImmutableArray<NodeId> peers = [.. Membership.Peers];
        if (!Peers.IsDefault && peers.SequenceEqual(Peers)) return;
        Peers = peers;
        _detector.OnMembers(peers);
        _gossip.OnMembers(peers);
        _clocks.OnMembers(peers);
    }

    // Last in each step: nothing after it may fail, or nobody would hear of the view.
    private void Publish(Effects effects)
    {
        SeeMembers();
        if (_revision == _detector.Revision && View is { } view && ReferenceEquals(view.Buckets, _gossip.Buckets)
            && view.Clock == _clocks.Verdict && view.Ways == _clocks.Ways) return;
        _revision = _detector.Revision;
        var rings = Rings;
        View = new ClusterView(_self, rings.Ring, _detector.IsReachable, _gossip.Buckets, rings)
        {
            HearsNobody = _detector.HearsNobody,
            IsCutOff = _detector.IsCutOff,
            Clock = _clocks.Verdict,
            Ways = _clocks.Ways,
            Abroad = rings.Link is { } link && _abroad?.Link.Id == link.Id ? _abroad : null,
            Peers = Peers,
            Departed = [.. Membership.Departed],
        };
        effects.Publish(View);
    }
}
