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

/// <summary>A Dynamo node in an actor system: the way in for whoever is in the same process. Thread-safe.</summary>
/// <remarks>
/// Other actor systems send commands to <c>/user/dynamo/kv</c>. Clients use <c>/user/dynamo/client</c>, and other nodes
/// <c>/user/dynamo/link</c>.
/// </remarks>
public sealed class DynamoSystem
{
    private readonly NodeWiring _wiring;
    private readonly ConcurrentDictionary<IAnswer, byte> _waiting = new();
    private readonly Action<IAnswer> _forget, _leave;

    private DynamoSystem(ActorSystem system, NodeWiring wiring)
    {
        ActorSystem = system;
        _wiring = wiring;
        _forget = answer => _waiting.TryRemove(answer, out _);
        _leave = answer =>
        {
            _forget(answer);
            wiring.Requests.Leave();
        };
        // What lies in a mailbox when its actor stops reaches nobody; without this its caller would wait for ever.
        _ = system.WhenTerminated.ContinueWith(
            _ => AnswerAll(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    /// <summary>The actor system that the node lives in.</summary>
    public ActorSystem ActorSystem { get; }

    /// <summary>The node.</summary>
    public NodeId Self => _wiring.Self;

    /// <summary>The cluster as it was founded.</summary>
    public Founding Founding => _wiring.Founding;

    /// <summary>The ring in force.</summary>
    public Ring Ring => _wiring.Ring;

    /// <summary>The node's store.</summary>
    public IStorageEngine Store => _wiring.Store;

    /// <summary>The cluster as the node sees it now.</summary>
    public ClusterView View => _wiring.View!;

    /// <summary>Requests being coordinated here.</summary>
    public int RequestsInFlight => _wiring.RequestsInFlight;

    /// <summary>The node's actor system, such as <c>akka.tcp://dynamo@127.0.0.1:9001</c>.</summary>
    public string Address => ((ExtendedActorSystem)ActorSystem).Provider.DefaultAddress.ToString();

    /// <summary>Never ends. A node needs no new actor system because of Akka.Cluster; programs that wait for it need not.</summary>
    public Task LeftBehind { get; } = new TaskCompletionSource().Task;

    /// <summary>
    /// Ends when the node joins again under its old name, and what its store holds is of the time before: the actor system must
    /// end, the store be emptied, these changes be put into it, and a new actor system be started over it.
    /// </summary>
    /// <remarks>Until then the node takes no part, and says so. What was deleted meanwhile would come back with the old rows.</remarks>
    public Task<IReadOnlyList<StoreChange>> StartsOver => _wiring.StartsOver.Task;

    /// <summary>Starts a node's actors.</summary>
    /// <param name="system">An actor system with the settings of <see cref="AkkaSettings"/>.</param>
    /// <param name="options">What the node must know.</param>
    /// <param name="store">Its store; whoever opened it disposes it, after the actor system has ended.</param>
    /// <param name="backup">The backup that the node is being restored from, which its opener disposes when that is over; null for none.</param>
    /// <exception cref="DynamoStartException">The node cannot start; one sentence says why.</exception>
    public static async Task<DynamoSystem> StartAsync(
        ActorSystem system, DynamoActorOptions options, IStorageEngine store, IStorageEngine? backup = null)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(store);
        // It adds defaults to the system's settings, which is no thread's alone: another extension that does so at the same time loses its own.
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

    /// <summary>How far it has come with the backup that the node is being restored from; null when there is none.</summary>
    public RestoreProgress? Restore => _wiring.Restore;

    /// <summary>Ends when nothing reads the backup any more.</summary>
    public Task Restored => _wiring.Restored.Task;

    /// <summary>The mark of a backup that is taken of the node now.</summary>
    public BackupMark MarkBackup() => BackupMark.Of(View, Founding, _wiring.Clock.Now);

    /// <summary>Tells the other nodes where this one serves HTTP.</summary>
    public void AnnounceHttp(string url) => _wiring.HttpUrl = url;

    /// <summary>Carries out a get, put or delete; always ends in an outcome.</summary>
    public Task<Outcome> Execute(ClientRequest request)
    {
        if (_wiring.Requests.Enter() is { } refusal) return Task.FromResult<Outcome>(refusal);
        var answer = new TaskAnswer(_leave);
        Begin(request, answer);
        return answer.Task;
    }

    /// <summary>Why a request that came now would be refused as too much, which is then counted; null when it would be taken.</summary>
    public Overloaded? Refusal() => _wiring.Requests.Refusal();

    /// <summary>
    /// Carries out a listing, page by page; the last item is a <see cref="Listing"/> with Last set, or a failure. A page is got
    /// when it is asked for.
    /// </summary>
    public async IAsyncEnumerable<Outcome> List(
        ListRequest request, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        var pages = Channel.CreateUnbounded<Outcome>(new UnboundedChannelOptions { SingleReader = true });
        var answer = new PagesAnswer(page => pages.Writer.TryWrite(page));
        var isOver = false;
        Begin(request with { WaitsForReader = true }, answer);
        try
        {
            await foreach (var page in pages.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
            {
                isOver = page is not Listing { Last: false };
                yield return page;
                if (isOver) yield break;
                _wiring.Coordinator.Tell(new ReadOn(answer), ActorRefs.NoSender);
            }
        }
        finally
        {
            _forget(answer);
            if (!isOver) _wiring.Coordinator.Tell(new LeaveListing(answer), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Sets a bucket's properties on every node (null resets them): "" once durable here, else one sentence.
    /// </summary>
    public async Task<string> SetProperties(string bucket, BucketProperties? properties)
    {
        var done = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.RingActor.Tell(new SetProperties(bucket, properties, done), ActorRefs.NoSender);
        var first = await Task.WhenAny(done.Task, ActorSystem.WhenTerminated).ConfigureAwait(false);
        return first == done.Task ? await done.Task.ConfigureAwait(false) : $"{Self} has stopped.";
    }

    /// <summary>
    /// Begins to compare this node's replicas with those of all other owners: how that stands then; null when the node has
    /// stopped.
    /// </summary>
    public Task<SyncProgress?> Repair()
    {
        var answer = new ProgressAnswer();
        return AskSync(new Repair(answer), answer);
    }

    /// <summary>
    /// What anti-entropy has done here, and what is left of a repair; null when the node has stopped.
    /// </summary>
    public Task<SyncProgress?> RepairProgress()
    {
        var answer = new ProgressAnswer();
        return AskSync(new RepairProgress(answer), answer);
    }

    /// <summary>Where a node serves HTTP as far as this one knows; "" when it does not know.</summary>
    public string HttpUrlOf(NodeId node) =>
        node == Self ? _wiring.HttpUrl : _wiring.Peers.GetValueOrDefault(node)?.HttpUrl ?? "";

    /// <summary>How the link with another cluster stands, and what somebody must know who makes one.</summary>
    public LinkStanding Link
    {
        get
        {
            var (progress, behind) = _wiring.Telemetry.Linked;
            var addresses = _wiring.Peers.Values.Select(static peer => Contact.Parse(peer.Address)).OfType<Contact>().Select(static contact => contact.ToString());
            return LinkStanding.Of(View, [.. addresses], progress, behind);
        }
    }

    /// <summary>Who says that it is a node of this cluster, and was refused here in the last ten seconds.</summary>
    public IReadOnlyList<RefusedNode> Refused => _wiring.Refused;

    /// <summary>Monotonic counters by name.</summary>
    public ImmutableSortedDictionary<string, long> Counters() => _wiring.Counters();

    /// <summary>Every number that the node tells of itself now.</summary>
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

    private async Task<SyncProgress?> AskSync(object question, ProgressAnswer answer)
    {
        _wiring.Sync.Tell(question, ActorRefs.NoSender);
        return await Task.WhenAny(answer.Task, ActorSystem.WhenTerminated).ConfigureAwait(false) == answer.Task ? await answer.Task.ConfigureAwait(false) : null;
    }

    /// <summary>The membership as this node knows it, and what is staged here; null when the node has stopped.</summary>
    public Task<MembershipNow?> Membership() => Membership(static (ring, _) => MembershipNow.Of(ring));

    /// <summary>Stages a change of the membership: "" or one sentence; null when the node has stopped.</summary>
    /// <param name="change">The change.</param>
    /// <param name="force">Whether a node that is reachable may be removed.</param>
    public Task<string?> Stage(MembershipChange change, bool force) => Membership((ring, _) => ring.Stage(change, force));

    /// <summary>Forgets what is staged at this node.</summary>
    public Task<MembershipNow?> ClearStaged() => Membership(static (ring, _) =>
    {
        ring.Membership.Staged.Clear();
        return MembershipNow.Of(ring);
    });

    /// <summary>What committing the staged changes would do; null when the node has stopped.</summary>
    public Task<MembershipPlan?> Plan() => Membership(static (ring, _) => ring.Plan());

    /// <summary>Commits what is staged: the plan that is carried out, or a sentence; null when the node has stopped.</summary>
    /// <param name="check">Looks at the plan first: "" lets it pass, a sentence refuses it.</param>
    public Task<Tuple<MembershipPlan, string>?> Commit(Func<MembershipPlan, string> check) => Membership((ring, effects) =>
    {
        var plan = ring.Plan();
        var error = check(plan);
        return Tuple.Create(plan, error.Length > 0 ? error : ring.Commit(plan, effects));
    });

    /// <summary>Asks about the membership, or changes it; null when the node has stopped.</summary>
    internal async Task<T?> Membership<T>(Func<RingKeeper, Effects, T> question)
        where T : class
    {
        var answer = new TaskCompletionSource<T?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _wiring.RingActor.Tell(new AskMembership((ring, effects) => answer.SetResult(question(ring, effects))), ActorRefs.NoSender);
        var first = await Task.WhenAny(answer.Task, ActorSystem.WhenTerminated).ConfigureAwait(false);
        return first == answer.Task ? await answer.Task.ConfigureAwait(false) : null;
    }

    private void Begin(ClientRequest request, IAnswer answer)
    {
        _waiting.TryAdd(answer, 0);
        _wiring.Coordinator.Tell(_wiring.Ask(request, answer), ActorRefs.NoSender);
        if (ActorSystem.WhenTerminated.IsCompleted) AnswerAll();
    }

    private void AnswerAll()
    {
        foreach (var answer in _waiting.Keys) answer.Give(new NotReady($"{Self} has stopped."));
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

/// <summary>A node cannot start; the message is one sentence for its operator.</summary>
/// <param name="sentence">Why.</param>
public sealed class DynamoStartException(string sentence) : Exception(sentence);

/// <summary>A port cannot be listened on; the message is one sentence that names it.</summary>
/// <param name="sentence">Why.</param>
public sealed class PortException(string sentence) : Exception(sentence);
