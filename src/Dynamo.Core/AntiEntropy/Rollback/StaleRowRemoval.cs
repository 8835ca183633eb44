using Dynamo.Core.Membership;
using Dynamo.Core.Replication;
using Dynamo.Core.Restoring;

namespace Dynamo.Core.AntiEntropy;

/// <summary>The state machine that sets aside the rows of a rolled-back store that would undo a delete.</summary>
/// <remarks>
/// <code>
///   Settling --&gt; Surveying --the stale partitions are known--&gt; Scanning --no row or hint is left--&gt; Done
/// </code>
/// A partition is stale if a peer knows of a later removal of tombstones than this store. Its rows and hints are
/// compared with the other owners, a <see cref="StalePage"/> at a time. Other partitions need only the usual refill,
/// because their deletes still have tombstones. The <see cref="StoreGate"/> keeps all rows unchanged meanwhile, and a
/// restart begins again.
/// </remarks>
internal sealed class StaleRowRemoval(INodeStore store, ClusterView first, Func<RequestId> nextId, Instant startAt)
{
    private const int SurveyPartitions = 32, PageRows = 64, MaxPageBytes = 1 << 20;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<ulong, (NodeId Peer, int Partition)> _asked = [];
    private readonly SortedDictionary<int, ulong> _latestRemovals = [];
    private readonly SortedSet<int> _stale = [];
    private ClusterView _view = first;
    private Phase _phase;
    private int _surveyed;
    private Queue<(PartitionId Partition, NodeId HintOwner)> _sources = new();
    private Key? _cursor;
    private StalePage? _page;
    private long _setAside, _unverified;
    private string? _reported;

    private enum Phase { Settling, Surveying, Scanning, Done }

    /// <summary>The voter id that the store took after the rollback.</summary>
    public ulong VoterId { get; } = first.VoterId;

    public Instant Deadline { get; private set; } = startAt;

    public void OnView(ClusterView view) => _view = view;

    /// <summary>Handles a response, which may be late or a duplicate. Returns false for unrelated messages.</summary>
    public bool OnMessage(Message message, Instant now, Effects effects)
    {
        if (message is ReapedReply reply && _asked.Remove(reply.Id.Value, out var ask))
            _latestRemovals[ask.Partition] = Math.Max(_latestRemovals.GetValueOrDefault(ask.Partition), reply.Reaped);
        else if (_page?.OnMessage(message) != true) return false;
        Advance(isRetry: false, now, effects);
        return true;
    }

    public void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        if (_page?.OnWritten(id, result) == true) Advance(isRetry: false, now, effects);
    }

    public void OnTime(Instant now, Effects effects)
    {
        if (now < Deadline) return;
        Deadline = now + RetryInterval;
        if (_phase == Phase.Settling) _phase = Phase.Surveying;
        Advance(isRetry: true, now, effects);
        ReportHealth(effects);
    }

    private void Advance(bool isRetry, Instant now, Effects effects)
    {
        try
        {
            if (_phase == Phase.Surveying) Survey(isRetry, effects);
            if (_phase == Phase.Scanning) Scan(isRetry, now, effects);
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
        }

        if (_phase != Phase.Done) return;
        ReportHealth(effects);
        effects.Send(_view.Self, new StaleRowsRemoved(VoterId));
    }

    private void Survey(bool isRetry, Effects effects)
    {
        if (_asked.Values.Any(IsAwaited) && !_view.Peers.IsEmpty)
        {
            if (isRetry) SendQueries(effects);
            return;
        }

        if (_view.Peers.IsEmpty) _surveyed = _view.Ring.PartitionCount;
        foreach (var (index, latest) in _latestRemovals)
            if (latest > ReapMark.Of(store, new PartitionId(index)).Reaped) _stale.Add(index);
        _latestRemovals.Clear();
        _asked.Clear();
        for (var left = SurveyPartitions; left > 0 && _surveyed < _view.Ring.PartitionCount; left--, _surveyed++)
            foreach (var peer in _view.Peers) _asked.Add(nextId().Value, (peer, _surveyed));
        SendQueries(effects);
        if (_asked.Count > 0) return;

        var owners = _stale.Count == 0 ? [] : store.HintOwners();
        _sources = new([
            .. _stale.Select(static index => (new PartitionId(index), default(NodeId))),
            .. owners.Select(static owner => (default(PartitionId), owner)),
        ]);
        _phase = Phase.Scanning;
    }

    // Every member is notified of every removal, so one that is down is awaited only if no other has responded.
    private bool IsAwaited((NodeId Peer, int Partition) ask) =>
        _view.IsReachable(ask.Peer) || !_latestRemovals.ContainsKey(ask.Partition);

    private void SendQueries(Effects effects)
    {
        foreach (var (id, (peer, partition)) in _asked)
            if (_view.IsReachable(peer)) effects.Send(peer, new ReapedRequest(new(id), new PartitionId(partition)));
    }

    // A step reads one page at most, so that other inputs are not delayed.
    private void Scan(bool isRetry, Instant now, Effects effects)
    {
        if (_page is not null)
        {
            if (!_page.Advance(_view, isRetry, effects)) return;
            _setAside += _page.SetAside;
            _unverified += _page.Unverified;
            _page = null;
        }

        if (!_sources.TryPeek(out var source))
        {
            ReportRestore(effects);
            _phase = Phase.Done;
            return;
        }

        var rows = ReadPage(source.Partition, source.HintOwner);
        if (rows.Count == 0) _sources.Dequeue();
        _cursor = rows.Count == 0 ? null : _view.SkipConsistentType(rows[^1].Key);
        _page = new StalePage([.. rows.Where(MayUndoDelete)], nextId);
        Deadline = _page.Advance(_view, isRetry: false, effects) ? now : now + RetryInterval;
    }

    // The restore command cannot know that the other nodes have kept their disks, or got the backups of a later run.
    private void ReportRestore(Effects effects)
    {
        if (_setAside + _unverified == 0 || store.MetadataEntry(VoterIdentity.RestoredAtName) is null) return;
        List<string> notes = [.. RestoreReport.In(store)];
        if (_setAside > 0)
            notes.Add($"{_setAside} records were moved to buckets named {SetAsideBucket.Prefix}*, because the other "
                + "owners have later data without them.");
        if (_unverified > 0)
            notes.Add($"{_unverified} records are in partitions in which another member knows of later deletes. "
                + "Unless its backup was beside this node's during the restore, deleted keys may have returned.");
        effects.Write(new WriteId(nextId().Value), [RestoreReport.Change(notes)]);
        RestoreReport.Announce(_view.Self, notes, effects);
    }

    private List<StaleRow> ReadPage(PartitionId partition, NodeId hintOwner)
    {
        var rows = hintOwner.IsNone
            ? store.Scan(partition, _cursor, PageRows)
                .Select(row => new StaleRow(partition, row.Key, row.Stored.Record))
            : store.ScanHints(hintOwner, _cursor, PageRows)
                .Select(static hint => new StaleRow(hint.Partition, hint.Key, hint.Stored.Record, hint));
        long bytes = 0;
        return [.. rows.TakeWhile((row, index) => (bytes += row.Record.EstimatedSize) < MaxPageBytes || index == 0)];
    }

    private bool MayUndoDelete(StaleRow row) => _stale.Contains(row.Partition.Index) && !row.Record.IsDeleted
        && _view.ConsistentTypeOf(row.Key.Bucket) is null && !ConsistentRow.Is(row.Key, row.Record)
        && !SetAsideBucket.Contains(row.Key);

    private void ReportHealth(Effects effects)
    {
        var awaited = _phase == Phase.Done ? null
            : string.Join(", ", _view.Peers.Where(peer => !_view.IsReachable(peer)));
        if (awaited == _reported) return;
        _reported = awaited;
        var finding = new HealthFinding(
            HealthSeverity.Warning, "stale_rows", _view.Self.Name,
            $"{_view.Self} was restored or rolled back, and serves none of its ordinary rows until it has "
                + "compared them with the other owners.",
            awaited is "" ? "Do not stop another node." : $"It may be waiting for {awaited}. Start what is down.");
        effects.Observe(new Observation.HealthReported("rollback", awaited is null ? [] : [finding]));
        if (awaited is null && _stale.Count > 0)
            effects.Observe(new Observation.StaleRowsSetAside(_stale.Count, _setAside));
    }
}
