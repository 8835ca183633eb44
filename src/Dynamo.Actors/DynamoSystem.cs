using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Storage;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>A Dynamo node in an actor system, and its in-process API. Thread-safe.</summary>
/// <remarks>
/// Other actor systems send commands to <c>/user/dynamo/kv</c>. Clients use <c>/user/dynamo/client</c>, and other nodes
/// <c>/user/dynamo/link</c>.
/// </remarks>
public sealed class DynamoSystem
{
    private readonly NodeWiring _wiring;
    private readonly ConcurrentDictionary<IOutcomeReceiver, byte> _pending = new();
    private readonly Action<IOutcomeReceiver> _untrack, _release;

    private DynamoSystem(ActorSystem system, NodeWiring wiring)
    {
        ActorSystem = system;
        _wiring = wiring;
        _untrack = answer => _pending.TryRemove(answer, out _);
        _release = answer =>
        {
            _untrack(answer);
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
    public Founding Founding => _wiring.Founding;

    /// <summary>The current ring.</summary>
    public Ring Ring => _wiring.Ring;

    /// <summary>The node's store.</summary>
    public IStorageEngine Store => _wiring.Store;

    /// <summary>The cluster as the node sees it now.</summary>
    public ClusterView View => _wiring.View!;

    /// <summary>Requests being coordinated here.</summary>
    public int RequestsInFlight => _wiring.RequestsInFlight;

    /// <summary>The node's actor system, such as <c>akka.tcp://dynamo@127.0.0.1:9001</c>.</summary>
    public string Address => ((ExtendedActorSystem)ActorSystem).Provider.DefaultAddress.ToString();

    /// <summary>A task that never completes; kept for compatibility.</summary>
    public Task LeftBehind { get; } = new TaskCompletionSource().Task;

    /// <summary>Completes when the node rejoins under its old name and its stored data is stale.</summary>
    /// <remarks>
    /// The host must stop the actor system, erase the store, write the returned changes and start a new actor system.
    /// Until then the node reports that it is not serving, because its old rows could resurrect deleted keys.
    /// </remarks>
    public Task<IReadOnlyList<StoreChange>> StartsOver => _wiring.StartsOver.Task;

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
        // Loading an extension adds to the system's settings without a lock, so concurrent loads can lose defaults.
        _ = ClusterClientReceptionist.Get(system);
        var clock = new NodeClock(options.Time);
        var identity = await Identify(store, options.Founding, clock).ConfigureAwait(false);
        var wiring = new NodeWiring(options, store, clock, identity, backup, said => LineLogger.Write(system, said));
        _ = system.WhenTerminated.ContinueWith(
            _ => wiring.Telemetry.Dispose(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new DynamoRoot(wiring, ready)), DynamoRoot.Name);
        await ready.Task.ConfigureAwait(false);
        if (RequestThreads.Of(system, ClientProtocol.Dispatcher) is { } threads) store.AnswerThrough(threads.Lend);
        var node = new DynamoSystem(system, wiring);
        wiring.Log(
            EventLevel.Info, EventNames.NodeStarted, "dynamo.node", $"{node.Self} has started.",
            ("version", Build.Version), ("cluster", node.Founding.ClusterName), ("runtime", "akka"), ("storage", store.Name),
            ("partitions", node.Founding.PartitionCount), ("address", node.Address));
        return node;
    }

    /// <summary>The progress of the restore from a backup; null if there is none.</summary>
    public RestoreProgress? Restore => _wiring.Restore;

    /// <summary>Completes when the backup is no longer being read.</summary>
    public Task Restored => _wiring.Restored.Task;

    /// <summary>Returns the metadata for a backup taken now.</summary>
    public BackupMark MarkBackup() => BackupMark.Of(View, Founding, _wiring.Clock.Now);

    /// <summary>Sets the HTTP URL that this node advertises to its peers.</summary>
    public void AnnounceHttp(string url) => _wiring.HttpUrl = url;

    /// <summary>Executes a get, put or delete. Failures are returned as outcomes.</summary>
    public Task<Outcome> Execute(ClientRequest request)
    {
        if (_wiring.Requests.Enter() is { } rejection) return Task.FromResult<Outcome>(rejection);
        var answer = new TaskAnswer(_release);
        Begin(request, answer);
        return answer.Task;
    }

    /// <summary>Returns and counts the rejection that a request would get now; null if it would be admitted.</summary>
    public Overloaded? Refusal() => _wiring.Requests.PeekRejection();

    /// <summary>Streams a listing, fetching pages on demand.</summary>
    /// <remarks>The last item is a <see cref="Listing"/> with <c>Last</c> set, or a failure.</remarks>
    public async IAsyncEnumerable<Outcome> List(
        ListRequest request, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        var pages = Channel.CreateUnbounded<Outcome>(new UnboundedChannelOptions { SingleReader = true });
        var answer = new PagesAnswer(page => pages.Writer.TryWrite(page));
        var isComplete = false;
        Begin(request with { WaitsForReader = true }, answer);
        try
        {
            await foreach (var page in pages.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
            {
                isComplete = page is not Listing { Last: false };
                yield return page;
                if (isComplete) yield break;
                _wiring.Coordinator.Tell(new ReadNextPage(answer), ActorRefs.NoSender);
            }
        }
        finally
        {
            _untrack(answer);
            if (!isComplete) _wiring.Coordinator.Tell(new CancelNodeListing(answer), ActorRefs.NoSender);
        }
    }

    /// <summary>Sets a bucket's properties cluster-wide; null resets them.</summary>
    /// <returns>"" once the change is durable on this node, otherwise an error message.</returns>
    public async Task<string> SetProperties(string bucket, BucketProperties? properties)
    {
        var done = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.RingActor.Tell(new SetProperties(bucket, properties, done), ActorRefs.NoSender);
        var first = await Task.WhenAny(done.Task, ActorSystem.WhenTerminated).ConfigureAwait(false);
        return first == done.Task ? await done.Task.ConfigureAwait(false) : $"{Self} has stopped.";
    }

    /// <summary>Starts a repair that compares this node's replicas with those of all other owners.</summary>
    /// <returns>The initial progress; null if the node has stopped.</returns>
    public Task<SyncProgress?> Repair()
    {
        var answer = new ProgressAnswer();
        return QuerySync(new Repair(answer), answer);
    }

    /// <summary>Returns the progress of anti-entropy and of any repair; null if the node has stopped.</summary>
    public Task<SyncProgress?> RepairProgress()
    {
        var answer = new ProgressAnswer();
        return QuerySync(new RepairProgress(answer), answer);
    }

    /// <summary>Returns a node's advertised HTTP URL; "" if it is unknown.</summary>
    public string HttpUrlOf(NodeId node) =>
        node == Self ? _wiring.HttpUrl : _wiring.Peers.GetValueOrDefault(node)?.HttpUrl ?? "";

    /// <summary>The status of the cross-cluster link, and the details needed to create one.</summary>
    public LinkStanding Link
    {
        get
        {
            var (progress, behind) = _wiring.Telemetry.Linked;
            var addresses = _wiring.Peers.Values.Select(static peer => Contact.Parse(peer.Address)).OfType<Contact>().Select(static contact => contact.ToString());
            return LinkStanding.Of(View, [.. addresses], progress, behind);
        }
    }

    /// <summary>The peers whose handshakes this node rejected in the last 40 seconds.</summary>
    public IReadOnlyList<RefusedNode> Refused => _wiring.Refused;

    /// <summary>Monotonic counters by name.</summary>
    public ImmutableSortedDictionary<string, long> Counters() => _wiring.Counters();

    /// <summary>Returns a snapshot of the node's metrics.</summary>
    public NodeReading Reading() => _wiring.Telemetry.Read();

    /// <summary>Records the certificate that one of the node's listeners presents, for metrics and status.</summary>
    internal void ReportCertificate(CertificateExpiry certificate) => _wiring.Telemetry.ReportCertificate(certificate);

    /// <summary>Writes an event to the node's log.</summary>
    public void Say(NodeEvent said) => _wiring.Telemetry.Say(said);

    /// <summary>Returns the status of the node's replication barrier, or null if the node has stopped.</summary>
    /// <param name="start">Whether to start a new barrier first.</param>
    public async Task<LinkBarrierStatus?> LinkBarrier(bool start)
    {
        var result = new TaskCompletionSource<LinkBarrierStatus>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.Sync.Tell(new QueryLinkBarrier(start, result), ActorRefs.NoSender);
        var first = await Task.WhenAny(result.Task, ActorSystem.WhenTerminated).ConfigureAwait(false);
        return first == result.Task ? await result.Task.ConfigureAwait(false) : null;
    }

    private async Task<SyncProgress?> QuerySync(object query, ProgressAnswer answer)
    {
        _wiring.Sync.Tell(query, ActorRefs.NoSender);
        return await Task.WhenAny(answer.Task, ActorSystem.WhenTerminated).ConfigureAwait(false) == answer.Task ? await answer.Task.ConfigureAwait(false) : null;
    }

    /// <summary>Returns this node's view of the membership and its staged changes; null if it has stopped.</summary>
    public Task<MembershipNow?> Membership() => Membership(static (ring, _) => MembershipNow.Of(ring));

    /// <summary>Stages a membership change. Returns "" or an error message; null if the node has stopped.</summary>
    /// <param name="change">The change.</param>
    /// <param name="force">Whether a node that is reachable may be removed.</param>
    public Task<string?> Stage(MembershipChange change, bool force) => Membership((ring, _) => ring.Stage(change, force));

    /// <summary>Discards the changes staged on this node.</summary>
    public Task<MembershipNow?> ClearStaged() => Membership(static (ring, _) =>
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
        return Tuple.Create(plan, error.Length > 0 ? error : ring.Commit(plan, effects));
    });

    /// <summary>Runs a function on the ring actor; returns null if the node has stopped.</summary>
    internal async Task<T?> Membership<T>(Func<ClusterViewManager, Effects, T> query)
        where T : class
    {
        var answer = new TaskCompletionSource<T?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.RingActor.Tell(new AskMembership((ring, effects) => answer.SetResult(query(ring, effects))), ActorRefs.NoSender);
        var first = await Task.WhenAny(answer.Task, ActorSystem.WhenTerminated).ConfigureAwait(false);
        return first == answer.Task ? await answer.Task.ConfigureAwait(false) : null;
    }

    private void Begin(ClientRequest request, IOutcomeReceiver answer)
    {
        _pending.TryAdd(answer, 0);
        _wiring.Coordinator.Tell(_wiring.Ask(request, answer), ActorRefs.NoSender);
        if (ActorSystem.WhenTerminated.IsCompleted) FailPending();
    }

    private void FailPending()
    {
        foreach (var answer in _pending.Keys) answer.Complete(new NotReady($"{Self} has stopped."));
    }

    private static async Task<NodeIdentity> Identify(IStorageEngine store, Founding founding, NodeClock clock)
    {
        try
        {
            return await NodeIdentity.Take(store, founding, clock.Now).ConfigureAwait(false);
        }
        catch (StoreFailedException fault)
        {
            throw new DynamoStartException($"The store cannot be written: {fault.Message}");
        }
    }
}

/// <summary>The exception thrown when a node cannot start.</summary>
/// <param name="sentence">The error message for the operator.</param>
public sealed class DynamoStartException(string sentence) : Exception(sentence);

/// <summary>The exception thrown when a port cannot be bound.</summary>
/// <param name="sentence">The error message, which names the port.</param>
public sealed class PortException(string sentence) : Exception(sentence);
