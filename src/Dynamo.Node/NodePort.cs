using System.Collections.Immutable;
using Dynamo.Actors;
using Dynamo.Core;
using Dynamo.Core.Linking;
using Dynamo.Core.Restoring;
using Dynamo.Core.Safety;
using Dynamo.DynamoDb;
using Dynamo.Http;
using Dynamo.Storage;
using Dynamo.Telemetry;

namespace Dynamo.Node;

/// <summary>Adapts the node's actors for the HTTP layer, and outlives restarts of the actor system.</summary>
internal class NodePort(DynamoSystem initial, BackupJob backups) : IInternalNodePort, IBackupPort, ITablePort
{
    private volatile DynamoSystem _node = initial;
    private volatile bool _hasBeenReady;

    /// <summary>The actors that currently serve requests.</summary>
    public DynamoSystem Node
    {
        set
        {
            _node = value;
            if (Shutdown is not null) value.DelayLeaveWith(Shutdown.MayLeave);
        }
    }

    /// <summary>The warm-up of the process, during which the node is not ready.</summary>
    public WarmUp? WarmUp { get; init; }

    /// <summary>The first phase of a stop or a departure, during which the node is not ready.</summary>
    public ShutdownDelay? Shutdown
    {
        get;
        init
        {
            field = value;
            if (value is not null) _node.DelayLeaveWith(value.MayLeave);
        }
    }

    /// <summary>Whether every API is listening. HTTP starts first, and its health check speaks for all.</summary>
    public bool IsListening { get; set; }

    public TableMailbox? TableMailbox { get; init; }
    public ITableApi? TableApi { get; set; }
    public bool IsStopping => Shutdown is { HasBegun: true } || IsLeaving;
    private bool IsLeaving => Shutdown?.IsLeavingFor(_node.View.Rings?.Next) == true;
    public NodeId Self => _node.Self;
    public BootstrapConfig BootstrapConfig => _node.BootstrapConfig;
    public Ring Ring => _node.Ring;
    public string[] Addresses => _node.Addresses;
    public string[] HeardAddresses => _node.HeardAddresses;
    public ClusterView? View => _node.View;
    public virtual NodeTelemetry? Telemetry => _node.Telemetry;
    public virtual Task<Outcome> Execute(ClientRequest request) => _node.Execute(request);
    public Task RunCall(Func<Task> call, bool isShort) => _node.RunCall(call, isShort);
    public Overloaded? Refusal() => _node.Refusal();
    public IAsyncEnumerable<Outcome> List(ListRequest request, CancellationToken cancel) => _node.List(request, cancel);
    public BucketProperties Properties(string bucket) => _node.View.PropertiesOf(bucket);
    public ImmutableSortedDictionary<string, BucketType> BucketTypes => _node.View.BucketTypes;

    public bool MayLackType(string name) => _node.View.Rings?.MayLackType(name) == true;

    public IEnumerable<string>? ConfiguredBuckets => _node.View.Properties.Keys;
    public Task<string> SetProperties(string bucket, BucketProperties? set) => _node.SetProperties(bucket, set);
    public Task<DynamoError?> TrySetProperties(string bucket, BucketProperties? set) =>
        _node.TrySetProperties(bucket, set);
    public LinkStanding? Link => _node.Link;
    public Task<LinkBarrierStatus?> LinkBarrier(bool start) => _node.LinkBarrier(start);
    public Task<SyncProgress?> Repair() => _node.Repair();
    public Task<SyncProgress?> RepairProgress() => _node.RepairProgress();

    public async Task<MembershipAnswer<MembershipStatus>> Membership() => StatusOf(await _node.Membership().ConfigureAwait(false), await RepairProgress().ConfigureAwait(false));

    public async Task<MembershipAnswer<MembershipStatus>> Stage(MembershipChange change, bool force) =>
        await _node.Membership((ring, _) => ring.Stage(change, force)).ConfigureAwait(false) is { } error
            ? new MembershipAnswer<MembershipStatus>(null, error.Message)
            : await Membership().ConfigureAwait(false);

    public async Task<MembershipAnswer<MembershipStatus>> ClearStaged() => StatusOf(await _node.ClearStaged().ConfigureAwait(false), await RepairProgress().ConfigureAwait(false));

    public async Task<MembershipAnswer<MembershipPlan>> Plan() =>
        await _node.Plan().ConfigureAwait(false) is { } plan ? new MembershipAnswer<MembershipPlan>(plan) : Stopped<MembershipPlan>();

    public async Task<MembershipAnswer<MembershipPlan>> Commit(ulong? basedOn) =>
        await _node.Membership((ring, effects) =>
        {
            var plan = ring.Plan();
            var error = PlanMark.Validate(plan, basedOn) ?? ring.Commit(plan, effects);
            return error is null ? new(plan) : new MembershipAnswer<MembershipPlan>(null, error.Message);
        }).ConfigureAwait(false) ?? Stopped<MembershipPlan>();

    public Task<NodeStatus> Status()
    {
        var (node, store, view, counts) = (_node, _node.Store, _node.View, _node.Store.Counts());
        // This comes first, so that the storage error includes a failure of its reads.
        var info = NodeData.InfoOf(view, store);
        return Task.FromResult(new NodeStatus(
            "akka", Environment.ProcessId, store.Name, node.Telemetry.StorageError,
            counts.Records, counts.Tombstones, counts.Partitions,
            store.HintOwners().ToImmutableSortedDictionary(static o => o.Name, store.HintCount),
            [.. view.Everybody.Select(n => new NodeReachability(n, view.IsReachable(n), node.HttpUrlOf(n)) { RoundTrip = view.WayTo(n) })],
            node.RequestsInFlight, node.Counters())
        {
            Store = info,
            DiskFree = DiskSpace.FreeFor(store),
            IsDiskLow = DiskSpace.IsLow(store),
            EncryptionKeyId = (store as SqliteEngine)?.EncryptionKeyId,
            EncryptionWarning = (store as SqliteEngine)?.EncryptionWarning,
            Refused = node.Refused,
            NotServingReason = view.Rings?.NotServingReason ?? "",
            ClockDoubt = view.Clock.Doubt,
            Asking = StartupReasonOf(view),
        });
    }

    public Task<string> WhyNot()
    {
        var reason = IsLeaving ? $"{Self} is leaving the cluster."
            : IsStopping ? $"{Self} is stopping; other nodes take requests."
            : WhyNotServing();

        // Tables are rejected until a new node has stored the protocol level that it has negotiated.
        var isStarting = !_hasBeenReady && (!IsListening || _node.View.Rings is { IsStoringLevel: true });
        if (reason.Length == 0 && isStarting)
            reason = $"{Self} is starting, and will be ready in a few seconds.";
        if (reason.Length == 0 && WarmUp is { IsPending: true })
            reason = $"{Self} is warming up, and will be ready in a few seconds.";
        if (reason.Length > 0) return Task.FromResult(reason);
        _hasBeenReady = true;
        Shutdown?.OnReportedReady();
        return Task.FromResult("");
    }

    public string? Failure => NodeFailure.Of(_node.ActorSystem) is { IsCompleted: true } fault ? fault.Result : null;

    /// <summary>Returns the reason why the node cannot serve requests, or "" if it can.</summary>
    public string WhyNotServing()
    {
        if (Failure is { } failure) return failure;
        var view = _node.View;
        return NodeStatus.Reason(view.Rings?.NotServingReason ?? "", StartupReasonOf(view),
            _node.Telemetry.StorageError);
    }

    public async Task<string> Backup(string folder, long? bytesPerSecond)
    {
        await BackupJob.Flush(_node.Store).ConfigureAwait(false);
        var rate = bytesPerSecond ?? BackupJob.StandardRate;
        return backups.Start(folder, rate, _node.MarkBackup(), () => BackgroundShare)?.Message ?? "";
    }

    public async Task<(IStoreImage? Image, string Refusal)> OpenImage()
    {
        await BackupJob.Flush(_node.Store).ConfigureAwait(false);
        return (backups.OpenImage(_node.MarkBackup(), out var refusal), refusal);
    }

    public async Task OpenSnapshot(string id)
    {
        await BackupJob.Flush(_node.Store).ConfigureAwait(false);
        backups.Snapshots?.Open(id, _node.MarkBackup());
    }

    public Task<int> FlushForBackup() => backups.FlushRedoLog(() => BackgroundShare);
    public bool IsBackingUp => backups.IsActive;
    public bool SupportsSnapshots => backups.Snapshots is not null;
    public ISnapshotImage? FindSnapshot(string id) => backups.Snapshots?.Find(id);
    public Task<bool> ChangeHold(Func<ConsensusHold, Instant, bool> change) => _node.ChangeHold(change);
    public double BackgroundShare => _node.BackupShare;
    public bool IsRefilling => NodeData.IsRefilling(_node.View, _node.Store, isForBackup: true);
    public BackupProgress? LastBackup => backups.Progress;
    public Task<RestoreProgress?> Restore() => Task.FromResult(_node.Restore);

    public NodeReading Reading() => _node.Reading();

    public Task<ImmutableArray<SummaryResult>> Summaries(CancellationToken deadline) =>
        _node.Summaries.Collect(_node.View, deadline);

    public void ReportCertificate(CertificateExpiry certificate) => _node.ReportCertificate(certificate);

    public Task<LocalRecord?> Local(Key key) => Task.Run(() =>
    {
        var read = _node.Store.Read(Ring.PartitionOf(key), key);
        var hints = _node.Store.HintsFor(key).Select(static h => new LocalHint(h.Owner, h.Stored.Record));
        var local = new LocalRecord(read.Status, read.Stored?.Record, [.. hints]);
        return local is { Status: StoreReadStatus.Missing, Hints.IsEmpty: true } ? null : local;
    });

    private string StartupReasonOf(ClusterView view) => view.Rings is { IsAsking: true } ? RingState.AskingSentence(Self) : "";

    private static MembershipAnswer<MembershipStatus> StatusOf(MembershipNow? now, SyncProgress? sync) => now is null
        ? Stopped<MembershipStatus>()
        : new(MembershipStatus.Of(now.History, now.Rings, now.Statuses, sync?.TransfersLeft ?? 0, now.Staged));

    private static MembershipAnswer<T> Stopped<T>()
        where T : class => new(null, "The node has stopped.", IsReady: false);
}
