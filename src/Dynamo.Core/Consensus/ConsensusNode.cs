using Dynamo.Core.Admission;
using Dynamo.Core.Composition;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Consensus;

/// <summary>The state that all groups of a node share, and the time and effects of the current step.</summary>
/// <remarks>After a failed write the <see cref="ConsensusMachine"/> replaces it, together with all groups.</remarks>
internal sealed class ConsensusNode
{
    private const int MaxReconfigurations = 32, MaxMoves = 1, MaxBackgroundRounds = 256;

    private readonly Dictionary<WriteId, PendingWrite> _pendingWrites = [];

    // The time of the first request to each peer since its last message.
    private readonly Dictionary<NodeId, Instant> _silentSince = [];
    private readonly Prng _random;
    private ulong _lastWriteId;

    public ConsensusNode(NodeId self, INodeStore store, NodeSettings settings, ulong session, ulong entropy)
    {
        Changes = new ChangeReporter(self, () => LatestView() ?? View);
        Self = self;
        Store = store;
        Settings = settings;
        Session = session;
        _random = new Prng(entropy);
        _lastWriteId = _random.Next() >> 8;
        Ages = new VersionAges(() => MonotonicTime());
        Scheduler = new ConsensusScheduler(_random.Next());
        RowThrottle = new RowThrottle(this);
        Journal = new AcceptJournal(this, firstPosition: (long)_lastWriteId + 1);
        JournalReader = new JournalReader(this);
        Replays = new ConcurrencyLimit(this, AcceptReplay.MaxInFlight);
        Stalled = new StalledRows(this);
        Unpublished = new UnpublishedRows(this);
        Reconfigurations = new ConcurrencyLimit(this, MaxReconfigurations);
        Moves = new ConcurrencyLimit(this, MaxMoves);
        Budget = new BackgroundBudget(this);
        Vectors = new VectorScans(this);
    }

    public NodeId Self { get; }

    public INodeStore Store { get; }

    /// <summary>The bytes of the latest <see cref="CachedRow"/>, and a buffer to encode its outline.</summary>
    public (WireWriter Row, WireWriter VersionMetadata) Buffers { get; } = (new(), new());

    public NodeSettings Settings { get; }

    /// <summary>A random, nonzero id of this process; see <see cref="WriteTicket"/>.</summary>
    public ulong Session { get; set; }

    public ClusterView View { get; set; } = null!;

    /// <summary>The source of the node's latest view, which may be newer than <see cref="View"/>.</summary>
    public Func<ClusterView?> LatestView { get; set; } = static () => null;

    /// <summary>The source of the node's <see cref="BackgroundPace.Share"/>.</summary>
    public Func<double> BackgroundShare { get; set; } = static () => 1;

    /// <inheritdoc cref="NodeMachines.TransferRate"/>
    public Func<double> TransferRate { get; set; } = static () => double.MaxValue;

    /// <inheritdoc cref="NodeMachines.IdleCores"/>
    public Func<double> IdleCores { get; set; } = static () => 0;

    /// <inheritdoc cref="NodeMachines.MonotonicTime"/>
    public Func<TimeSpan> MonotonicTime { get; set; } = static () => TimeSpan.Zero;

    public VersionAges Ages { get; }

    /// <summary>The node's <see cref="Core.Consensus.RestoreFloor"/>, which is loaded before the first group.</summary>
    public Ballot? RestoreFloor { get; set; }

    /// <summary>Whether any group has reached the floor's epoch, so that the whole cluster has started.</summary>
    public bool HasReachedRestoreFloor { get; set; }

    /// <summary>The guard for the current voter id, or null before the first view.</summary>
    public RollbackGuard? Guard { get; set; }

    /// <summary>The prefetcher, or null if the store has none or this state has been replaced.</summary>
    public Prefetcher? Prefetcher { get; set; }

    /// <inheritdoc cref="IPrefetchingStore.IsCold"/>
    public bool IsStoreCold => Prefetcher?.IsCold == true;

    public ChangeReporter Changes { get; }

    public Instant Now { get; set; }

    public Effects Effects { get; set; } = null!;

    public ConsensusScheduler Scheduler { get; }

    public BucketOccupancy Occupancy => field ??= new BucketOccupancy(this);

    public VectorScans Vectors { get; }

    public PageReads Pages => field ??= new PageReads(this);

    public CollectionSums Sums => field ??= new CollectionSums(this);

    /// <summary>The threads for vectors, or null if the host has none, so that scans run as steps.</summary>
    public IVectorHost? VectorHost { get; set; }

    public ChosenBallots ChosenBallots { get; } = new();

    /// <summary>The proposer of each key's last intent, which probably holds the key's next ballot.</summary>
    /// <remarks>A transaction leaves no last-write entry, from which a voter could tell that.</remarks>
    public RecentKeys<NodeId> LockProposers { get; } = new(generationSize: 16_384);

    /// <summary>The keys for which a read has found no row, which costs several searches in the store.</summary>
    public RecentKeys<bool> Absences { get; } = new(generationSize: 4_096);

    public VoteBatcher Batcher => field ??= new VoteBatcher(this);

    /// <summary>The votes on the batch that this step handles, or null.</summary>
    public CollectedVotes? Collected { get; set; }

    /// <summary>The time that the voters take to respond to this node's prepares and accepts.</summary>
    public ResponseTime Votes => field ??= new ResponseTime(Settings);

    /// <summary>The same for its reads, which need no sync.</summary>
    public ResponseTime Reads => field ??= new ResponseTime(Settings);

    public AcceptJournal Journal { get; }

    public JournalReader JournalReader { get; }

    /// <summary>The limit on the pages of <see cref="AcceptReplay"/> that are in flight.</summary>
    public ConcurrencyLimit Replays { get; }

    /// <summary>The changes that erase a <see cref="CleanStop"/>, until they are written.</summary>
    public IReadOnlyList<StoreChange> Erasure { get; set; } = [];

    public GroupTable Groups { get; set; } = null!;

    public RowThrottle RowThrottle { get; }

    public StalledRows Stalled { get; }

    public UnpublishedRows Unpublished { get; }

    public ClearQueue Clears => field ??= new ClearQueue(this);

    /// <summary>The limit on reconfigurations, which keeps the pause of each group short.</summary>
    public ConcurrencyLimit Reconfigurations { get; }

    /// <summary>The limit on groups that this node has moved to new owners, and whose voters are copying.</summary>
    public ConcurrencyLimit Moves { get; }

    public BackgroundBudget Budget { get; }

    public Quarantine Quarantine { get; set; } = new();

    /// <summary>The subject of the current step, which the tasks and writes that it starts inherit.</summary>
    public StepScope Scope { get; set; }

    /// <summary>The number of queued rounds that no client waits for.</summary>
    public int BackgroundRounds { get; set; }

    /// <summary>The time that a majority took to grant this node's latest prepare or accept, in any group.</summary>
    /// <remarks>Groups share their disks, and a transaction has no time for each to learn that they are slow.</remarks>
    public TimeSpan LastPhaseTime { get; set; }

    public bool MayStartBackgroundRound => BackgroundRounds < MaxBackgroundRounds;

    public Voter Voter => new(Self, View.VoterId);

    public bool HasPendingWrites => _pendingWrites.Count > 0;

    public bool IsStoreOverloaded => Store.Backlog >= Settings.MaxStoreBacklog;

    public void Send(NodeId to, Message message)
    {
        Guard?.BeforeSend(to, message);
        Effects.Send(to, message);
    }

    /// <summary>Sends a request to the reachable voters, including this node, and returns the count to fill.</summary>
    public VoteCount Broadcast(GroupConfiguration configuration, Message message)
    {
        var votes = new VoteCount(configuration);
        for (var i = 0; i < configuration.Voters.Length; i++)
        {
            if (!IsReachable(configuration.Voters[i].Node)) continue;
            votes.Expect(i);
            Send(configuration.Voters[i].Node, message);
        }

        return votes;
    }

    /// <summary>Writes changes, and runs an action once they and all earlier ones are durable.</summary>
    public void Write(IReadOnlyList<StoreChange> changes, Action? onDurable = null) =>
        Write(changes, onDurable, vote: default);

    /// <summary>Writes a vote, and sends it once it is durable.</summary>
    public void WriteVote(StoreChange change, NodeId to, PaxosReply reply)
    {
        if (Collected?.Proposer == to) Collected.Add(change, reply);
        else Write([change], onDurable: null, new PendingVote(to, reply, Now));
    }

    private void Write(IReadOnlyList<StoreChange> changes, Action? onDurable, PendingVote vote)
    {
        // Writes keep their order, or a role could end before the votes that were cast in it are stored.
        Collected?.Write();

        // The erasure waits for a write, so that a node with a full disk can still start and serve reads.
        if (Erasure.Count > 0 && changes.Count > 0)
        {
            changes = [.. Erasure, .. changes];
            Erasure = [];
        }

        var id = new WriteId(++_lastWriteId);
        _pendingWrites.Add(id, new PendingWrite(changes, onDurable, vote, Scope));
        Effects.Write(id, changes);
    }

    /// <summary>The durability barrier: runs an action once all writes started so far are durable.</summary>
    /// <remarks>
    /// Reads see writes that are still queued, and a crash undoes those. Anything derived from such a read must pass
    /// this barrier before it leaves the node. The action is dropped if a write fails.
    /// </remarks>
    public void WhenDurable(Action action) => Write([], action);

    /// <summary>Sends a message once all writes started so far are durable; see <see cref="WhenDurable"/>.</summary>
    /// <remarks>The message is dropped if the store is <see cref="StoreBacklog.IsSaturated">saturated</see>.</remarks>
    public void SendWhenDurable(NodeId to, Message message)
    {
        if (!StoreBacklog.IsSaturated(Store, Settings)) WhenDurable(() => Send(to, message));
    }

    /// <summary>Notes a key whose value the next write changes, to report it to watchers once it is durable.</summary>
    public void ReportToWatchers(Key key) => Changes.Note(key, new WriteId(_lastWriteId + 1));

    /// <summary>Ends a write. Returns false if it has failed, unless it was started before the last failure.</summary>
    public bool Complete(WriteId id, WriteResult result)
    {
        if (!_pendingWrites.Remove(id, out var write)) return true;
        if (result.Ok) Vectors.OnDurable(write.Changes);
        Scope = write.Scope;
        if (!result.Ok) return false;
        Changes.OnWritten(id, Effects);
        write.OnDurable?.Invoke();
        if (write.Vote is not (var to, { } reply, var queuedAt)) return true;
        Budget.OnVote(Now - queuedAt);
        Effects.Observe(Observation.ReplicaWritten.Instance);
        Send(to, reply);
        return true;
    }

    /// <summary>Notes a request to which a healthy peer responds without waiting for its disk.</summary>
    public void ExpectResponse(NodeId peer)
    {
        if (SilenceOf(peer) is null) _silentSince[peer] = Now;
    }

    public void OnMessageFrom(NodeId peer) => _silentSince.Remove(peer);

    /// <summary>Returns whether a peer has owed a response, and sent nothing, for the hedge delay.</summary>
    public bool IsSuspect(NodeId peer) => SilenceOf(peer) is { } time && time >= View.HedgeDelayTo(peer, Settings);

    /// <summary>Works like <see cref="IsSuspect"/>, but allows for the pauses of a busy peer.</summary>
    public bool IsUnresponsive(NodeId peer) =>
        SilenceOf(peer) is { } time && time >= (Settings.ReplicaTimeout / 2) + View.HedgeDelayTo(peer, Settings);

    /// <summary>Returns whether to send to a node. The view does not track nodes that have left both rings.</summary>
    public bool IsReachable(NodeId node) =>
        node == Self || View.IsReachable(node) || View.Rings?.Leaving.Contains(node) == true
        || View.Rejoining.Contains(node);

    /// <inheritdoc cref="ClusterView.IsFit"/>
    public bool IsFit(NodeId node) => IsReachable(node) && !View.Impaired.Contains(node);

    public bool ReachesMajority(GroupConfiguration configuration)
    {
        var reachable = 0;
        foreach (var voter in configuration.Voters)
            if (IsReachable(voter.Node)) reachable++;
        return reachable >= configuration.Majority;
    }

    /// <summary>Returns the time to wait for the voters' responses to a message of the given size in bytes.</summary>
    public TimeSpan TimeoutFor(GroupConfiguration configuration, long bytes = 0) =>
        Settings.TimeoutFor(bytes) + RoundTripTo(configuration);

    /// <summary>Returns the factor for a timeout after some failed attempts: linear at first, then doubling.</summary>
    /// <remarks>A new attempt ignores earlier responses, so with a fixed timeout a slow disk would fail all.</remarks>
    public static int TimeoutFactor(int failures) => failures < 8 ? 1 + failures : 8 << Math.Min(failures - 7, 4);

    /// <summary>Returns the time after which a voter counts as slow, if there is an alternative to waiting.</summary>
    public TimeSpan HedgeDelay(GroupConfiguration configuration) =>
        View.HedgeDelayTo(View.Ways.IsEmpty ? Self : FarthestOf(configuration), Settings);

    /// <summary>Returns a random delay that doubles with each failure, from half its limit to the limit.</summary>
    public TimeSpan Backoff(int failures, TimeSpan first, TimeSpan max) =>
        Jitter(TimeSpan.FromTicks(Math.Min(first.Ticks << Math.Min(failures, 16), max.Ticks)));

    /// <summary>Returns a random time between half of a delay and all of it.</summary>
    public TimeSpan Jitter(TimeSpan delay) => delay * ((512 + _random.Below(512)) / 1024.0);

    // The request may have been lost, and a suspect gets no more reads, so a silence is forgotten after a while.
    private TimeSpan? SilenceOf(NodeId peer) =>
        _silentSince.TryGetValue(peer, out var since) && Now - since < Settings.ReplicaTimeout * 4 ? Now - since : null;

    private TimeSpan RoundTripTo(GroupConfiguration configuration) =>
        View.Ways.IsEmpty ? TimeSpan.Zero : View.WayTo(FarthestOf(configuration));

    private NodeId FarthestOf(GroupConfiguration configuration)
    {
        var farthest = configuration.Voters[0].Node;
        foreach (var voter in configuration.Voters)
            if (View.WayTo(voter.Node) > View.WayTo(farthest)) farthest = voter.Node;
        return farthest;
    }

    private readonly record struct PendingWrite(
        IReadOnlyList<StoreChange> Changes, Action? OnDurable, PendingVote Vote, StepScope Scope);

    private readonly record struct PendingVote(NodeId To, PaxosReply? Reply, Instant QueuedAt);
}
