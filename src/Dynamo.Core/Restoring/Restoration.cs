using System.Collections.Immutable;
using Dynamo.Core.Consensus;
using Dynamo.Core.Membership;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Restoring;

/// <summary>The state machine that restores a node from a backup without resurrecting deleted keys.</summary>
/// <remarks>
/// <code>
///   key in the backup                     the other members           result
///   written only on this node             have reaped nothing since   merged and restored
///   overwritten or deleted since          hold the newer version      merged; the newer version wins
///   deleted since, and tombstone reaped   know of a later removal     partition skipped if another owner has it
/// </code>
/// The node starts empty, as after a disk loss, with the backup beside its store. For each partition, every other
/// member reports its latest removal and promises not to execute any that was agreed on earlier. The records that the
/// <see cref="RestoreFilter"/> then admits are merged like any replica write. Until the restore ends, this node vetoes
/// all reaping (<see cref="ReapStage.IdleSync"/>), so no removal can happen between the check and the merge.
/// Consistent rows are checked only if a loss is accepted, and are copied first (<see cref="ConsistentImport"/>).
/// Source: none; Dynamo (SOSP 2007) does not discuss backups.
/// </remarks>
internal sealed class Restoration
{
    private const int PageKeys = 64;
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan GossipTime = TimeSpan.FromSeconds(5);
    private readonly NodeId _self;
    private readonly INodeStore _backup;
    private readonly INodeStore? _store;
    private readonly Func<RequestId> _nextId;
    private readonly RestoreFilter _filter;
    private readonly RestorePages _pages;
    private readonly ConsistentImport? _import;
    private readonly int _partitionCount, _level;
    private readonly SortedDictionary<NodeId, ulong> _reaped = [];
    private readonly SortedDictionary<ulong, ReplicaPut> _pendingPuts = [];
    private readonly SortedDictionary<ulong, NodeId> _pendingChecks = [];
    private ImmutableArray<RestoreRow> _page = [];
    private PartitionId _checkedPartition;
    private (WriteId Id, List<string> Notes)? _reportWrite;
    private string? _reportedWait;
    private long _restoredCount;
    private bool _awaitsLevel;
    private ClusterView? _view;
    private Instant _allReachableSince = Instant.Never, _lacksTypesSince = Instant.Never;

    /// <summary>Creates a restore. Responses to the ids from <paramref name="nextId"/> must be routed to it.</summary>
    public Restoration(NodeId self, INodeStore backup, Func<RequestId> nextId)
        : this(self, backup, nextId, store: null)
    {
    }

    /// <summary>Creates a restore that also copies consistent rows, if it is given the node's store.</summary>
    internal Restoration(NodeId self, INodeStore backup, Func<RequestId> nextId, INodeStore? store)
    {
        if (store is not null) _import = new ConsistentImport(backup, store, nextId);
        _self = self;
        _backup = backup;
        _store = store;
        _nextId = nextId;
        _filter = new RestoreFilter(self, backup);
        _level = LevelNegotiation.StoredIn(backup);
        _pages = new RestorePages(backup);
        _partitionCount = _pages.PartitionsLeft;
    }

    /// <summary>The time at which <see cref="OnTime"/> must be called. Earlier calls have no effect.</summary>
    public Instant Deadline { get; private set; }

    /// <summary>Whether the restore is complete, so that the backup is no longer needed.</summary>
    public bool IsOver { get; private set; }

    public RestoreProgress Progress => new(
        IsOver, _partitionCount, IsOver ? 0 : _pages.PartitionsLeft,
        _filter.PartitionsLeftOut, _restoredCount + (_import?.Imported ?? 0), IsOver ? "" : WaitsFor);

    private string WaitsFor => string.Join(
        ", ", MayLackRing && _pendingChecks.Count == 0 ? Unreachable : _pendingChecks.Values.Distinct());

    private bool IsSameRing => _filter.IsOfRing(_view!);

    // The node may have learned the membership from a member that has lost its disk too, and knows only the first ring.
    private bool MayLackRing => _view is { Rings.Settled.Number: 0, Peers.IsEmpty: false } && !IsSameRing;

    private IEnumerable<NodeId> Unreachable => _view!.Peers.Where(peer => !_view.IsReachable(peer));

    public void OnView(ClusterView view) => _view = view;

    /// <summary>Handles a response, which may be late or a duplicate. Returns false for unrelated messages.</summary>
    public bool OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case ReapedReply reply:
                if (!_pendingChecks.TryGetValue(reply.Id.Value, out var node) || node != from) return true;
                _pendingChecks.Remove(reply.Id.Value);
                _reaped[from] = reply.Reaped;
                break;
            case ReplicaPutReply reply when _pendingPuts.ContainsKey(reply.Id.Value):
                if (!reply.Durable && reply.Refusal != WriteRefusal.Outdated) return true;
                _pendingPuts.Remove(reply.Id.Value);
                if (reply.Durable) _restoredCount++;
                break;
            default:
                return false;
        }

        if (_pendingChecks.Count == 0 && _pendingPuts.Count == 0) Advance(now, effects);
        return true;
    }

    /// <summary>Resends the requests that have no response yet, or continues the restore.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (IsOver || now < Deadline) return;
        Deadline = now + RetryInterval;
        ReportRunning(WaitsFor, effects);
        foreach (var (id, node) in _pendingChecks) effects.Send(node, new ReapedRequest(new RequestId(id), _checkedPartition));
        foreach (var put in _pendingPuts.Values) effects.Send(_self, put);
        if (_pendingChecks.Count == 0 && _pendingPuts.Count == 0) Advance(now, effects);
    }

    /// <summary>Handles the result of a write. A failed one is repeated after a delay.</summary>
    internal void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        if (_import?.OnWritten(id, result) == true) Advance(now, effects);
        if (_reportWrite is not { } report || report.Id != id) return;
        _reportWrite = null;
        if (result.Ok) Finish(report.Notes, effects);
    }

    private void Advance(Instant now, Effects effects)
    {
        if (IsOver) return;
        Deadline = now + RetryInterval;
        if (_view is null || !KnowsRing(now) || AwaitsLevel(effects)) return;
        try
        {
            if (!ImportConsistentRows(effects)) return;

            // The owners are unknown while the ring is changing.
            if (_view is not { SelfIndex: >= 0, Other: null } || _view.Rings is { NotServingError: not null }) return;
            if (_reaped.Count > 0) DecidePartition();
            ReportRunning(waitsFor: "", effects);
            while (!IsOver && _reportWrite is null && _pendingChecks.Count == 0 && _pendingPuts.Count == 0)
            {
                if (_page.IsEmpty) _page = _pages.Next(PageKeys);
                if (_page.IsEmpty && AwaitsTypes(now)) return;
                if (_page.IsEmpty) StoreReport(effects);
                else if (_page.FirstOrDefault(row => !_filter.HasChecked(row.Partition)) is { } undecided)
                    CheckPartition(undecided.Partition, effects);
                else RestorePage(effects);
            }
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed($"The backup cannot be read: {fault.Message}"));
        }
    }

    // The previous release may not be able to read the rows of a backup that was taken after a finalization.
    private bool AwaitsLevel(Effects effects)
    {
        var awaits = _level > _view!.FormatLevel;
        if (awaits == _awaitsLevel) return awaits;
        _awaitsLevel = awaits;
        var finding = new HealthFinding(
            HealthSeverity.Warning, "upgrade_pending", _self.Name,
            $"The restore of {_self} is waiting, because its backup needs protocol level {_level}.", Upgrades.Advice);
        effects.Observe(new Observation.HealthReported("restore", awaits ? [finding] : []));
        return awaits;
    }

    private bool KnowsRing(Instant now)
    {
        if (_view!.Rings is { IsAsking: true } or { TakesPart: false }) return false;
        if (!MayLackRing) return true;
        _allReachableSince = Unreachable.Any() ? Instant.Never : Instant.Min(_allReachableSince, now);
        return _allReachableSince != Instant.Never && now - _allReachableSince >= GossipTime;
    }

    // A small backup can be read before gossip has delivered the bucket types.
    private bool AwaitsTypes(Instant now)
    {
        if (_filter.UnknownTypes(_view!).Count == 0) return false;
        _lacksTypesSince = Instant.Min(_lacksTypesSince, now);
        return now - _lacksTypesSince < GossipTime;
    }

    // Returns whether the import has finished. The notice is repeated in case its receiver has restarted.
    private bool ImportConsistentRows(Effects effects)
    {
        if (_import is null) return true;
        _import.Advance(_view!, IsSameRing, effects);
        if (_import.IsDone && _view!.VoterId == 0) effects.Send(_self, new ConsistentRowsImported());
        return _import.IsDone;
    }

    private void CheckPartition(PartitionId partition, Effects effects)
    {
        _checkedPartition = partition;
        foreach (var node in _view!.Ring.Nodes)
        {
            if (node == _self || !_filter.IsOwn) continue;
            var id = _nextId();
            _pendingChecks.Add(id.Value, node);
            effects.Send(node, new ReapedRequest(id, partition));
        }

        if (_pendingChecks.Count == 0) DecidePartition();
    }

    private void DecidePartition()
    {
        _filter.OnChecked(_checkedPartition, _reaped, _view!);
        _reaped.Clear();
    }

    // The report must be durable before the backup is removed. The restore command may have begun it in the backup,
    // and a loss that was accepted meanwhile in the store.
    private void StoreReport(Effects effects)
    {
        var stored = _store is null ? [] : RestoreReport.In(_store);
        List<string> notes = [.. RestoreReport.In(_backup).Concat(_filter.Notes(_view!)).Union(stored)];
        if (notes.Count == 0)
        {
            Finish(notes, effects);
            return;
        }

        _reportWrite = (new WriteId(_nextId().Value), notes);
        effects.Write(_reportWrite.Value.Id, [RestoreReport.Change(notes)]);
    }

    private void Finish(List<string> notes, Effects effects)
    {
        IsOver = true;
        Deadline = Instant.Never;
        if (notes.Count > 0) RestoreReport.Announce(_self, notes, effects);
        effects.Observe(new Observation.HealthReported(GroupFindings.RestoringCheck, []));
    }

    private void ReportRunning(string waitsFor, Effects effects)
    {
        if (waitsFor == _reportedWait) return;
        _reportedWait = waitsFor;
        var finding = new HealthFinding(
            HealthSeverity.Warning, GroupFindings.RestoringCheck, _self.Name,
            $"{_self} is restoring its backup.{(waitsFor.Length > 0 ? $" It is waiting for {waitsFor}." : "")}",
            "Keep every member running until it has finished.");
        effects.Observe(new Observation.HealthReported(GroupFindings.RestoringCheck, [finding]));
    }

    private void RestorePage(Effects effects)
    {
        foreach (var row in _page)
        {
            _filter.CheckType(row, _view!);
            if (ConsistentRow.Is(row.Key, row.Record)) continue;
            var owners = _view!.Ring.PreferenceList(row.Partition, _view.PropertiesOf(row.Key.Bucket).NVal);
            if (!_filter.Admit(row, owners)) continue;
            foreach (var owner in DestinationsOf(row, owners))
            {
                var put = new ReplicaPut(
                    _nextId(), row.Partition, row.Key, row.Record, owner == _self ? default : owner, PutReason.AntiEntropy);
                _pendingPuts.Add(put.Id.Value, put);
                effects.Send(_self, put);
            }
        }

        _page = [];
    }

    // A row or hint keeps its destination if that is still an owner. Otherwise it is stored for all current owners.
    private ImmutableArray<NodeId> DestinationsOf(RestoreRow row, ImmutableArray<NodeId> owners)
    {
        var wanted = row.HintFor.IsNone ? _self : row.HintFor;
        return owners.Contains(wanted) ? [wanted] : owners;
    }
}

/// <summary>A row of a backup. <paramref name="HintFor"/> is a hint's owner, or default for an own record.</summary>
internal sealed record RestoreRow(PartitionId Partition, Key Key, Record Record, NodeId HintFor);

/// <summary>A cursor over all rows of a backup: first the records, then the hints.</summary>
internal sealed class RestorePages(INodeStore backup)
{
    private readonly Queue<PartitionId> _partitions = new(backup.Partitions());
    private readonly Queue<NodeId> _owners = new(backup.HintOwners());
    private Key? _cursor;

    public int PartitionsLeft => _partitions.Count;

    /// <summary>Returns the next page, which is empty at the end. After an exception, it can be retried.</summary>
    public ImmutableArray<RestoreRow> Next(int limit)
    {
        while (_partitions.TryPeek(out var partition))
        {
            var page = backup.Scan(partition, _cursor, limit);
            if (page.Count > 0)
            {
                _cursor = page[^1].Key;
                return [.. page.Select(row => new RestoreRow(partition, row.Key, row.Stored.Record, default))];
            }

            _partitions.Dequeue();
            _cursor = null;
        }

        while (_owners.TryPeek(out var owner))
        {
            var page = backup.ScanHints(owner, _cursor, limit);
            if (page.Count > 0)
            {
                _cursor = page[^1].Key;
                return [.. page.Select(hint => new RestoreRow(hint.Partition, hint.Key, hint.Stored.Record, owner))];
            }

            _owners.Dequeue();
            _cursor = null;
        }

        return [];
    }
}

/// <summary>The progress of a node's restore from a backup.</summary>
/// <param name="IsOver">Whether the restore is complete.</param>
/// <param name="Partitions">The number of partitions in the backup.</param>
/// <param name="PartitionsLeft">The number of partitions not processed yet.</param>
/// <param name="PartitionsLeftOut">
/// The number of partitions skipped because keys were reaped after the backup was taken. They are refilled from the
/// other owners.
/// </param>
/// <param name="KeysTaken">The number of records and hints restored.</param>
/// <param name="WaitsFor">The comma-separated names of the nodes whose response is awaited, or "".</param>
internal sealed record RestoreProgress(
    bool IsOver, int Partitions, int PartitionsLeft, int PartitionsLeftOut, long KeysTaken, string WaitsFor);
