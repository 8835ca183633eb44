using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Dynamo.Core;
using Dynamo.Core.Composition;
using Dynamo.Core.Coordination;
using Dynamo.Core.Failure;
using Dynamo.Core.Linking;
using Dynamo.Core.Restoring;
using Dynamo.Storage;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>A Dynamo node in an actor system, and its in-process API. Thread-safe.</summary>
/// <remarks>
/// Other actor systems send commands to <c>/user/dynamo/kv</c>. Clients use <c>/user/dynamo/client</c>, and other nodes
/// <c>/user/dynamo/link</c>.
/// </remarks>
public sealed partial class DynamoSystem
{
    private readonly NodeWiring _wiring;
    private readonly Lock _pendingLock = new();
    private readonly Dictionary<IOutcomeReceiver, ClientRequest> _pending = [];
    private readonly Action<IOutcomeReceiver> _untrack, _release;
    private readonly InlineCalls? _inline;

    private DynamoSystem(ActorSystem system, NodeWiring wiring)
    {
        ActorSystem = system;
        _wiring = wiring;
        if (RequestThreads.Of(system, ClientProtocol.Dispatcher) is { } threads)
            _inline = new InlineCalls(threads, wiring.Requests);
        _untrack = receiver =>
        {
            lock (_pendingLock) _pending.Remove(receiver);
        };
        _release = receiver =>
        {
            _untrack(receiver);
            wiring.Requests.Leave();
        };
        // Messages left in a stopped actor's mailbox are never processed, so their callers would wait forever.
        _ = system.WhenTerminated.ContinueWith(
            _ => FailPending(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    /// <summary>The actor system that hosts the node.</summary>
    public ActorSystem ActorSystem { get; }

    /// <summary>The node.</summary>
    public NodeId Self => _wiring.Self;

    /// <summary>The cluster's bootstrap configuration.</summary>
    public BootstrapConfig BootstrapConfig => _wiring.BootstrapConfig;

    /// <summary>The current ring.</summary>
    public Ring Ring => _wiring.Ring;

    /// <summary>The node's store.</summary>
    public IStorageEngine Store => _wiring.Store;

    /// <summary>The cluster as the node sees it now.</summary>
    public ClusterView View => _wiring.View!;

    /// <summary>Requests being coordinated here.</summary>
    public int RequestsInFlight => _wiring.Telemetry.RequestsInFlight;

    /// <summary>The node's actor system, such as <c>akka.tcp://dynamo@127.0.0.1:9001</c>.</summary>
    public string Address => ((ExtendedActorSystem)ActorSystem).Provider.DefaultAddress.ToString();

    /// <summary>The remoting addresses of this node and its peers.</summary>
    internal string[] Addresses => [Address, .. _wiring.State.Peers.Values.Select(static peer => peer.Address)];

    /// <summary>The address of this node, and those of the peers that it has heard since it started.</summary>
    internal string[] HeardAddresses =>
        [Address, .. _wiring.State.Peers.Values.Where(static peer => peer.IsHeard).Select(static peer => peer.Address)];

    /// <summary>Completes when the node rejoins under its old name and its stored data is stale.</summary>
    /// <remarks>
    /// The host must stop the actor system, erase the store, write the returned changes and start a new actor system.
    /// Until then the node reports that it is not serving, because its old rows could resurrect deleted keys.
    /// </remarks>
    public Task<IReadOnlyList<StoreChange>> StartsOver => _wiring.State.ResetRequired.Task;

    /// <summary>Starts a node's actors.</summary>
    /// <param name="system">An actor system with the settings of <see cref="AkkaSettings"/>.</param>
    /// <param name="options">The node's options.</param>
    /// <param name="store">The store; the caller disposes it after the actor system has terminated.</param>
    /// <param name="backup">A backup to restore from, or null; the caller disposes it after the restore.</param>
    /// <exception cref="DynamoStartException">The node cannot start.</exception>
    public static async Task<DynamoSystem> StartAsync(
        ActorSystem system, DynamoActorOptions options, IStorageEngine store, IStorageEngine? backup = null)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(store);
        // A host that supplies its own engine bypasses the configuration, where this is otherwise detected.
        if (store.UnsyncedSetting is { } unsynced && options.Settings.UnsyncedSetting is null)
            options = options with { Settings = options.Settings with { UnsyncedSetting = unsynced } };
        if (options.IsDevelopment && store is MemoryEngine)
            options = options with { Settings = options.Settings with { UnsyncedSetting = null } };
        var own = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        options = options with { Settings = options.Settings with { Address = $"{own.Host}:{own.Port}" } };
        // Loading an extension adds to the system's settings without a lock, so concurrent loads can lose defaults.
        _ = ClusterClientReceptionist.Get(system);
        var clock = new NodeClock(options.Time);
        var identity = await Identify(store, options.BootstrapConfig, clock).ConfigureAwait(false);
        var actors = new TaskCompletionSource<NodeActors>();
        var wiring = new NodeWiring(
            options, store, clock, identity, actors.Task, backup, nodeEvent => LineLogger.Write(system, nodeEvent));
        _ = system.WhenTerminated.ContinueWith(
            _ => wiring.Telemetry.Dispose(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new DynamoRoot(wiring, actors, ready, opened)), DynamoRoot.Name);
        await opened.Task.ConfigureAwait(false);
        await ready.Task.ConfigureAwait(false);
        if (RequestThreads.Of(system, ClientProtocol.Dispatcher) is { } threads) store.AnswerThrough(threads.Lend);
        var node = new DynamoSystem(system, wiring);
        wiring.Log(
            EventLevel.Info, EventNames.NodeStarted, "dynamo.node", $"{node.Self} has started.",
            ("version", Build.Version), ("cluster", node.BootstrapConfig.ClusterName), ("runtime", "akka"), ("storage", store.Name),
            ("partitions", node.BootstrapConfig.PartitionCount), ("address", node.Address));
        return node;
    }

    /// <summary>Waits until each of the node's actors has been created.</summary>
    /// <exception cref="NodeFailedException">One has failed.</exception>
    internal async Task WhenActorsExist()
    {
        var all = _wiring.Actors;
        IActorRef[] actors =
        [
            all.Peers, all.ReplicaRouter, all.Lister, all.Coordinator, all.Handoff, all.Sync, all.Consensus,
            all.Rehoming, all.Reaper, all.ClusterJoin, all.RemoteCluster, all.Watch,
        ];
        foreach (var actor in actors)
            if (await actor.Ask<ActorIdentity>(new Identify(null), Timeout.InfiniteTimeSpan).ConfigureAwait(false)
                is { Subject: null })
                throw new NodeFailedException($"The actor {actor.Path.Name} has failed to start.");
    }

    /// <summary>The progress of the restore from a backup; null if there is none.</summary>
    internal RestoreProgress? Restore => _wiring.State.Restore;

    /// <summary>Completes when the backup is no longer being read.</summary>
    public Task Restored => _wiring.State.Restored.Task;

    /// <summary>Returns the metadata for a backup taken now.</summary>
    internal BackupMark MarkBackup() => BackupMark.Of(View, BootstrapConfig, _wiring.Clock.Now);

    /// <summary>Sets the HTTP URL that this node advertises to its peers.</summary>
    public void AnnounceHttp(string url)
    {
        _wiring.State.HttpUrl = url;
        _wiring.Actors.Peers.Tell(new HttpUrlChanged(), ActorRefs.NoSender);
    }

    /// <summary>Sets the check for remote clients' changes of bucket types and properties.</summary>
    internal void AuthorizeWith(
        Func<BucketAdminRequest, DynamoError?> check, Func<BucketAdminRequest, string>? callerOf = null)
    {
        _wiring.State.CallerOf = callerOf;
        _wiring.State.Authorize = check;
    }

    /// <summary>Sets the check that delays the end of a leaving node's service.</summary>
    internal void DelayLeaveWith(Func<RingVersion, bool> mayLeave) => _wiring.State.MayLeave = mayLeave;

    /// <summary>Executes a get, put or delete. Failures are returned as outcomes.</summary>
    public Task<Outcome> Execute(ClientRequest request)
    {
        // A watch has its own limit, because it waits for seconds without using the node.
        var isWatch = request is WatchRequest;
        if (!isWatch && _wiring.Requests.Enter() is { } rejection) return Task.FromResult<Outcome>(rejection);
        var onCompleted = isWatch ? _untrack : _release;
        if (_inline?.TryCreateReceiver(onCompleted) is { } inline)
        {
            Begin(request, inline);
            return inline.Task;
        }

        var receiver = new TaskReceiver(onCompleted);
        Begin(request, receiver);
        return receiver.Task;
    }

    /// <inheritdoc cref="InlineCalls.Run"/>
    internal Task RunCall(Func<Task> call, bool isShort) => _inline?.Run(call, isShort) ?? call();

    /// <summary>Rejects new requests, and waits until the node can stop without interrupting any.</summary>
    /// <param name="limit">Ends the wait early, without an exception.</param>
    internal async Task Drain(CancellationToken limit)
    {
        _wiring.Actors.Coordinator.Tell(new FromNode(Self, new BeginDrain()), ActorRefs.NoSender);
        await Task.WhenAny(_wiring.State.Drained.Task.WaitAsync(limit), ActorSystem.WhenTerminated).ConfigureAwait(false);
        await ClientListener.Of(ActorSystem).AnnounceStop(limit).ConfigureAwait(false);
    }

    /// <summary>Returns and counts the rejection that a request would get now; null if it would be admitted.</summary>
    public Overloaded? Refusal() => _wiring.Requests.PeekRejection();

    /// <summary>Streams a listing, fetching pages on demand.</summary>
    /// <remarks>The last item is a <see cref="Listing"/> with <c>Last</c> set, or a failure.</remarks>
    internal async IAsyncEnumerable<Outcome> List(
        ListRequest request, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        var pages = Channel.CreateUnbounded<Outcome>(new UnboundedChannelOptions { SingleReader = true });
        var receiver = new PageReceiver(page => pages.Writer.TryWrite(page));
        var isComplete = false;
        Begin(request with { WaitsForReader = true }, receiver);
        try
        {
            await foreach (var page in pages.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
            {
                isComplete = page is not Listing { Last: false };
                yield return page;
                if (isComplete) yield break;
                _wiring.Actors.Coordinator.Tell(new ReadNextPage(receiver), ActorRefs.NoSender);
            }
        }
        finally
        {
            _untrack(receiver);
            if (!isComplete) _wiring.Actors.Coordinator.Tell(new CancelNodeListing(receiver), ActorRefs.NoSender);
        }
    }

    /// <summary>Sets a bucket's properties cluster-wide; null resets them.</summary>
    /// <returns>"" once the change is durable here and in use on every reachable node, otherwise an error message.</returns>
    public async Task<string> SetProperties(string bucket, BucketProperties? properties) =>
        (await TrySetProperties(bucket, properties).ConfigureAwait(false))?.Message ?? "";

    /// <summary>Like <see cref="SetProperties"/>, but returns a typed error, or null on success.</summary>
    internal async Task<DynamoError?> TrySetProperties(string bucket, BucketProperties? properties)
    {
        var done = new TaskCompletionSource<Outcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.Actors.Ring.Tell(new SetProperties(bucket, properties, done), ActorRefs.NoSender);
        var outcome = await UnlessStopped(done.Task).ConfigureAwait(false) ?? new NotReady($"{Self} has stopped.");
        return outcome is NotReady rejection ? new DynamoError(rejection.Code, rejection.Reason) : null;
    }

    /// <summary>Starts a repair that compares this node's replicas with those of all other owners.</summary>
    /// <returns>The initial progress; null if the node has stopped.</returns>
    public Task<SyncProgress?> Repair() => QueryRepair(start: true);

    /// <summary>Returns the progress of anti-entropy and of any repair; null if the node has stopped.</summary>
    public Task<SyncProgress?> RepairProgress() => QueryRepair(start: false);

    /// <summary>Returns a node's advertised HTTP URL; "" if it is unknown.</summary>
    public string HttpUrlOf(NodeId node) =>
        node == Self ? _wiring.State.HttpUrl : _wiring.State.Peers.GetValueOrDefault(node)?.HttpUrl ?? "";

    /// <summary>The status of the cross-cluster link, and the details needed to create one.</summary>
    internal LinkStanding Link
    {
        get
        {
            var (progress, behind) = _wiring.Telemetry.Linked;
            var addresses = _wiring.State.Peers.Values.Select(static peer => Contact.Parse(peer.Address))
                .OfType<Contact>().Select(static contact => contact.ToString());
            return LinkStanding.Of(View, [.. addresses], progress, behind);
        }
    }

    /// <summary>The peers whose handshakes this node rejected in the last 40 seconds.</summary>
    internal IReadOnlyList<RefusedNode> Refused => _wiring.State.RejectedPeers;

    /// <summary>Monotonic counters by name.</summary>
    public ImmutableSortedDictionary<string, long> Counters() => _wiring.Telemetry.Counters();

    /// <summary>Returns a snapshot of the node's metrics.</summary>
    internal NodeReading Reading() => _wiring.Telemetry.Read();

    /// <summary>The node's telemetry, for the servers in front of it.</summary>
    internal NodeTelemetry Telemetry => _wiring.Telemetry;

    /// <inheritdoc cref="SummaryCollector"/>
    internal SummaryCollector Summaries => _wiring.Summaries;

    /// <summary>Records the certificate that one of the node's listeners presents, for metrics and status.</summary>
    internal void ReportCertificate(CertificateExpiry certificate) => _wiring.Telemetry.ReportCertificate(certificate);

    /// <summary>Writes an event to the node's log.</summary>
    public void Say(NodeEvent said) => _wiring.Telemetry.Say(said);

    /// <summary>Returns the status of the node's replication barrier, or null if the node has stopped.</summary>
    /// <param name="start">Whether to start a new barrier first.</param>
    internal async Task<LinkBarrierStatus?> LinkBarrier(bool start)
    {
        var result = new TaskCompletionSource<LinkBarrierStatus>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.Actors.Sync.Tell(new QueryLinkBarrier(start, result), ActorRefs.NoSender);
        return await UnlessStopped(result.Task).ConfigureAwait(false);
    }

    private Task<SyncProgress?> QueryRepair(bool start)
    {
        var result = new TaskCompletionSource<SyncProgress>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.Actors.Sync.Tell(new QueryRepair(start, result), ActorRefs.NoSender);
        return UnlessStopped(result.Task);
    }

    // Returns null if the actor system terminates first, because a stopped actor never responds.
    private async Task<T?> UnlessStopped<T>(Task<T> response)
        where T : class? =>
        await Task.WhenAny(response, ActorSystem.WhenTerminated).ConfigureAwait(false) == response
            ? await response.ConfigureAwait(false)
            : null;

    /// <summary>Returns this node's view of the membership and its staged changes; null if it has stopped.</summary>
    internal Task<MembershipNow?> Membership() => Membership(static (ring, _) => MembershipNow.Of(ring));

    /// <summary>Returns the ring; null if this node is still changing it, or has stopped.</summary>
    public async Task<Ring?> SettledRing() =>
        await Membership().ConfigureAwait(false) is { Rings: { Next: null, Leaving.IsEmpty: true } rings }
            ? rings.Ring
            : null;

    /// <summary>Stages a membership change. Returns "" or an error message; null if the node has stopped.</summary>
    /// <param name="change">The change.</param>
    /// <param name="force">Whether a node that is reachable may be removed.</param>
    public Task<string?> Stage(MembershipChange change, bool force) =>
        Membership((ring, _) => ring.Stage(change, force)?.Message ?? "");

    /// <summary>Discards the changes staged on this node.</summary>
    internal Task<MembershipNow?> ClearStaged() => Membership(static (ring, _) =>
    {
        ring.Membership.Staged.Clear();
        return MembershipNow.Of(ring);
    });

    /// <summary>Returns the plan for the staged changes; null if the node has stopped.</summary>
    public Task<MembershipPlan?> Plan() => Membership(static (ring, _) => ring.Plan());

    /// <summary>Commits the staged changes. Returns the plan and "" or an error; null if the node has stopped.</summary>
    /// <param name="check">Validates the plan first: returns "" to accept it, or an error message.</param>
    public Task<Tuple<MembershipPlan, string>?> Commit(Func<MembershipPlan, string> check) => Membership((ring, effects) =>
    {
        var plan = ring.Plan();
        var error = check(plan);
        return Tuple.Create(plan, error.Length > 0 ? error : ring.Commit(plan, effects)?.Message ?? "");
    });

    /// <summary>Runs a function on the ring actor; returns null if the node has stopped.</summary>
    internal async Task<T?> Membership<T>(Func<ClusterViewManager, Effects, T> query)
        where T : class?
    {
        var receiver = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.Actors.Ring.Tell(
            new RunOnRing((ring, effects) => receiver.SetResult(query(ring, effects))), ActorRefs.NoSender);
        return await UnlessStopped(receiver.Task).ConfigureAwait(false);
    }

    private void Begin(ClientRequest request, IOutcomeReceiver receiver)
    {
        lock (_pendingLock) _pending.Add(receiver, request);
        if (request is WatchRequest watch) _wiring.Watches.Submit(watch, receiver);
        else if (request is BucketAdminRequest or FinalizeRequest or PauseHealingRequest)
            _wiring.Actors.Ring.Tell(new Submission(request, receiver));
        else _wiring.Actors.Coordinator.Tell(_wiring.Submission(request, receiver), ActorRefs.NoSender);
        if (ActorSystem.WhenTerminated.IsCompleted) FailPending();
    }

    private void FailPending()
    {
        KeyValuePair<IOutcomeReceiver, ClientRequest>[] pending;
        lock (_pendingLock) pending = [.. _pending];
        foreach (var (receiver, request) in pending)
            receiver.Complete(ConsistentRequests.Interrupted(request, $"{Self} has stopped."));
    }

    private static async Task<NodeIdentity> Identify(IStorageEngine store, BootstrapConfig bootstrap, NodeClock clock)
    {
        try
        {
            return await NodeIdentity.Advance(store, bootstrap, clock.Now).ConfigureAwait(false);
        }
        catch (StoreFailedException fault)
        {
            throw new DynamoStartException($"The store cannot be written: {fault.Message}");
        }
    }
}

/// <summary>The exception thrown when a node cannot start.</summary>
/// <param name="sentence">The error message for the operator.</param>
internal sealed class DynamoStartException(string sentence) : Exception(sentence);

/// <summary>The exception thrown when a port cannot be bound.</summary>
/// <param name="sentence">The error message, which names the port.</param>
internal sealed class PortException(string sentence) : Exception(sentence);
