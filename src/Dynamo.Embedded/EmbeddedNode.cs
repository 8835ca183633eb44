using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Dynamo.Core;
using Dynamo.Core.Admission;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Core.Coordination;
using Dynamo.Core.Linking;
using Dynamo.Core.Membership;
using Dynamo.Platform;
using Dynamo.Storage;
using Dynamo.Telemetry;

namespace Dynamo.Embedded;

/// <summary>A running embedded node: one thread that drives the state machines and executes their effects.</summary>
internal sealed class EmbeddedNode : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);
    private readonly object _gate = new();
    private readonly DynamoNode _node;
    private readonly IStorageEngine _store;
    private readonly string? _folder;
    private SqliteEngine? _backup;
    private readonly EmbeddedNetwork _network;
    private readonly NodeClock _clock;
    private readonly Action<EmbeddedNode, IReadOnlyList<StoreChange>> _wipeAndRestart;
    private readonly Effects _effects = new();
    private readonly Dictionary<RequestId, (Action<Outcome> Respond, ClientRequest? Request)> _clients = [];
    private readonly Thread _thread;
    private readonly ITimer? _wakeUp;
    private readonly bool _hasLog;
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _started = new();
    private List<Action<Instant>> _inbox = [];
    private List<Action<Instant>> _batch = [];
    private ClusterView? _reportedView;
    private Instant _lastSampled;

    // Sampled before each input, so that the store rejects a write based on a read of a change that then failed.
    private long _failedTransactionsAtStep;

    // Admission control runs before the inbox, because rejecting a queued request would be as slow as serving it.
    private int _inFlight, _rejectedCount;
    private volatile int _concurrencyLimit;
    private bool _stopping;

    /// <summary>Creates a node without starting it.</summary>
    /// <param name="self">The node's name.</param>
    /// <param name="bootstrap">The cluster's bootstrap configuration.</param>
    /// <param name="store">The storage engine, which the node disposes.</param>
    /// <param name="network">The cluster's network.</param>
    /// <param name="clock">The cluster's clock.</param>
    /// <param name="options">The cluster's options.</param>
    /// <param name="wipeAndRestart">Called on the node's thread to restart it with only the given changes stored.</param>
    /// <param name="folder">The data directory; null for in-memory storage.</param>
    public EmbeddedNode(
        NodeId self, BootstrapConfig bootstrap, IStorageEngine store, EmbeddedNetwork network, NodeClock clock, EmbeddedOptions options,
        Action<EmbeddedNode, IReadOnlyList<StoreChange>> wipeAndRestart, string? folder = null)
    {
        Self = self;
        _folder = folder;
        _backup = folder is null ? null : RestoredFolder.Open(folder);
        Backups = new BackupJob(folder, "embedded");
        _wipeAndRestart = wipeAndRestart;
        _concurrencyLimit = options.Settings.MaxRequestsInFlight;
        _hasLog = options.Log is not null;
        _store = store;
        _network = network;
        _clock = clock;
        // All nodes of a new embedded cluster run this version, so the protocol level needs no negotiation.
        if (store.MetadataEntry(MembershipMachine.MetadataName) is null && store.Partitions().Count == 0)
            store.Enqueue([MembershipMachine.Begun(options.Settings.FormatLevel)], static _ => { });
        if (StoreInfo.Of(store).Id is null)
            store.Enqueue([StoreInfo.Assign(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)), 0)], static _ => { });
        var entropy = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));
        var settings = DynamoDb.StoredVectors.AddTo(options.Settings) with
        {
            FinalizesUpgrades = true,
            Address = network.Address,
        };
        _node = new DynamoNode(self, bootstrap, ContextCodec.For(bootstrap), store, settings, entropy, _backup)
        {
            MonotonicTime = () => options.Time.GetElapsedTime(0),
        };
        Telemetry = new NodeTelemetry(
            self, bootstrap, "embedded", store,
            new TelemetryOptions { Log = options.Log, TraceKeys = options.TraceKeys, Time = options.Time });
        Telemetry.MaxHints = settings.MaxHintsPerOwner;
        if (store is SqliteEngine { RecoverySummary: { } summary })
            Telemetry.Say(new NodeEvent(EventLevel.Info, EventNames.StoreReplayed, "dynamo.store", summary, ("node", self)));
        Telemetry.SendToPeer = (to, message) => network.Send(self, to, message);
        Summaries = new SummaryCollector(self, Telemetry.Summarize, Telemetry.SendToPeer);
        TableMailbox = new(options.Time, DynamoDb.TableRuntime.NextUInt64(), Telemetry.SendToPeer);
        _thread = new Thread(Run) { Name = $"dynamo {self}", IsBackground = true };
        // Monitor.Wait counts real time, so any other clock has to wake the thread.
        if (options.Time != TimeProvider.System)
        {
            _wakeUp = options.Time.CreateTimer(
                _ => Post(static _ => { }), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        Post(now => _node.Start(now, _effects));
        // Messages queue in the inbox from now on, so nodes that are created together miss no initial messages.
        _network.Attach(this);
    }

    public NodeId Self { get; }

    public NodeTelemetry Telemetry { get; }

    public DynamoDb.TableMailbox TableMailbox { get; }

    public SummaryCollector Summaries { get; }

    public Ring Ring => _node.Ring;

    /// <summary>The members of the settled ring and of all later committed rings.</summary>
    public IEnumerable<NodeId> AllMembers => _node.Membership.State.Settled.Members
        .Concat(_node.Membership.History.Fold().Versions.Where(v => v.Number > _node.Membership.State.Settled.Number)
            .SelectMany(static version => version.Members))
        .Select(static member => member.Node).Distinct().Order();

    public IStorageEngine Store => _store;

    public BackupJob Backups { get; }

    /// <inheritdoc cref="DynamoNode.BackgroundShare"/>
    public double BackgroundShare => _node.BackgroundShare;

    /// <summary>The current, immutable view of the cluster.</summary>
    public ClusterView? View { get; private set; }

    /// <summary>Starts the node's thread, and waits until it has loaded the stored membership and properties.</summary>
    public void Start()
    {
        Telemetry.Say(new NodeEvent(
            EventLevel.Info, EventNames.NodeStarted, "dynamo.node", $"{Self} has started.",
            ("node", Self), ("version", Build.Version), ("cluster", _node.BootstrapConfig.ClusterName), ("runtime", "embedded"),
            ("storage", _store.Name), ("partitions", _node.BootstrapConfig.PartitionCount)));
        _thread.Start();
        Task.WaitAny(_started.Task, _stopped.Task);
    }

    public void Deliver(NodeId from, Message message)
    {
        if (message is SummaryGet or SummaryGetReply or EncryptionGet or EncryptionGetReply) Summaries.OnMessage(from, message);
        else if (message is CatalogInvalidate or CatalogInvalidateReply or ClientsActive)
            TableMailbox.OnMessage(from, message);
        else if (message is TopGet or TopGetReply) Telemetry.TopCollector.OnMessage(from, message);
        else Post(now => _node.OnMessage(from, message, now, _effects));
    }

    /// <summary>Queues a message from a node of the linked cluster.</summary>
    public void Deliver(ulong link, NodeId from, Message message) => Post(now => _node.OnMessage(link, from, message, now, _effects));

    /// <summary>The status of cross-cluster replication; null until the node has a view.</summary>
    public LinkStanding? Link => View is { } view ? LinkStanding.Of(view, [_network.Address], Telemetry.Linked.Progress, Telemetry.Linked.Behind) : null;

    /// <summary>Submits a request other than a listing. Returns false if the node has stopped.</summary>
    /// <remarks>Unless the request is rejected at once, the callback runs on the node's thread.</remarks>
    public bool Request(ClientRequest request, Action<Outcome> respond)
    {
        // A watch has its own limit, because it waits for seconds without using the node.
        if (request is WatchRequest)
            return Post(now => _clients[_node.Request(request, now, _effects)] = (respond, request));
        if (Interlocked.Increment(ref _inFlight) > _concurrencyLimit)
        {
            Interlocked.Decrement(ref _inFlight);
            var rejection = Reject();
            Telemetry.Top.Record(request, rejection, TimeSpan.Zero);
            respond(rejection);
            return true;
        }

        // Only the coordinator ends a trace.
        var activity = request is BucketAdminRequest or FinalizeRequest or PauseHealingRequest
            ? null
            : Telemetry.Arrived(request);
        var arrival = new Arrival(_clock.Now, activity is not null) { HasPassedDoor = true };
        if (Post(now =>
            {
                var id = _node.Request(request, now, _effects, arrival);
                _clients[id] = (Complete, request);
                Telemetry.Follow(id, activity);
            })) return true;
        activity?.Dispose();
        Interlocked.Decrement(ref _inFlight);
        return false;

        void Complete(Outcome outcome)
        {
            Interlocked.Decrement(ref _inFlight);
            Telemetry.Top.Record(request, outcome, _clock.Now - arrival.At);
            respond(outcome);
        }
    }

    /// <summary>Returns and counts a rejection if the node is at its concurrency limit; otherwise null.</summary>
    public Overloaded? RejectIfFull() => Volatile.Read(ref _inFlight) < _concurrencyLimit ? null : Reject();

    private Overloaded Reject()
    {
        Interlocked.Increment(ref _rejectedCount);
        return AdmissionControl.Refusal(Self);
    }

    public bool SetProperties(string bucket, BucketProperties? properties, Action<Outcome> respond) =>
        Post(now => _clients[_node.SetProperties(bucket, properties, now, _effects)] = (respond, null));

    /// <summary>Queries the state machines on the node's thread.</summary>
    /// <exception cref="ObjectDisposedException">The node stopped before the query ran.</exception>
    public async Task<T> Ask<T>(Func<DynamoNode, Instant, T> query)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Post(now => result.SetResult(query(_node, now)))
            && await Task.WhenAny(result.Task, _stopped.Task).ConfigureAwait(false) == result.Task)
            return await result.Task.ConfigureAwait(false);
        throw new ObjectDisposedException(Self.Name);
    }

    /// <summary>Runs an operation on the node's thread, executes its effects and returns its result.</summary>
    /// <exception cref="ObjectDisposedException">The node stopped before the operation ran.</exception>
    public Task<T> Change<T>(Func<DynamoNode, Instant, Effects, T> change) =>
        Ask((node, now) => change(node, now, _effects));

    /// <summary>Stops the node as if it had been killed. Requests in flight complete with a failure.</summary>
    public void Dispose() => Stop(graceful: false);

    /// <summary>Stops the node. A graceful stop records in the store that no data was lost.</summary>
    public void Stop(bool graceful)
    {
        _network.Detach(Self);
        lock (_gate)
        {
            if (_stopping) return;
            _stopping = true;
            Monitor.Pulse(_gate);
        }

        if (_thread.IsAlive) _thread.Join();
        _stopped.SetResult();
        DrainInbox();
        _node.Stop(_clock.Now, _effects);
        foreach (var effect in _effects.List)
            if (graceful && effect is Effect.Write write)
                _store.Enqueue(write.Changes, static _ => { }, _failedTransactionsAtStep);
        Backups.Dispose();
        _backup?.Dispose();
        Telemetry.Audit.Flush();
        Telemetry.Say(new NodeEvent(
            EventLevel.Info, EventNames.NodeStopped, "dynamo.node", $"{Self} has stopped.", ("node", Self), ("in_order", graceful)));
        Telemetry.Dispose();
        _store.Dispose();
        SendRepliesOnly();
        foreach (var (respond, request) in _clients.Values)
            respond(ConsistentRequests.Interrupted(request, $"{Self} was stopped."));
        _clients.Clear();
    }

    // Every queued request must get a response. The remaining inputs are passed to the state machines so that stopping
    // them fails those requests, but no effects other than replies are executed.
    [SuppressMessage("Design", "CA1031", Justification = "One failing input must not leave the others unanswered.")]
    private void DrainInbox()
    {
        foreach (var input in (IEnumerable<Action<Instant>>)[.. _batch, .. _inbox])
        {
            try
            {
                input(_clock.Now);
            }
            catch (Exception fault)
            {
                LogFault(fault);
            }
        }

        SendRepliesOnly();
        _effects.Clear();
    }

    private void SendRepliesOnly()
    {
        foreach (var effect in _effects.List)
            if (effect is Effect.Reply reply && _clients.Remove(reply.Request, out var client))
                client.Respond(reply.Outcome);
    }

    private bool Post(Action<Instant> input)
    {
        lock (_gate)
        {
            if (_stopping) return false;
            _inbox.Add(input);
            if (_inbox.Count == 1) Monitor.Pulse(_gate);
            return true;
        }
    }

    private void Run()
    {
        while (Take())
        {
            foreach (var input in _batch)
            {
                Step(input);
                _concurrencyLimit = _node.DoorLimit;
            }

            _batch.Clear();
            if (_clock.Now >= _node.Deadline) Step(now => _node.OnTime(now, _effects));
            if (_backup is { } backup && _node.Restore is { IsOver: true }) DiscardBackup(backup);
            for (var count = Interlocked.Exchange(ref _rejectedCount, 0); count > 0; count--)
                Telemetry.Observe(new Observation.Shed(ShedPlace.Door));
            PublishState();
            _started.TrySetResult();
        }

        _wakeUp?.Dispose();
    }

    private void DiscardBackup(SqliteEngine backup)
    {
        _backup = null;
        RestoredFolder.Discard(_folder!, backup);
    }

    // Waits for input or the state machines' next deadline. Returns false when the node is stopping.
    private bool Take()
    {
        lock (_gate)
        {
            while (!_stopping && _inbox.Count == 0)
            {
                var wait = _node.Deadline == Instant.Never ? MaxWait : _node.Deadline - _clock.Now;
                if (wait <= TimeSpan.Zero) break;
                _wakeUp?.Change(wait < MaxWait ? wait : MaxWait, Timeout.InfiniteTimeSpan);
                // Monitor.Wait truncates to milliseconds, so without rounding up this loop would spin for the last one.
                Monitor.Wait(_gate, (int)Math.Ceiling((wait < MaxWait ? wait : MaxWait).TotalMilliseconds));
            }

            (_inbox, _batch) = (_batch, _inbox);
            return !_stopping;
        }
    }

    [SuppressMessage("Design", "CA1031", Justification = "One failing input must not stop the node's thread.")]
    private void Step(Action<Instant> input)
    {
        _failedTransactionsAtStep = _store.FailedTransactions;
        try
        {
            input(_clock.Now);
            // Other threads must see a change before the response or message that confirms it.
            View = _node.View;
            ExecuteEffects();
        }
        catch (StoreFailedException)
        {
            // The store reports the failure in its own status. The input is treated like a lost message.
            _effects.Clear();
        }
        catch (Exception fault)
        {
            _effects.Clear();
            LogFault(fault);
        }
    }

    private void LogFault(Exception fault)
    {
        if (_hasLog)
            Telemetry.Say(new NodeEvent(
                EventLevel.Error, EventNames.Fault, "dynamo.node", "An input was dropped because of an internal error.",
                ("node", Self), ("fault", fault)));
        else
            Console.Error.WriteLine($"{Self}: {fault}");
    }

    // Publishes the view and updates the gauges. An unchanged view is the same instance.
    private void PublishState()
    {
        View = _node.View;
        Telemetry.RequestsInFlight = _node.RequestsInFlight;
        if (View is { } view && !ReferenceEquals(view, _reportedView)) Telemetry.OnView(_reportedView = view);
        if (_clock.Now - _lastSampled < MaxWait) return;
        _lastSampled = _clock.Now;
        Telemetry.Look();
        var linked = _node.Link;
        Telemetry.Linked = (linked, linked?.BehindAt(_lastSampled) ?? default);
    }

    private void ExecuteEffects()
    {
        foreach (var effect in _effects.List)
        {
            switch (effect)
            {
                case Effect.Send send when RemoteCluster.IsRemoteNode(send.To):
                    if (_node.View?.Rings?.Link is { } link && !_network.IsRemoteClusterUnreachable)
                        EmbeddedLinks.Send(link, Self, RemoteCluster.UnqualifiedNameOf(send.To), send.Message);
                    break;
                case Effect.Send send:
                    _network.Send(Self, send.To, send.Message);
                    break;
                case Effect.Write write:
                    var id = write.Id;
                    _store.Enqueue(write.Changes, result => Post(now => _node.OnWritten(id, result, now, _effects)), _failedTransactionsAtStep);
                    break;
                case Effect.Reply reply when _clients.TryGetValue(reply.Request, out var client):
                    if (reply.Outcome is not Listing { Last: false }) _clients.Remove(reply.Request);
                    client.Respond(reply.Outcome);
                    break;
                case Effect.StartOver over:
                    _wipeAndRestart(this, over.First);
                    break;
                case Effect.Observe observe:
                    Telemetry.Observe(observe.Observation);
                    TableMailbox.OnObserved(observe.Observation, _reportedView);
                    break;
            }
        }

        _effects.Clear();
    }

    /// <summary>Starts a listing whose pages are produced on demand. Returns null if the node has stopped.</summary>
    /// <remarks>A listing may last minutes, so it does not count towards the concurrency limit.</remarks>
    public EmbeddedListing? List(ListRequest request, Action<Outcome> respond)
    {
        var listing = new EmbeddedListing(this);
        var activity = Telemetry.Arrived(request);
        var arrival = new Arrival(_clock.Now, activity is not null);
        if (Post(now =>
            {
                listing.Request = _node.Request(request with { WaitsForReader = true }, now, _effects, arrival);
                _clients[listing.Request] = (respond, request);
                Telemetry.Follow(listing.Request, activity);
            })) return listing;
        activity?.Dispose();
        return null;
    }

    /// <summary>Requests a listing's next page.</summary>
    public void RequestNextPage(EmbeddedListing listing) => Post(now => _node.ReadOn(listing.Request, now, _effects));

    /// <summary>Cancels a listing.</summary>
    public void CancelListing(EmbeddedListing listing) => Post(now =>
    {
        if (_clients.Remove(listing.Request)) _node.Leave(listing.Request, now, _effects);
    });
}

/// <summary>The reader's handle to a listing in progress.</summary>
internal sealed class EmbeddedListing(EmbeddedNode node) : IDisposable
{
    /// <summary>The listing's request ID. Accessed only on the node's thread.</summary>
    public RequestId Request { get; set; }

    /// <summary>Requests the next page.</summary>
    public void RequestNextPage() => node.RequestNextPage(this);

    /// <summary>Cancels the listing if it has not finished.</summary>
    public void Dispose() => node.CancelListing(this);
}

/// <summary>The <see cref="SteadyClock"/> that the nodes of a cluster share.</summary>
internal sealed class NodeClock(TimeProvider time)
{
    private readonly SteadyClock _clock = new(time);

    public Instant Now => new(_clock.Now);
}

/// <summary>Opens and deletes the data directories of embedded nodes.</summary>
internal static class NodeFolder
{
    /// <exception cref="StorageOpenException">The directory is unusable or belongs to another node.</exception>
    public static IStorageEngine Open(string path, NodeId node, BootstrapConfig bootstrap, BufferLimits? buffer)
    {
        RestoredFolder.ThrowIfUnfinished(path);
        DataFolder.Claim(path, "embedded", node, bootstrap);
        return SqliteEngine.Open(new SqliteOptions { Folder = path, Buffer = buffer });
    }

    /// <exception cref="StorageOpenException">The directory cannot be deleted.</exception>
    public static void Wipe(string path)
    {
        try
        {
            if (Directory.Exists(path)) Directory.Delete(path, recursive: true);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new StorageOpenException($"The data directory {path} cannot be deleted: {fault.Message}");
        }
    }
}
