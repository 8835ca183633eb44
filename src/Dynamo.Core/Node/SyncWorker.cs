using System.Collections.Immutable;
using Dynamo.Core.Admission;
using Dynamo.Core.AntiEntropy;
using Dynamo.Core.Consensus;
using Dynamo.Core.Linking;
using Dynamo.Core.Replication;
using Dynamo.Core.Restoring;

namespace Dynamo.Core;

/// <summary>A node's anti-entropy state machine, which runs one rate-limited exchange at a time.</summary>
/// <remarks>
/// It repairs replicas that missed writes or lost rows, without depending on client reads.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.7.
/// </remarks>
internal sealed class SyncWorker : INodeMachine
{
    /// <summary>The failpoint after a quarter of the transfers, and before the last.</summary>
    internal const string MidTransfer = "mid-transfer";

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ResponseTimeoutOnRepair = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);
    private readonly NodeId _self;
    private readonly NodeSettings _settings;
    private readonly Func<double> _share;
    private readonly SyncSchedule _schedule;
    private readonly Restoration? _restoration;
    private readonly SortedDictionary<SyncPair, ImmutableArray<int>> _suspectLeaves = [];
    private readonly SortedDictionary<SyncPair, Instant> _notReadySince = [];
    private readonly SortedDictionary<SyncPair, ImmutableArray<Key>> _knownDifferences = [];
    private readonly TransferList _transfers = new();
    private readonly RefillList _refills;
    private readonly RestoreReport _restoreReport;
    private readonly CopyQueue _copies;
    private readonly LinkWorker _link;
    private readonly Scrubber? _scrubber;
    private ulong _nextId;
    private ClusterView? _view;
    private SyncExchange? _exchange;
    private StaleRowRemoval? _staleRows;
    private Instant _timeoutAt = Instant.Never;
    private Instant _tokensUpdatedAt;
    private double _tokens;
    private long _recordBytes;
    private Instant _resumeAt = Instant.Never;
    private int _refillAttempt;
    private int _repairPairs;
    private int _reportedTransfersLeft, _maxTransfersLeft;
    private Instant _heldUntil;
    private bool _isRestoring;
    private SyncProgress? _totalAtRepairStart;
    private SyncProgress _total = new();

    /// <summary>Creates a worker, which is idle until it receives a cluster view.</summary>
    /// <param name="self">The local node.</param>
    /// <param name="settings">The intervals and limits.</param>
    /// <param name="entropy">A random seed, so that request ids differ from those used before a restart.</param>
    /// <param name="backup">The backup to restore the node from, or null.</param>
    /// <param name="share">The fraction of the rate that <see cref="BackgroundPace"/> allows; 1 if null.</param>
    public SyncWorker(
        NodeId self, NodeSettings settings, ulong entropy, INodeStore? backup = null, Func<double>? share = null)
        : this(self, settings, entropy, backup, share, null!, null!)
    {
    }

    // Cross-cluster replication additionally needs the store and this cluster's context codec.
    internal SyncWorker(
        NodeId self, NodeSettings settings, ulong entropy, INodeStore? backup, Func<double>? share, INodeStore store, Func<ContextCodec> contexts)
    {
        _share = share ?? (static () => 1);
        _self = self;
        _settings = settings;
        var random = new Prng(entropy);
        _nextId = (random.Next() >> 16) | RequestId.SyncBit;
        _schedule = new SyncSchedule(settings, random);
        if (backup is not null) _restoration = new Restoration(self, backup, () => new RequestId(++_nextId), store);
        _isRestoring = backup is not null;
        _refills = new RefillList(() => new RequestId(++_nextId));
        _restoreReport = new RestoreReport(self, store, () => new RequestId(++_nextId));
        Store = store;
        TransferRate = () => settings.MaxTransferRate;
        _copies = new CopyQueue(self, () => TransferRate(), () => new RequestId(++_nextId));
        _link = new LinkWorker(self, settings, new Prng(random.Next()), store, contexts);
        if (store is not null) _scrubber = new Scrubber(store, settings.TreeExpiry, _share, () => ++_nextId, Compare);
    }

    /// <summary>The time at which <see cref="OnTime"/> must be called. Earlier calls have no effect.</summary>
    public Instant Deadline => Instant.Min(
        Instant.Min(Instant.Min(_link.Deadline, _copies.Deadline), _scrubber?.Deadline ?? Instant.Never),
        Instant.Min(Instant.Min(_restoration?.Deadline ?? Instant.Never, _restoreReport.Deadline), NextStep));

    /// <summary>The source of the node's <see cref="BackgroundPace.TransferRate"/>.</summary>
    internal Func<double> TransferRate { private get; init; }

    /// <summary>The progress of the restore from a backup, or null if there is none.</summary>
    public RestoreProgress? Restore => _restoration?.Progress;

    /// <summary>The cross-cluster replication backlog, or null if there is no link.</summary>
    public LinkProgress? Link => _link.Progress;

    /// <summary>Whether a scrub has found damage that is not repaired. Any thread may read it.</summary>
    internal bool KnowsDamage { get; private set; }

    private bool IsRestoring => _restoration is { IsOver: false };

    private Instant NextStep => _exchange is not null ? Instant.Min(_timeoutAt, _resumeAt)
        : _staleRows is not null ? _staleRows.Deadline
        : _heldUntil != default ? _heldUntil
        : _knownDifferences.Count > 0 ? _schedule.NotBefore
        : Instant.Min(_schedule.Next, Instant.Min(_transfers.RetryAt, _refills.RetryAt));

    /// <summary>The totals since startup, and the remaining work of a requested repair.</summary>
    public SyncProgress Progress => _total with
    {
        Pairs = _schedule.Pairs,
        PairsOfRepair = _repairPairs,
        TransfersLeft = _transfers.Left,
        Scrub = _scrubber?.Progress,

        // The scrub may yet find a pair to compare again.
        PairsLeft = Math.Max(_schedule.Urgent + (_exchange is null ? 0 : 1), _scrubber?.IsRequested == true ? 1 : 0),
    };

    /// <summary>The number of exchanges that a ring change still requires.</summary>
    public int TransfersLeft => _transfers.Left;

    private INodeStore Store { get; }

    void INodeMachine.OnView(ClusterView view, Instant now, Effects effects)
    {
        _link.OnView(view, now, effects);
        _scrubber?.OnView(view, now, effects);
        _restoreReport.AnnounceOnce(effects);
        OnView(view, Store, now, effects);
    }

    void INodeMachine.OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        _restoration?.OnWritten(id, result, now, effects);
        _restoreReport.OnWritten(id, result, now, effects);
        _staleRows?.OnWritten(id, result, now, effects);
        CheckRestoreFinished(now);
    }

    /// <summary>Applies a new cluster view. Once a ring settles, checks the store for partitions to hand off.</summary>
    public void OnView(ClusterView view, INodeStore store, Instant now, Effects effects)
    {
        // Read the store first, so a failure changes nothing, and only when needed, since it visits each partition.
        var strays = _transfers.AreLossesDue(view) ? SyncPair.StraysOf(view, store) : [];
        _schedule.OnView(_view, view, now);
        _view = view;
        _restoration?.OnView(view);
        ReviewStaleRows(view, store, now);
        _transfers.OnView(view, strays, now, effects);
        _refills.OnView(view, IsRestoring, now);
        AdvanceCopies(now, effects);
        // Do not wait for a timeout from an unreachable peer, which would delay other exchanges and transfers.
        if (_exchange is not null && !view.IsReachable(_exchange.Pair.Peer))
        {
            _exchange.TimeOut();
            Advance(now, effects);
        }

        ReportProgress(effects);
    }

    /// <summary>Starts a scrub and a repair of all replica pairs, and returns their number.</summary>
    public int Repair(Instant now)
    {
        // A repair often follows a network partition, in which the current exchange's response may have been lost.
        if (_exchange is not null) _timeoutAt = Instant.Min(_timeoutAt, now + ResponseTimeoutOnRepair);
        _schedule.HurryAll(now);
        _scrubber?.Request(now);
        _totalAtRepairStart = _total;
        return _repairPairs = _schedule.Pairs;
    }

    /// <summary>Returns the status of the replication barrier, after starting a new one if requested.</summary>
    internal LinkBarrierStatus LinkBarrier(bool start, Instant now, Effects effects)
    {
        if (start) _link.StartBarrier(now, effects);
        return _link.CheckBarrier();
    }

    /// <summary>Returns whether an exchange or a copy may hold a key's record in memory.</summary>
    public bool IsRepairing(Key key) =>
        _exchange?.IsRepairing(key) == true || (_view is not null && _copies.IsRunning(_view.Ring.PartitionOf(key)));

    /// <summary>Handles a message, which may be late or a duplicate.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        if (_staleRows?.OnMessage(message, now, effects) == true) return;
        if (_link.OnMessage(from, message, now, effects)) return;
        switch (message)
        {
            case ReapRequest ask:
                effects.Send(from, ask.Refuse(key => IsRepairing(key) || IsRestoring));
                return;
            case CopyGetReply or CopyPutReply:
                _copies.OnMessage(from, message, now);
                AdvanceCopies(now, effects);
                return;
            case RestoredRowsIgnored ignored:
                _restoreReport.OnRowsIgnored(ignored.Type, now, effects);
                return;
            case AcknowledgeRestore acknowledge:
                _restoreReport.Acknowledge(acknowledge.Id, IsRestoring, effects);
                return;
            case ReapedReply reply when _refills.OnMark(_self, reply, now, effects):
                return;
            case TreeGet surveyed:
                Compare(surveyed.Partition, now);
                return;
            case SyncKeys keys:
                _knownDifferences[keys.Pair] = keys.Keys;
                return;
        }

        var isForRestore = _restoration?.OnMessage(from, message, now, effects) == true;
        if (isForRestore) CheckRestoreFinished(now);
        if (isForRestore || _exchange is null) return;
        _timeoutAt = now + ResponseTimeout;
        _exchange.OnMessage(from, message, effects);
        Advance(now, effects);
    }

    /// <summary>Handles timeouts and starts the next exchange if one is due.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (now >= _scrubber?.Deadline)
        {
            _scrubber.OnTime(now, effects);
            KnowsDamage = _scrubber.Progress is { CorruptLeft: > 0 } or { Failed: > 0 };
        }

        _restoreReport.OnTime(now, effects);
        if (_view is null) return;
        if (_totalAtRepairStart is not null) ReportProgress(effects);
        _link.OnTime(now, effects);
        _restoration?.OnTime(now, effects);
        _staleRows?.OnTime(now, effects);
        CheckRestoreFinished(now);
        if (now >= _copies.Deadline) AdvanceCopies(now, effects);
        if (now < NextStep || (_exchange is null && (_staleRows is not null || IsHeld(now)))) return;
        _transfers.OnTime(_schedule, now);
        _refills.OnTime(_view, _schedule, now, effects);
        if (_exchange is null && Next(_view, now, out var keys) is { } pair)
        {
            _exchange = new SyncExchange(_self, pair, () => new RequestId(++_nextId), keys)
            {
                RecordBytes = _recordBytes,
                IsHandover = IsHandover(pair),
                CopyAbove = CopyThresholdOf(pair),
            };
            _timeoutAt = now + ResponseTimeout;
            _refillAttempt = _refills.Attempt;
            _exchange.Start(effects);
        }
        else if (now >= _timeoutAt)
        {
            _exchange?.TimeOut();
        }

        Advance(now, effects);
    }

    // The ring and the bucket properties were rolled back too, so gossip gets a few rounds to update them first.
    private void ReviewStaleRows(ClusterView view, INodeStore store, Instant now)
    {
        if (view.Rings is not { Trust: StoreTrust.RolledBack }) _staleRows = null;
        else if (_staleRows?.VoterId == view.VoterId) _staleRows.OnView(view);
        else _staleRows = new(store, view, () => new RequestId(++_nextId), now + (_settings.GossipEvery * 3));
    }

    private bool IsHeld(Instant now)
    {
        if (_settings.HoldsAt is not { } holdsAt) return false;
        var left = _transfers.Left;
        _maxTransfersLeft = Math.Max(_maxTransfersLeft, left);
        var isHeld = left > 0 && left < _maxTransfersLeft * 3 / 4 && holdsAt(_self.Name, MidTransfer);
        _heldUntil = isHeld ? now + RetryDelay : default;
        return isHeld;
    }

    // Refilling starts only after a restore, so that the other owners also receive the restored rows.
    private void CheckRestoreFinished(Instant now)
    {
        if (!_isRestoring || IsRestoring || _view is null) return;
        _isRestoring = false;
        _refills.OnView(_view, isRestoring: false, now);
    }

    // Keys that are known to differ go first. Repairing them does not count as the pair's scheduled exchange.
    private SyncPair? Next(ClusterView view, Instant now, out ImmutableArray<Key> keys)
    {
        while (_knownDifferences.Count > 0)
        {
            (var pair, keys) = _knownDifferences.First();
            _knownDifferences.Remove(pair);
            if (view.IsReachable(pair.Peer)) return pair;
        }

        keys = default;
        while (_schedule.Take(view, now) is { } due)
        {
            if (!_copies.Covers(due)) return due;
            _schedule.Hurry(due, now + RetryDelay);
        }

        return null;
    }

    private void Compare(PartitionId partition, Instant now) => _schedule.HurryAll(partition, now);

    private bool IsHandover(SyncPair pair) => _transfers.Contains(pair) && !_transfers.IsGain(pair)
        && !_view!.Ring.PreferenceList(pair.Partition, pair.NVal).Contains(_self);

    private int CopyThresholdOf(SyncPair pair) =>
        MayCopy(pair) && !_copies.HasCopied(pair) ? _settings.SyncWindow : int.MaxValue;

    private bool MayCopy(SyncPair pair) => _view!.IsReachable(pair.Peer)
        && (_transfers.IsGain(pair) || _refills.Contains(pair));

    private void AdvanceCopies(Instant now, Effects effects)
    {
        foreach (var copy in _copies.Advance(MayCopy, now, effects))
        {
            _total = _total with { KeysRepaired = _total.KeysRepaired + copy.Changed };
            if (MayCopy(copy.Pair)) _schedule.Hurry(copy.Pair, now);
            else if (!_transfers.Contains(copy.Pair)) _transfers.OnFetched(_view!, copy.Pair, now);
        }
    }

    // A large node builds its trees for many minutes, during which its peers should not poll each pair every second.
    private void RetryIfNotReady(SyncPair pair, SyncEnd end, Instant now)
    {
        if (!_notReadySince.Remove(pair, out var since)) since = now;
        if (end != SyncEnd.NotReady) return;
        _notReadySince.Add(pair, since);
        var delay = Math.Clamp((now - since).Ticks / 8, RetryDelay.Ticks, MaxRetryDelay.Ticks);
        _schedule.Hurry(pair, now + TimeSpan.FromTicks(delay));
    }

    private void Advance(Instant now, Effects effects)
    {
        if (_exchange is null) return;
        _resumeAt = Instant.Never;
        // An empty node may learn the protocol level only after it has begun to fetch a large replica key by key.
        if (_exchange.CopyAbove == int.MaxValue && _exchange.Leaves > CopyThresholdOf(_exchange.Pair))
            _exchange.Postpone();
        var window = _settings.SyncWindow;
        if (_exchange is { End: null, Waiting: > 0 } && _exchange.HasCapacity((window / 2) + 1) && HasTokens(_exchange.Waiting, now))
            for (; _exchange is { End: null, Waiting: > 0 } && _exchange.HasCapacity(window) && _tokens >= 1; _tokens--)
                _exchange.RepairNext(effects);
        if (_exchange.End is { } end) OnExchangeEnded(_exchange, end, now, effects);
    }

    // A token bucket that holds one window of keys. Keys are released at least half a window at a time if that many are
    // waiting, so that they share frames and disk syncs.
    private bool HasTokens(int waiting, Instant now)
    {
        var rate = Math.Max(1, _settings.SyncKeysPerSecond * _share());
        var elapsed = now > _tokensUpdatedAt ? (now - _tokensUpdatedAt).TotalSeconds : 0;
        _tokens = Math.Min(_settings.SyncWindow, _tokens + (elapsed * rate));
        _tokensUpdatedAt = now;
        var batchSize = Math.Clamp(waiting, 1, Math.Max(1, _settings.SyncWindow / 2));
        if (_tokens >= batchSize) return true;
        _resumeAt = now + TimeSpan.FromSeconds(Math.Max(0.001, (batchSize - _tokens) / rate));
        return false;
    }

    private void OnExchangeEnded(SyncExchange exchange, SyncEnd end, Instant now, Effects effects)
    {
        (_exchange, _recordBytes) = (null, exchange.RecordBytes);
        _timeoutAt = _resumeAt = Instant.Never;
        _schedule.Pause(now, _share(), hasFoundNothing: exchange.Differing == 0 && end != SyncEnd.Failed);
        RetryIfNotReady(exchange.Pair, end, now);
        if (!exchange.LeavesToCopy.IsEmpty) _copies.Add(exchange.Pair, exchange.LeavesToCopy, now);
        _total = _total with
        {
            Exchanges = _total.Exchanges + (end == SyncEnd.Done ? 1 : 0),
            Failed = _total.Failed + (end == SyncEnd.Failed ? 1 : 0),
            KeysRepaired = _total.KeysRepaired + exchange.Repaired,
        };
        if (end != SyncEnd.NotReady)
            effects.Observe(new Observation.ExchangeEnded(
                exchange.Pair.Partition, exchange.Pair.Peer, end, exchange.Differing, exchange.Repaired));
        if (end == SyncEnd.Done && !exchange.IsHandover) RebuildTreesIfSuspect(exchange, effects);
        var nothingLeft = end == SyncEnd.Done && exchange is { IsComparison: true } && exchange.Differing == exchange.Repaired;
        // A handover fetches nothing, so it must not complete a replica that the node has gained again meanwhile.
        nothingLeft &= !exchange.IsHandover || IsHandover(exchange.Pair);
        if (nothingLeft && _refillAttempt == _refills.Attempt)
            _refills.OnCompared(exchange.Pair, exchange.IsPeerRefilling, now, effects);
        if (nothingLeft) _copies.OnCompared(exchange.Pair);
        var isTransfer = _transfers.Contains(exchange.Pair);
        if (_transfers.OnEnded(_view!, exchange.Pair, nothingLeft, effects)) _schedule.Hurry(exchange.Pair, now + RetryDelay);
        // The pair may have become urgent again meanwhile. Another exchange could fetch dropped rows back.
        else if (nothingLeft) _schedule.Cancel(exchange.Pair);
        if (exchange.Differing > 0 && !isTransfer) _transfers.OnFetched(_view!, exchange.Pair, now);
        ReportProgress(effects);
    }

    // Reports a change in the number of remaining transfers, and the end of a requested repair.
    private void ReportProgress(Effects effects)
    {
        if (_transfers.Left is var left && left != _reportedTransfersLeft)
            effects.Observe(new Observation.TransfersLeft(_reportedTransfersLeft = left));
        if (_totalAtRepairStart is not { } began || _exchange is not null || _schedule.Urgent > 0) return;
        if (_scrubber?.IsRequested == true) return;
        _totalAtRepairStart = null;
        effects.Observe(new Observation.RepairEnded(_repairPairs, _total.KeysRepaired - began.KeysRepaired, _total.Failed - began.Failed));
    }

    // Writes in flight can make leaves differ although all their keys match. If that happens to the same leaf twice in
    // a row, one of the trees is wrong, so both are rebuilt.
    private void RebuildTreesIfSuspect(SyncExchange exchange, Effects effects)
    {
        var pair = exchange.Pair;
        if (exchange.Leaves == 0 || exchange.Differing > 0)
        {
            _suspectLeaves.Remove(pair);
            return;
        }

        if (!_suspectLeaves.Remove(pair, out var earlier) || !earlier.Intersect(exchange.DifferingLeaves).Any())
        {
            _suspectLeaves.Add(pair, exchange.DifferingLeaves);
            return;
        }

        effects.Send(_self, new TreeDoubt(pair.Partition));
        effects.Send(pair.Peer, new TreeDoubt(pair.Partition));
    }
}

/// <summary>A node's anti-entropy statistics since startup.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SyncProgress
{
    /// <summary>The number of replica pairs that a round compares.</summary>
    public int Pairs { get; init; }

    /// <summary>The total number of pairs in the latest requested repair, or 0 if there was none.</summary>
    public int PairsOfRepair { get; init; }

    /// <summary>The number of pairs to compare before the regular round resumes, such as those of a repair.</summary>
    public int PairsLeft { get; init; }

    /// <summary>The number of exchanges that a ring change still requires.</summary>
    public int TransfersLeft { get; init; }

    /// <summary>The number of completed exchanges.</summary>
    public long Exchanges { get; init; }

    /// <summary>The number of exchanges in which a replica failed to read its store or timed out.</summary>
    public long Failed { get; init; }

    public long KeysRepaired { get; init; }

    internal ScrubProgress? Scrub { get; init; }
}
