using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using Dynamo.Core.Linking;
using Dynamo.Core.Safety;
using Dynamo.Storage;

namespace Dynamo.Telemetry;

/// <summary>A node's telemetry, which turns state machine observations into metrics, traces and log events.</summary>
/// <remarks>
/// <code>
///   observations --> NodeCounters --> NodeReading --> /metrics, /stats, the meter
///        |`--------> RequestTraces -> activities
///        `---------> EventWatch ----> the runtime's log
/// </code>
/// Both runtimes use this class. All members are thread-safe.
/// </remarks>
internal sealed class NodeTelemetry : IDisposable
{
    private static readonly TimeSpan ReadingLifetime = TimeSpan.FromMilliseconds(250);
    private readonly Lock _lock = new();
    private readonly Lock _eventsLock = new();
    private readonly Lock _readLock = new();
    private readonly NodeCounters _counters = new();
    private readonly IStorageEngine _store;
    private readonly TelemetryOptions _options;
    private readonly NodeId _self;
    private readonly RequestTraces _traces;
    private readonly EventWatch _events;
    private readonly TrafficHistory _traffic;
    private readonly TransferMeter _transfers;
    private readonly DynamoDbCalls _dynamoDbCalls;
    private readonly VectorHealth _vectors;
    private readonly DiskHealth _disk;
    private readonly ConcurrentDictionary<string, CertificateExpiry> _certificates = new();
    private volatile ClusterView? _view;
    private volatile Dictionary<string, long> _unreachableSince = [];
    private volatile int _requestsInFlight;
    private volatile Tuple<LinkProgress, TimeSpan>? _linked;
    private volatile string? _stall;

    // Replica reads and writes that have not been added to _counters yet.
    private long _replicaReads, _replicaWrites;
    private (long At, NodeReading? Reading) _last;

    /// <summary>Creates a node's telemetry and registers it with the meter.</summary>
    /// <remarks>The store is read until this instance is disposed. The runtime is "akka" or "embedded".</remarks>
    public NodeTelemetry(NodeId self, BootstrapConfig bootstrap, string runtime, IStorageEngine store,
        TelemetryOptions options)
    {
        (_self, _store, _options, Runtime) = (self, store, options, runtime);
        (Cluster, Node) = (bootstrap.ClusterName, self.Name);
        _traces = new RequestTraces(Cluster, Node, options.TraceKeys);
        _events = new EventWatch(Node, Say, options.Time);
        _traffic = new TrafficHistory(options.Time, ReadRequestTimes);
        _transfers = new TransferMeter(options.Time);
        _dynamoDbCalls = new DynamoDbCalls(options.Time);
        Tables = new TableDirectory(options.Time, _dynamoDbCalls);
        Audit = new AuditLog(Node, options.Time, Say);
        Health = new HealthRegistry(Node);
        _vectors = new VectorHealth(Node, options.Time);
        Health.Register("vectors", _vectors.Findings);
        _disk = new DiskHealth(Node, store as IDiskErrors, Say, options.Time);
        Health.Register("disk_errors", _disk.Findings);
        HealthGauge = new HealthGauge(Health);
        Top = new TopRecorder(Node, options.Time);
        TopCollector = new TopCollector(self, Top, (to, message) => SendToPeer(to, message));
        store.Watch((took, writes) => NodeMeter.RecordCommit(this, took, writes));
        NodeMeter.Add(this);
    }

    public string Cluster { get; }

    public string Node { get; }

    internal TimeProvider Time => _options.Time;

    /// <summary>The runtime: "akka" or "embedded".</summary>
    public string Runtime { get; }

    /// <summary>The number of requests being coordinated, set by the runtime.</summary>
    public int RequestsInFlight
    {
        get => _requestsInFlight;
        set => _requestsInFlight = value;
    }

    /// <summary>Cross-cluster replication progress and lag, set by the runtime about once a second.</summary>
    public (LinkProgress? Progress, TimeSpan Behind) Linked
    {
        get => _linked is { } linked ? (linked.Item1, linked.Item2) : default;
        set
        {
            _linked = value.Progress is { } progress ? Tuple.Create(progress, value.Behind) : null;
            if (_options.Log is null) return;
            lock (_eventsLock) _events.On(value.Progress);
        }
    }

    /// <summary>Counters of the messages sent to peer nodes, updated by a runtime that has peer connections.</summary>
    public LinkTraffic Link { get; } = new();

    /// <summary>The store's error or stall, or null if it works.</summary>
    internal string? StorageError => _stall ?? _store.Error;

    /// <summary>Whether the store's writes survive a power failure.</summary>
    internal bool IsStoreSynced => _store.UnsyncedSetting is null;

    internal SerialStages Stages { get; } = new();

    /// <summary>The cluster's DynamoDB tables.</summary>
    internal TableDirectory Tables { get; }

    internal AuditLog Audit { get; }

    internal HealthRegistry Health { get; }

    internal HealthGauge HealthGauge { get; }

    /// <summary>The limit of hints per owner, set by the runtime.</summary>
    internal long? MaxHints { get; set; }

    internal TopRecorder Top { get; }

    internal TopCollector TopCollector { get; }

    /// <summary>The function that sends a message to another node, set by the runtime.</summary>
    internal Action<NodeId, Message> SendToPeer { get; set; } = static (_, _) => { };

    /// <summary>Records an observation in the metrics and traces, and logs it if it concerns an operator.</summary>
    public void Observe(Observation observation)
    {
        // These two occur several times per request and are neither logged nor traced, so they bypass the lock.
        if (observation is Observation.ReplicaRead)
        {
            Interlocked.Increment(ref _replicaReads);
            return;
        }

        if (observation is Observation.ReplicaWritten)
        {
            Interlocked.Increment(ref _replicaWrites);
            return;
        }

        if (observation is Observation.TransferProgress progress)
        {
            lock (_lock) _transfers.Add(progress);
            return;
        }

        if (observation is Observation.HealthReported health)
        {
            Report(health);
            return;
        }

        if (observation is Observation.StoreStalled stall) _stall = stall.Error;
        if (observation is Observation.StoreSlow slow) _disk.On(slow);
        lock (_lock) _counters.Count(observation);
        if (observation is Observation.RequestEnded ended) NodeMeter.RecordRequest(this, ended);
        else _vectors.On(observation);
        _traces.Observe(observation);
        if (_options.Log is null || !EventWatch.MayLog(observation)) return;
        lock (_eventsLock) _events.On(observation);
    }

    /// <summary>Starts the trace activity for an incoming request; returns null if it is not traced.</summary>
    public Activity? Arrived(ClientRequest request) => _traces.Begin(request);

    /// <summary>Associates an activity with the request id that later observations carry.</summary>
    public void Follow(RequestId request, Activity? activity) => _traces.Follow(request, activity);

    /// <summary>Records the node's new view of the cluster and logs the changes.</summary>
    public void OnView(ClusterView view)
    {
        _view = view;
        _unreachableSince = view.Everybody.Where(node => !view.IsReachable(node)).ToDictionary(
            static node => node.Name, node => _unreachableSince.GetValueOrDefault(node.Name, Time.GetTimestamp()));
        if (_options.Log is null) return;
        lock (_eventsLock) _events.On(view);
    }

    /// <summary>Returns the time for which each unreachable member has been so, since this process started.</summary>
    internal Dictionary<string, double> UnreachableSeconds() => _unreachableSince.ToDictionary(
        static peer => peer.Key, peer => Math.Ceiling(Time.GetElapsedTime(peer.Value).TotalSeconds));

    /// <summary>Samples traffic and store health, and logs repeated events that are due. Call every second.</summary>
    public void Look()
    {
        _traffic.Advance();
        Top.Advance();
        Audit.Advance();
        _disk.Check();
        if (_options.Log is null) return;
        var error = StorageError;
        lock (_eventsLock) _events.Check(error);
    }

    /// <summary>Records the certificate that a listener presents from now on.</summary>
    internal void ReportCertificate(CertificateExpiry certificate) => _certificates[certificate.Listener] = certificate;

    /// <summary>Records a call of the DynamoDB API.</summary>
    internal void Record(DynamoDbCall call) =>
        NodeMeter.RecordDynamoDbCall(this, call with { Table = _dynamoDbCalls.Record(call) });

    /// <inheritdoc cref="DynamoDbCalls.RecordThrottled"/>
    internal void RecordThrottled(string table) => _dynamoDbCalls.RecordThrottled(table);

    /// <summary>Writes an event to the node's log.</summary>
    public void Say(NodeEvent said) => _options.Log?.Invoke(said);

    /// <summary>Returns a snapshot of all counters.</summary>
    public ImmutableSortedDictionary<string, long> Counters()
    {
        lock (_lock)
        {
            CountReplicas();
            return _counters.Snapshot();
        }
    }

    /// <summary>Returns a snapshot of all metrics.</summary>
    public NodeReading Read()
    {
        var view = _view;
        var rings = view?.Rings;
        var linked = Linked;
        var reading = new NodeReading
        {
            Linked = linked.Progress,
            LinkedBehind = linked.Behind,
            Node = Node,
            Cluster = Cluster,
            Runtime = Runtime,
            Counters = ImmutableSortedDictionary<string, long>.Empty,
            RequestsInFlight = _requestsInFlight,
            Link = Link.Counts,
            Stages = Stages,
            Engine = _store.Name,
            StorageError = StorageError,
            IsStoreStalled = _stall is not null,
            StoreFolder = (_store as IDiskUsage)?.Folder ?? "",
            Held = _store.Counts(),
            Store = _store.Measures(),
            Hints = _store.HintOwners().ToImmutableSortedDictionary(static o => o.Name, _store.HintCount),
            Peers = view is null ? ImmutableSortedDictionary<string, bool>.Empty
                : view.Everybody.Where(n => n != _self).ToImmutableSortedDictionary(static n => n.Name, view.IsReachable),
            IsServing = rings is { NotServingReason.Length: 0 },
            IsRefilling = NodeData.IsRefilling(view, _store),
            RingVersion = rings?.Settled.Number ?? 0,
            ProtocolLevelInUse = view?.AgreedLevel ?? 0,
            DynamoDbCalls = _dynamoDbCalls.Read(),
            ThrottledCalls = _dynamoDbCalls.ReadThrottled(),
            Tables = Tables,
            Health = HealthGauge,
            Certificates = [.. _certificates.Values.OrderBy(static c => c.Listener, StringComparer.Ordinal)],
            RingIsChanging = rings?.Next is not null,
            RingPartitions = view?.Ring.PartitionCount ?? 0,
            PartitionsOwned = view?.Ring.Share(_self) ?? 0,
        };
        lock (_lock)
        {
            CountReplicas();
            var requests = _counters.Requests;
            return reading with
            {
                Counters = _counters.Snapshot(),
                Took = requests.Took(),
                Siblings = requests.Siblings,
                BytesRead = requests.BytesRead,
                BytesWritten = requests.BytesWritten,
                TransfersLeft = _counters.TransfersLeft,
                Transfers = _transfers.Read(),
                ScrubAge = _counters.ScrubbedAt is { } scrubbedAt
                    ? _options.Time.GetUtcNow() - DateTimeOffset.UnixEpoch.AddMicroseconds(scrubbedAt.Microseconds)
                    : null,
                GroupsUnsettled = _counters.GroupsUnsettled,
                GroupsUnderReplicated = _counters.GroupsUnderReplicated,
                InvariantViolations = _counters.InvariantViolations,
                RowsCompared = _counters.RowsCompared,
                Transactions = _counters.Transactions,
                Unpublished = _counters.Unpublished,
                Watches = _counters.Watches,
                ClocksAhead = _counters.ClocksAhead.Where(clock => reading.Peers.ContainsKey(clock.Key.Name))
                    .ToImmutableSortedDictionary(static clock => clock.Key.Name, static clock => clock.Value.TotalSeconds),
            };
        }
    }

    /// <summary>Returns the node's part of the cluster overview, or null if its store cannot be read.</summary>
    internal NodeSummary? Summarize() => TryReadCached() is not { } reading ? null : new NodeSummary(
        Build.Version, reading.Held.Records - reading.Held.Tombstones, reading.Store.DiskBytes, reading.Store.FreeBytes,
        reading.Hints.Values.Sum(),
        reading.Certificates.IsEmpty
            ? null
            : new Instant(reading.Certificates.Min(static c => c.NotAfter.ToUnixTimeMilliseconds()) * 1000),
        _traffic.Read())
    {
        EncryptionKeyId = reading.Store.EncryptionKeyId ?? "",
    };

    /// <summary>Ends open activities and unregisters from the meter. Call before disposing the store.</summary>
    public void Dispose()
    {
        NodeMeter.Remove(this);
        _traces.Dispose();
    }

    private void Report(Observation.HealthReported health) => Health.Register(health.Component, () => health.Findings);

    private ImmutableArray<RequestTimes> ReadRequestTimes()
    {
        lock (_lock) return _counters.Requests.Took();
    }

    // The caller must hold _lock.
    private void CountReplicas() => _counters.CountReplicas(Interlocked.Exchange(ref _replicaReads, 0), Interlocked.Exchange(ref _replicaWrites, 0));

    // A listener polls each metric separately; a cached snapshot keeps them consistent and reads the store once.
    internal NodeReading? TryReadCached()
    {
        lock (_readLock)
        {
            if (_last.Reading is { } reading && Stopwatch.GetElapsedTime(_last.At) < ReadingLifetime) return reading;
            try
            {
                _last = (Stopwatch.GetTimestamp(), Read());
            }
            catch (Exception fault) when (fault is ObjectDisposedException or StoreFailedException)
            {
                // The node is stopping or its store is unreadable, so it reports no metrics.
                _last = default;
            }

            return _last.Reading;
        }
    }
}

/// <summary>The logging and tracing options of a node.</summary>
internal sealed record TelemetryOptions
{
    /// <summary>Options that log nothing and omit keys from traces.</summary>
    public static readonly TelemetryOptions Quiet = new();

    /// <summary>The event callback; null (the default) logs nothing.</summary>
    /// <remarks>It is called from any thread, and must return quickly and never throw.</remarks>
    public Action<NodeEvent>? Log { get; init; }

    /// <summary>Whether traces include keys as well as buckets. Off by default: keys may be personal data.</summary>
    public bool TraceKeys { get; init; }

    /// <summary>The clock used to rate-limit log events and to sample the traffic history.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}
