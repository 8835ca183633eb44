using System.Collections.Immutable;
using Dynamo.Core.Consensus;
using Dynamo.Core.Failure;
using Dynamo.Core.Linking;
using Dynamo.Core.Membership;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Composition;

/// <summary>The state machine that combines membership, reachability, clocks and properties into views.</summary>
/// <remarks>
/// <code>
///   stored metadata -------------> Membership, Gossip -----.
///   messages from peers ---------> FailureDetector,        +--> ClusterView
///   Akka.Cluster's verdicts -----> ClockWatch -------------'
/// </code>
/// It never reads rows, because a message delayed in its mailbox would make the sender look unresponsive.
/// </remarks>
internal sealed class ClusterViewManager : INodeMachine
{
    // Set in the ids of property requests, to distinguish them from the coordinator's.
    private const ulong PropertyRequestBit = 1UL << 62;
    private readonly NodeId _self;
    private readonly NodeSettings _settings;
    private readonly FailureDetector _detector;
    private readonly ClockWatch _clocks;
    private readonly Gossip _gossip;
    private readonly NValWatch _nVals;
    private readonly Healer _healer;
    private readonly RollbackWatch _watch;
    private readonly LinkOrigin _linkOrigin;
    private readonly Func<NodeId, bool> _isReachable;

    // Property requests waiting for the next broadcast, and those waiting for a write, keyed by Gossip's request id.
    private readonly List<(RequestId Request, string Bucket, BucketProperties? Properties)> _pendingChanges = [];
    private readonly Dictionary<RequestId, List<RequestId>> _awaitingWrite = [];
    private readonly List<ConsistentTypeCreation> _creations = [];
    private readonly List<UpgradeFinalization> _finalizations = [];
    private readonly PropertyRequests _requests;
    private ulong _nextRequest;

    // The inputs of the last published view.
    private MembershipHistory? _history;
    private RingState? _rings;
    private int _revision = -1;
    private bool _wasRefreshing;
    private RemoteCluster? _remoteCluster;
    private (PropertyTable Gossiped, ImmutableSortedDictionary<string, ConsistentType> Types, PropertyTable All) _table;

    /// <summary>Creates the state machine from the node's stored metadata.</summary>
    /// <exception cref="StoreFailedException">The metadata cannot be read.</exception>
    public ClusterViewManager(NodeId self, BootstrapConfig bootstrap, INodeStore store, NodeSettings settings, Func<ulong> entropy)
    {
        (_self, _settings) = (self, settings);
        _detector = new FailureDetector(self, bootstrap.Members.Select(static m => m.Node), settings) { WayTo = node => _clocks!.WayTo(node) };
        _clocks = new ClockWatch(self, settings)
        {
            IsOut = node => _healer!.Out.Contains(node) && !_detector.IsReachable(node),
        };
        _gossip = new Gossip(self, bootstrap, Gossip.Recall(store), settings, entropy());
        var seed = entropy();
        Membership = new MembershipMachine(self, bootstrap, store.MetadataEntry(MembershipMachine.MetadataName), store,
            settings, seed)
        {
            NVals = () => _gossip.Buckets.NVals,
            StoreSizes = store.Sizes,
            OnRediscovered = _gossip.Refresh,
            IsOut = node => _healer!.Out.Contains(node),
        };
        _healer = new Healer(self, store, settings, hasVoterId: Membership.VoterId != 0);
        _watch = new RollbackWatch(store, settings, hasVoterId: Membership.VoterId != 0, seed);
        _linkOrigin = new LinkOrigin(store, settings);
        _isReachable = _detector.IsReachable;
        _nVals = new NValWatch(Membership, _gossip, settings);
        _gossip.BeforeWrite = _nVals.OnProperties;
        _requests = new PropertyRequests(_gossip, bootstrap.ClusterId, settings)
        {
            ReachablePeers = () => Peers.Where(_detector.IsReachable),
            Rings = () => Rings,
            Known = EffectiveProperties,
        };
        UpdatePeers();
    }

    public MembershipMachine Membership { get; }

    public ClockWatch Clocks => _clocks;

    public FitnessMonitor Fitness => _healer.Fitness;

    /// <summary>The source of the address of a node that is waiting to be joined; null if it is unknown.</summary>
    public Func<NodeId, string?> AddressOfWaiting { private get; init; } = static _ => null;

    /// <inheritdoc cref="StoreActivity"/>
    public StoreActivity Activity { get => _watch.Activity; init => _watch.Activity = value; }

    /// <inheritdoc cref="FailureDetector.Health"/>
    public LocalHealth Health => _detector.Health;

    /// <summary>The last published view, or null before <see cref="Start"/>.</summary>
    public ClusterView? View { get; private set; }

    /// <inheritdoc cref="MembershipMachine.Peers"/>
    public ImmutableArray<NodeId> Peers { get; private set; }

    /// <summary>The reason why the members reject this node, or null if they do not.</summary>
    public string? Rejection { get; private set; }

    public Instant Deadline => Instant.Min(
        Instant.Min(HasPendingChanges ? _gossip.NextBroadcastAt : Instant.Never, _requests.Deadline),
        Instant.Min(Instant.Min(Membership.Deadline, _detector.Deadline),
            Membership.State.IsBelowFloor ? Instant.Never : ServingDeadline));

    private Instant ServingDeadline => Instant.Min(
        Instant.Min(_watch.Deadline, _clocks.Deadline),
        Instant.Min(Instant.Min(_gossip.Deadline, _linkOrigin.Deadline), FinalizationDeadline));

    private Instant FinalizationDeadline =>
        _finalizations.Count == 0 ? Instant.Never : _finalizations.Min(static request => request.Deadline);

    private bool HasPendingChanges => _pendingChanges.Count > 0 || _requests.HasUndecided;

    // The reason for not serving comes from the membership, else from a rejection by the members, else from the clock.
    private RingState Rings =>
        Membership.State.WithNotServingReason(Rejection ?? "")
            .WithNotServingReason(_clocks.Verdict.NotServingReason)
            .OrAwaitingProperties(_gossip.HasSettings && !_gossip.IsRefreshing);

    public void Start(Instant now, Effects effects)
    {
        Membership.Start(effects);
        OnTime(now, effects);
    }

    /// <inheritdoc cref="FailureDetector.HasHeard"/>
    public bool HasHeard(NodeId node) => _detector.HasHeard(node);

    /// <summary>Records that a message has arrived from a peer.</summary>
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

    /// <summary>Records why the members reject this node, or null when they accept it again.</summary>
    public void OnRejection(string? reason, Effects effects)
    {
        if (reason == Rejection) return;
        (Rejection, _revision) = (reason, -1);
        Publish(effects);
    }

    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        PropertySyncReply? confirmation = null;
        switch (message.Describe().Destination)
        {
            case Destination.Membership when message is RemoteStatusChanged seen:
                (_remoteCluster, _revision) = (seen.Remote, -1);
                break;
            case Destination.Membership when message is LinkOriginNotice notice:
                _linkOrigin.OnNotice(from, notice, effects);
                break;
            case Destination.Membership when message is DurabilityReply reply:
                foreach (var creation in _creations) creation.OnReply(from, reply);
                break;
            case Destination.Membership
                when message is HealingGossip or HealingReport or FitnessNotice or FallbackSizes or VotesTallied:
                _healer.OnMessage(from, message, now, effects);
                break;
            case Destination.Membership when message is StoreMark mark:
                _watch.OnMark(from, mark, effects);
                break;
            case Destination.Membership when message is StoreMarkReply reply:
                if (_watch.OnReply(from, reply, now, effects))
                    OnRollback(new(Membership.VoterId, from, now), effects);
                break;
            case Destination.Membership when message is RollbackDetected rollback:
                OnRollback(rollback, effects);
                break;
            case Destination.Membership when message is StaleRowsRemoved removed:
                _watch.OnStaleRowsRemoved(removed, effects);
                break;
            case Destination.Membership when message is StoreFilled && _gossip.IsRefreshing:
                // The report is about the initial ring.
                break;
            case Destination.Membership:
                Membership.OnMessage(from, message, effects);
                if (message is MembershipDigest digest && FormatLevel.TryRead(digest, out var levels))
                    foreach (var finalization in _finalizations) finalization.OnAnnouncement(from, levels, now);
                break;
            case Destination.Clocks:
                _clocks.OnMessage(from, message, now, effects);
                break;
            case Destination.Gossip when message is PropertySync sync:
                confirmation = _requests.OnSync(from, sync, effects);
                break;
            case Destination.Gossip when message is PropertySyncReply reply:
                _requests.OnReply(from, reply, effects);
                _nVals.OnReply(from, reply, effects);
                break;
            default:
                if (SharesProperties(from)) _gossip.OnMessage(from, message, effects);
                break;
        }

        AdvanceCreations(now, effects);
        AdvanceFinalizations(now, effects);
        Publish(effects);
        if (confirmation is not null) effects.Send(from, confirmation);
    }

    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        // This state machine is the source of the view.
    }

    public void OnTime(Instant now, Effects effects)
    {
        _detector.OnTime(now, effects);
        if (!Membership.State.IsBelowFloor)
        {
            _clocks.OnTime(now, effects);
            _gossip.OnTime(now, effects);
        }

        Membership.OnTime(now, effects);
        _requests.OnTime(now, effects);
        _nVals.OnTime(now, effects);
        _healer.OnTime(now, effects);
        _watch.OnTime(now, effects);
        _linkOrigin.OnTime(Membership.State, Peers, now, effects);
        if (HasPendingChanges && now >= _gossip.NextBroadcastAt) ApplyPropertyChanges(now, effects);
        AdvanceCreations(now, effects);
        AdvanceFinalizations(now, effects);
        Publish(effects);
    }

    public void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        _healer.OnWritten(id, result);
        _watch.OnWritten(id, result, effects);
        _linkOrigin.OnWritten(id, result, now);
        if (MembershipMachine.OwnsWrite(id)) Membership.OnWritten(id, result, effects);
        foreach (var (request, error) in _gossip.OnWritten(id, result))
            if (_awaitingWrite.Remove(request, out var waiting))
                foreach (var waiter in waiting) OnChangeWritten(waiter, error, now, effects);
        AdvanceCreations(now, effects);
        AdvanceFinalizations(now, effects);
        Publish(effects);
    }

    /// <summary>Queues a change of properties (null resets them).</summary>
    /// <remarks>
    /// The request completes once the change is durable here and, with <paramref name="awaitsPeers"/>, in use on every
    /// reachable node. A change that creates a consistent type completes once every member can use the type.
    /// </remarks>
    public RequestId Set(string bucket, BucketProperties? properties, bool awaitsPeers = true)
    {
        var request = new RequestId(PropertyRequestBit | ++_nextRequest);
        if (awaitsPeers) _requests.Add(request, bucket);
        _pendingChanges.Add((request, bucket, properties));
        return request;
    }

    /// <summary>Starts an idempotent request for a bucket type or a bucket's properties.</summary>
    public RequestId Administer(BucketAdminRequest admin, Instant now, Effects effects)
    {
        var request = new RequestId(PropertyRequestBit | ++_nextRequest);
        _requests.Add(request, admin, now, effects);
        return request;
    }

    /// <summary>Starts a request to finalize an upgrade.</summary>
    public RequestId FinalizeUpgrade(FinalizeRequest finalize, Instant now, Effects effects)
    {
        var request = new RequestId(PropertyRequestBit | ++_nextRequest);
        _finalizations.Add(new(request, finalize.Level, Membership, _settings, now));
        AdvanceFinalizations(now, effects);
        return request;
    }

    /// <summary>Starts a request to pause or resume healing.</summary>
    public RequestId PauseHealing(PauseHealingRequest pause, Instant now, Effects effects)
    {
        var request = new RequestId(PropertyRequestBit | ++_nextRequest);
        _healer.Pause(request, pause, now, effects);
        return request;
    }

    /// <inheritdoc cref="MembershipMachine.StageChange"/>
    public DynamoError? Stage(MembershipChange change, bool force) => Membership.StageChange(change, View, force);

    /// <inheritdoc cref="DynamoNode.Plan"/>
    public MembershipPlan Plan() => Membership.Plan(View);

    /// <inheritdoc cref="MembershipMachine.CommitPlan"/>
    public DynamoError? Commit(MembershipPlan plan, Effects effects)
    {
        if (View?.Rings is { NotServingError: { } notServing }) return notServing;
        var error = (_settings.RequiresContacts ? FirstJoin.Reject(Membership, AddressOfWaiting) : null)
            ?? Membership.CommitPlan(plan, effects);
        Publish(effects);
        return error;
    }

    private void OnRollback(RollbackDetected rollback, Effects effects)
    {
        if (rollback.VoterId != Membership.VoterId) return;
        _watch.OnRollback(rollback.At, effects);
        Membership.OnMessage(_self, rollback, effects);
    }

    private void ApplyPropertyChanges(Instant now, Effects effects)
    {
        var (rings, waiting) = (Rings, new List<RequestId>());
        foreach (var (request, bucket, properties) in _pendingChanges) Apply(request, [(bucket, properties)]);
        _pendingChanges.Clear();
        // Each decision sees the changes of the requests before it.
        foreach (var (request, admin) in _requests.TakeUndecided())
        {
            List<(string, BucketProperties?)> changes = [];
            if (BucketAdministration.Decide(admin, EffectiveProperties(), rings, changes) is { } outcome)
                _requests.Complete(request, outcome, effects);
            else Apply(request, changes);
        }

        if (waiting.Count > 0) _awaitingWrite.Add(_gossip.BroadcastChanges(now, effects), waiting);

        void Apply(RequestId request, List<(string Bucket, BucketProperties? Properties)> changes)
        {
            if (changes is [var (type, requested)] && PropertyChange.CreatesConsistentType(type, requested, rings))
            {
                if (_gossip.Validate(type, requested, rings) is { } invalid) _requests.Fail(request, invalid, effects);
                else _creations.Add(new(request, TypedBucket.TypeOf(type), requested!, Membership, _settings, now)
                {
                    Revalidate = () => _gossip.Validate(type, requested, Rings),
                });
                return;
            }

            DynamoError? error = null;
            foreach (var (bucket, properties) in changes) error ??= _gossip.QueueChange(bucket, properties, rings);
            if (error is null) waiting.Add(request);
            else _requests.Fail(request, error, effects);
        }
    }

    // The commit fixes only n_val. The other properties are gossiped as soon as it is made, so that they survive a
    // timeout. The activation is gossiped for readers of backups, which do not fold the history.
    private void AdvanceCreations(Instant now, Effects effects)
    {
        if (_creations.Count == 0) return;
        foreach (var creation in _creations)
        {
            var before = creation.State;
            creation.Advance(now, effects);
            if (before == ConsistentTypeCreation.Phase.Checking
                && creation.State == ConsistentTypeCreation.Phase.Settling
                && _gossip.QueueChange(TypedBucket.OfType(creation.Name), creation.Properties, Rings) is null)
                _gossip.BroadcastChanges(now, effects);
            if (creation.Error is { } error) _requests.Fail(creation.Request, error, effects);
            else if (creation.State == ConsistentTypeCreation.Phase.Created)
                _pendingChanges.Add(
                    (creation.Request, TypedBucket.ActivationOf(creation.Name), BucketProperties.Standard));
        }

        _creations.RemoveAll(static creation =>
            creation.State is ConsistentTypeCreation.Phase.Created or ConsistentTypeCreation.Phase.Failed);
    }

    private void AdvanceFinalizations(Instant now, Effects effects)
    {
        for (var i = _finalizations.Count - 1; i >= 0; i--)
            if (_finalizations[i].Advance(Rings, now, effects)) _finalizations.RemoveAt(i);
    }

    // The result is cached, because state machines detect a change of properties by reference.
    private PropertyTable EffectiveProperties()
    {
        var (gossiped, types) = (_gossip.Buckets, Membership.State.Settled.ConsistentTypes);
        if (!ReferenceEquals(_table.Gossiped, gossiped) || !ReferenceEquals(_table.Types, types))
            _table = (gossiped, types, ConsistentType.Overlay(gossiped, types));
        return _table.All;
    }

    private void OnChangeWritten(RequestId request, string error, Instant now, Effects effects)
    {
        if (error.Length == 0) _requests.OnDurable(request, now, effects);
        else _requests.Fail(request, new(ErrorCode.Unavailable, error), effects);
    }

    // A lone initial member may have lost its disk, and be joining a member of its forgotten cluster. That member never
    // acknowledges the join, and must not receive the bucket types of a second cluster.
    private bool SharesProperties(NodeId node) => Membership.State.SoleFounder != _self
        || Membership.State.Settled.Nodes.Length > 1 || !Membership.State.Newcomers.Contains(node);

    // Passes the current participants on to the failure detector, the gossip and the clock monitor.
    private void UpdatePeers()
    {
        if (ReferenceEquals(_history, Membership.History) && _rings == Membership.State) return;
        (_history, _rings, _revision) = (Membership.History, Membership.State, -1);
        ImmutableArray<NodeId> peers = [.. Membership.Peers];
        _gossip.OnMembers(peers.Where(SharesProperties));
        if (!Peers.IsDefault && peers.SequenceEqual(Peers)) return;
        Peers = peers;
        _detector.OnMembers(peers);
        _clocks.OnMembers(peers);
    }

    // Nothing that can fail may follow it in a step: that would drop the effect that publishes the view.
    private void Publish(Effects effects)
    {
        UpdatePeers();
        var buckets = EffectiveProperties();
        if (_wasRefreshing != _gossip.IsRefreshing) _revision = -1;
        _wasRefreshing = _gossip.IsRefreshing;
        _linkOrigin.Review(Membership.State, Membership.History, Peers, _isReachable);
        if (_revision == _detector.Revision && View is { } view && ReferenceEquals(view.Buckets, buckets)
            && ReferenceEquals(view.Out, _healer.Out) && view.Impaired == Fitness.Impaired
            && view.Rings!.LinkHold == _linkOrigin.Hold
            && (view.Rings.Trust, view.Rings.RollbackDetectedAt) == (_watch.Trust, _watch.DetectedAt)
            && view.Clock == _clocks.Verdict && view.Ways == _clocks.Ways && view.VoterId == Membership.VoterId) return;
        _revision = _detector.Revision;
        var rings = _linkOrigin.Hold == LinkHold.None ? Rings : Rings with { LinkHold = _linkOrigin.Hold };
        Invariant.Holds(rings.FormatLevel <= rings.WireLevel, "Stored data uses only a level that is active.");
        Invariant.Holds(
            View is null || (rings.FormatLevel >= View.FormatLevel && rings.WireLevel >= View.WireLevel),
            "The activation of a level is permanent.");
        View = CreateView(rings, buckets);
        _watch.OnView(View, effects);
        if (View.Rings!.Trust != _watch.Trust) View = CreateView(rings, buckets);
        _healer.OnView(View, effects);
        effects.Publish(View);
    }

    private RingState WithTrust(RingState rings) =>
        _watch.Trust == StoreTrust.Trusted && _watch.DetectedAt == default
            ? rings
            : rings with { Trust = _watch.Trust, RollbackDetectedAt = _watch.DetectedAt };

    private ClusterView CreateView(RingState rings, PropertyTable buckets) =>
        new(_self, rings.Ring, _detector.IsReachable, buckets, WithTrust(rings))
        {
            VoterId = Membership.VoterId,
            Out = _healer.Out,
            Impaired = Fitness.Impaired,
            HearsNobody = _detector.HearsNobody,
            IsCutOff = _detector.IsCutOff,
            Clock = _clocks.Verdict,
            Ways = _clocks.Ways,
            RemoteCluster = rings.Link is { } link && _remoteCluster?.Link.Id == link.Id ? _remoteCluster : null,
            Peers = Peers,
            Departed = [.. Membership.Departed],
            Rejoining = [.. rings.Newcomers.Where(node => _detector.IsReachable(node)
                && Membership.History.Fold().JoinsAndDeparturesOf(node).Any(static entry => !entry.IsJoin))],
        };
}
