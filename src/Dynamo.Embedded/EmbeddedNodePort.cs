using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Dynamo.Core;
using Dynamo.Core.Composition;
using Dynamo.Core.Linking;
using Dynamo.Core.Restoring;
using Dynamo.Core.Safety;
using Dynamo.Http;
using Dynamo.Storage;
using Dynamo.Telemetry;

namespace Dynamo.Embedded;

/// <summary>The <see cref="INodePort"/> of an embedded node. It stays valid while the node is down.</summary>
/// <param name="self">The node's name.</param>
/// <param name="bootstrap">The cluster's bootstrap configuration.</param>
/// <param name="urlOf">Returns a node's HTTP URL; empty if it has none.</param>
/// <param name="startJoiningNode">Starts a joining node. Returns an error message, or null on success.</param>
/// <param name="region">The cluster's region, for the ARNs in its status.</param>
internal sealed class EmbeddedNodePort(
    NodeId self, BootstrapConfig bootstrap, Func<NodeId, string> urlOf, Func<NodeId, Task<string?>> startJoiningNode,
    string region) : IInternalNodePort, IBackupPort, DynamoDb.ITablePort
{
    private volatile EmbeddedNode? _node;
    private volatile Ring _lastRing = bootstrap.ToRing();

    public NodeId Self => self;

    public BootstrapConfig BootstrapConfig => bootstrap;

    public Ring Ring => _node?.Ring ?? _lastRing;

    public bool IsUp => _node is not null;

    public ClusterView? View => _node?.View;

    public NodeTelemetry? Telemetry => _node?.Telemetry;

    public DynamoDb.TableMailbox? TableMailbox => _node?.TableMailbox;

    public ITableApi? TableApi { get; set; }

    public EmbeddedNode? Node
    {
        get => _node;
        set
        {
            if (_node is { } before) _lastRing = before.Ring;
            if (value is not null) DynamoDb.TableSummaries.Attach(value.Telemetry, this, region);
            _node = value;
        }
    }

    public Task<Outcome> Execute(ClientRequest request) => Call((node, response) => node.Request(request, response));

    public bool MayLackType(string name) => _node?.View is not { } view || view.Rings?.MayLackType(name) == true;

    public Overloaded? Refusal() => _node?.RejectIfFull();

    public async IAsyncEnumerable<Outcome> List(
        ListRequest request, [EnumeratorCancellation] CancellationToken cancel)
    {
        var pages = Channel.CreateUnbounded<Outcome>(new UnboundedChannelOptions { SingleReader = true });
        if (_node?.List(request, page => pages.Writer.TryWrite(page)) is not { } listing)
        {
            yield return Down();
            yield break;
        }

        using (listing)
        {
            await foreach (var page in pages.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
            {
                yield return page;
                if (page is not Listing { Last: false }) yield break;
                listing.RequestNextPage();
            }
        }
    }

    public BucketProperties Properties(string bucket) =>
        _node?.View?.PropertiesOf(bucket) ?? BucketProperties.Standard;

    public ImmutableSortedDictionary<string, BucketType> BucketTypes => _node?.View?.BucketTypes ?? Core.Contracts.BucketTypes.None;

    public IEnumerable<string>? ConfiguredBuckets => _node?.View?.Properties.Keys;

    public async Task<string> SetProperties(string bucket, BucketProperties? properties) =>
        (await TrySetProperties(bucket, properties).ConfigureAwait(false))?.Message ?? "";

    /// <summary>Sets a bucket's properties. Returns an error, or null on success.</summary>
    public async Task<DynamoError?> TrySetProperties(string bucket, BucketProperties? properties)
    {
        var outcome = await Call((node, response) => node.SetProperties(bucket, properties, response)).ConfigureAwait(false);
        return outcome.IsSuccess ? null : new((outcome as NotReady)?.Code ?? ErrorCode.Unavailable, outcome.Message);
    }

    public async Task<NodeStatus> Status()
    {
        if (_node is not { } node) throw new InvalidOperationException(Down().Reason);
        var inFlight = await node.Ask(static (n, _) => n.RequestsInFlight).ConfigureAwait(false);
        var counts = node.Store.Counts();
        var view = node.View;
        return new NodeStatus(
            "embedded",
            Environment.ProcessId,
            node.Store.Name,
            node.Telemetry.StorageError,
            counts.Records,
            counts.Tombstones,
            counts.Partitions,
            node.Store.HintOwners().ToImmutableSortedDictionary(static o => o.Name, node.Store.HintCount),
            [.. (view?.Everybody ?? node.AllMembers).Select(n => new NodeReachability(
                n, view?.IsReachable(n) ?? n == self, urlOf(n)) { RoundTrip = view?.WayTo(n) ?? default })],
            inFlight,
            node.Telemetry.Counters())
        {
            Store = NodeData.InfoOf(view, node.Store),
            DiskFree = DiskSpace.FreeFor(node.Store),
            IsDiskLow = DiskSpace.IsLow(node.Store),
            NotServingReason = view?.Rings?.NotServingReason ?? "",
            ClockDoubt = view?.Clock.Doubt ?? "",
            Asking = view?.Rings is { IsAsking: true } ? RingState.AskingSentence(self) : "",
        };
    }

    public void ReportCertificate(CertificateExpiry certificate) => _node?.Telemetry.ReportCertificate(certificate);

    public Task<ImmutableArray<SummaryResult>> Summaries(CancellationToken deadline) =>
        _node is { View: { } view } node
            ? node.Summaries.Collect(view, deadline)
            : Task.FromResult<ImmutableArray<SummaryResult>>([]);

    public NodeReading Reading() =>
        _node is { } node ? node.Telemetry.Read() : throw new InvalidOperationException(Down().Reason);

    public LinkStanding? Link => _node?.Link;

    public Task<LinkBarrierStatus?> LinkBarrier(bool start) =>
        RunIfUp<LinkBarrierStatus>((node, now, effects) => node.LinkBarrier(start, now, effects));

    public Task<SyncProgress?> Repair() => RunIfUp<SyncProgress>(static (node, now, _) =>
    {
        node.Repair(now);
        return node.SyncProgress;
    });

    public Task<SyncProgress?> RepairProgress() => RunIfUp<SyncProgress>(static (node, _, _) => node.SyncProgress);

    public async Task<string> Backup(string folder, long? bytesPerSecond)
    {
        if (_node is not { View: { } view } node) return Down().Reason;
        var mark = await node.Ask((_, now) => BackupMark.Of(view, bootstrap, now)).ConfigureAwait(false);
        await BackupJob.Flush(node.Store).ConfigureAwait(false);
        var rate = bytesPerSecond ?? BackupJob.StandardRate;
        return node.Backups.Start(folder, rate, mark, () => BackgroundShare)?.Message ?? "";
    }

    public async Task<(IStoreImage? Image, string Refusal)> OpenImage()
    {
        if (_node is not { View: { } view } node) return (null, Down().Reason);
        var mark = await node.Ask((_, now) => BackupMark.Of(view, bootstrap, now)).ConfigureAwait(false);
        await BackupJob.Flush(node.Store).ConfigureAwait(false);
        return (node.Backups.OpenImage(mark, out var error), error);
    }

    public double BackgroundShare => _node?.BackgroundShare ?? 1;

    public Task<int> FlushForBackup() => _node?.Backups.FlushRedoLog(() => BackgroundShare) ?? Task.FromResult(0);

    public bool IsBackingUp => _node?.Backups.IsActive == true;

    public bool SupportsSnapshots => _node?.Backups.Snapshots is not null;

    public async Task OpenSnapshot(string id)
    {
        if (_node is not { View: { } view } node) return;
        var mark = await node.Ask((_, now) => BackupMark.Of(view, bootstrap, now)).ConfigureAwait(false);
        await BackupJob.Flush(node.Store).ConfigureAwait(false);
        node.Backups.Snapshots?.Open(id, mark);
    }

    public ISnapshotImage? FindSnapshot(string id) => _node?.Backups.Snapshots?.Find(id);

    public async Task<bool> ChangeHold(Func<ConsensusHold, Instant, bool> change) =>
        await RunIfUp<object>((node, now, e) => node.ChangeHold(change, now, e)).ConfigureAwait(false) is true;

    public bool IsRefilling => _node is { } node && NodeData.IsRefilling(node.View, node.Store, isForBackup: true);

    public BackupProgress? LastBackup => _node?.Backups.Progress;

    public async Task<RestoreProgress?> Restore() =>
        _node is { } node ? await node.Ask(static (machines, _) => machines.Restore).ConfigureAwait(false) : null;

    public Task<LocalRecord?> Local(Key key)
    {
        if (_node is not { } node) return Task.FromResult<LocalRecord?>(null);
        var read = node.Store.Read(Ring.PartitionOf(key), key);
        var hints = node.Store.HintsFor(key);
        return Task.FromResult(read.Status == StoreReadStatus.Missing && hints.Count == 0
            ? null
            : new LocalRecord(
                read.Status, read.Stored?.Record,
                [.. hints.OrderBy(static h => h.Owner).Select(static h => new LocalHint(h.Owner, h.Stored.Record))]));
    }

    // Runs an operation on the node's thread. Returns null if the node is down or is killed before it responds.
    private async Task<T?> RunIfUp<T>(Func<DynamoNode, Instant, Effects, T?> operation)
        where T : class
    {
        try
        {
            return _node is { } running ? await running.Change(operation).ConfigureAwait(false) : null;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    private NotReady Down() => new($"{self} is down.");

    private Task<Outcome> Call(Func<EmbeddedNode, Action<Outcome>, bool> call)
    {
        var response = new TaskCompletionSource<Outcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (_node is not { } node || !call(node, outcome => response.TrySetResult(outcome)))
            response.TrySetResult(Down());
        return response.Task;
    }

    // Membership administration. Every operation runs on the node's thread.

    public Task<MembershipAnswer<MembershipStatus>> Membership() => Ask(static (node, _, _) => StatusOf(node));

    public Task<MembershipAnswer<MembershipStatus>> Stage(MembershipChange change, bool force) =>
        Ask((node, _, _) =>
            node.StageChange(change, force) is { } error ? Reject<MembershipStatus>(error.Message) : StatusOf(node));

    public Task<MembershipAnswer<MembershipStatus>> ClearStaged() => Ask(static (node, _, _) =>
    {
        node.Staged.Clear();
        return StatusOf(node);
    });

    public Task<MembershipAnswer<MembershipPlan>> Plan() =>
        Ask(static (node, _, _) => new MembershipAnswer<MembershipPlan>(node.Plan()));

    /// <remarks>Joining nodes are started first, because an embedded cluster has no operator to start them.</remarks>
    public async Task<MembershipAnswer<MembershipPlan>> Commit(ulong? basedOn)
    {
        while (true)
        {
            var planned = await Plan().ConfigureAwait(false);
            if (planned.Value is not { } plan) return planned;
            if (PlanMark.Validate(plan, basedOn) is { } stale) return Reject<MembershipPlan>(stale.Message);
            foreach (var row in plan.Nodes.Where(static row => row.State == PlannedState.Joining))
                if (await startJoiningNode(row.Node).ConfigureAwait(false) is { } error)
                    return Reject<MembershipPlan>(error);
            // If another change was staged or committed while nodes were starting, plan again.
            var response = await Ask((node, now, effects) => PlanMark.Of(node.Plan()) != PlanMark.Of(plan)
                ? new MembershipAnswer<MembershipPlan>(null)
                : node.CommitPlan(plan, now, effects) is { } error ? Reject<MembershipPlan>(error.Message)
                : new MembershipAnswer<MembershipPlan>(plan)).ConfigureAwait(false);
            if (response.Value is not null || response.Sentence.Length > 0) return response;
        }
    }

    private static MembershipAnswer<MembershipStatus> StatusOf(DynamoNode node) => new(MembershipStatus.Of(
        node.Membership.History, node.Membership.State, node.Membership.Statuses, node.TransfersLeft,
        node.Membership.StagedBy(node.View)));

    private static MembershipAnswer<T> Reject<T>(string message)
        where T : class => new(null, message);

    private async Task<MembershipAnswer<T>> Ask<T>(Func<DynamoNode, Instant, Effects, MembershipAnswer<T>> operation)
        where T : class =>
        await RunIfUp(operation).ConfigureAwait(false) ?? new MembershipAnswer<T>(null, Down().Reason, IsReady: false);
}
