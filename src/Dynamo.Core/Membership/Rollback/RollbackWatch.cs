using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Membership;

/// <summary>Detects that a store's ordinary rows have returned to an earlier state, and decides their use.</summary>
/// <remarks>
/// <code>
///   Checking &lt;--a peer is reachable, or none--&gt; Isolated
///      |  '--a peer knows a higher mark--&gt; RolledBack --stale rows are set aside--&gt; Trusted
///      '--the peers confirm the marks--&gt; Trusted --a peer knows a higher mark--&gt; RolledBack
/// </code>
/// Marks follow the rules of the <see cref="RollbackGuard"/>, which runs only with consistent types and which holds
/// votes for longer than buckets may wait. See docs/design/rollback-detection.md.
/// </remarks>
internal sealed class RollbackWatch
{
    private const string MarksPrefix = "store-marks/", StaleRowsName = "stale-rows";
    private const ulong WriteBit = 1UL << 59;
    private const int MaxWitnesses = 6;

    private static readonly TimeSpan WaitForOtherPeers = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WaitForFirstPeer = TimeSpan.FromSeconds(5);

    // A virtual machine that is resumed from a snapshot does not restart, but its clock jumps.
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);

    private readonly INodeStore _store;
    private readonly NodeSettings _settings;
    private readonly SortedDictionary<NodeId, Peer> _peers = [];
    private readonly Dictionary<WriteId, Action<bool, Effects>> _writes = [];
    private readonly ulong _restoreHash;
    private ClusterView? _view;
    private ulong _voterId, _lastId;
    private Instant _now, _graceUntil = Instant.Never, _trustAt = Instant.Never;
    private bool _isFlagDue;

    /// <summary>Loads the state. A store without a voter id is new or restored, and has nothing to confirm.</summary>
    public RollbackWatch(INodeStore store, NodeSettings settings, bool hasVoterId, ulong entropy)
    {
        (_store, _settings, _lastId) = (store, settings, entropy >> 8);
        _restoreHash = store.MetadataEntry(VoterIdentity.RestoredAtName) is { } time ? StableHash.Of(time.Span) : 0;
        Trust = store.MetadataEntry(StaleRowsName) is { IsEmpty: false } ? StoreTrust.RolledBack
            : hasVoterId && LevelNegotiation.StoredIn(store) >= StoreMark.Level ? StoreTrust.Checking
            : StoreTrust.Trusted;
    }

    public StoreActivity Activity { get; set; } = new();

    public StoreTrust Trust { get; private set; }

    /// <inheritdoc cref="RingState.RollbackDetectedAt"/>
    public Instant DetectedAt { get; private set; }

    public Instant Deadline { get; private set; }

    // The restore of a snapshot keeps the voter ids, although these marks advance while the snapshot is taken.
    private ulong ReportedId => _voterId ^ _restoreHash;

    private bool IsEnabled => _view is { FormatLevel: >= StoreMark.Level, VoterId: not 0 };

    private bool IsUnconfirmed => Trust is StoreTrust.Checking or StoreTrust.Isolated;

    /// <summary>Returns the change that makes a store compare its stale partitions before it uses any row.</summary>
    /// <remarks>No peer can tell that a restored store is older than its own, because it has a new identity.</remarks>
    public static StoreChange.PutMetadata Distrust() => new(StaleRowsName, new byte[] { 1 });

    /// <summary>Applies the next view, and reports to peers that have become reachable.</summary>
    public void OnView(ClusterView view, Effects effects)
    {
        var before = _view;
        _view = view;
        if (view.VoterId != _voterId)
        {
            _voterId = view.VoterId;
            foreach (var peer in _peers.Values) peer.IsDue = true;
        }

        if (IsEnabled)
            foreach (var node in view.Peers)
                if (view.IsReachable(node) && before?.IsReachable(node) != true && PeerOf(node) is { } peer)
                    Report(node, peer, effects);
        ReviewTrust();
    }

    public void OnTime(Instant now, Effects effects)
    {
        if (_graceUntil == Instant.Never) _graceUntil = now + WaitForOtherPeers;
        else if (Trust == StoreTrust.Trusted && IsEnabled && now - Deadline > MaxPause) CheckAgain(now);
        _now = now;
        if (now < Deadline) return;
        if (_isFlagDue) StoreFlag(effects);
        if (IsEnabled) ReportChanges(effects);
        ReviewTrust();
        Deadline = now + (Trust == StoreTrust.Checking ? _settings.ReplicaTimeout / 4 : _settings.GossipEvery / 2);
    }

    /// <summary>Records a peer's mark. A low one may just be late, so only the peer draws conclusions.</summary>
    public void OnMark(NodeId from, StoreMark report, Effects effects)
    {
        if (PeerOf(from) is not { } peer) return;
        effects.Send(from, new StoreMarkReply(report.Id, report.VoterId, peer.Marks.HighestOf(report.VoterId)));
        if (peer.Marks.After(report.VoterId, report.Mark) is var marks && !ReferenceEquals(marks, peer.Marks))
            Save(from, peer, marks, static (_, _) => { }, effects);
    }

    /// <summary>Handles a peer's response. Returns true if it proves a rollback.</summary>
    public bool OnReply(NodeId from, StoreMarkReply reply, Instant now, Effects effects)
    {
        if (_voterId == 0 || reply.VoterId != ReportedId || !_peers.TryGetValue(from, out var peer)) return false;
        if (reply.Highest > peer.DurableMark) return true;
        if (reply.Id != peer.Request) return false;
        (_now, peer.Request) = (now, RequestId.None);
        if (IsUnconfirmed && !peer.HasResponded)
        {
            // A peer that knows no mark may have lost its own disk.
            (peer.HasResponded, peer.IsWitness) = (true, reply.Highest > 0);
            _trustAt = Instant.Min(_trustAt, now + WaitForOtherPeers);
            ReviewTrust();
        }

        // Each step needs a new confirmation, so a rolled-back store cannot catch up with the peer on its own.
        if (!peer.IsDue || peer.IsStoring) return false;
        (peer.IsDue, peer.IsStoring) = (false, true);
        Save(from, peer, peer.Marks with { Own = peer.DurableMark + 1 }, (isDurable, later) =>
        {
            peer.IsStoring = false;
            peer.IsDue |= !isDurable;
            if (!isDurable) return;
            peer.DurableMark++;
            peer.Request = RequestId.None;
            if (IsEnabled) Report(from, peer, later);
        }, effects);
        return false;
    }

    /// <summary>Stops the use of the rows. This must precede the new voter id, which ends the evidence.</summary>
    public void OnRollback(Instant at, Effects effects)
    {
        DetectedAt = at;
        if (_view is not { FormatLevel: >= StoreMark.Level }) return;
        Trust = StoreTrust.RolledBack;
        StoreFlag(effects);
    }

    public void OnStaleRowsRemoved(StaleRowsRemoved report, Effects effects)
    {
        if (Trust != StoreTrust.RolledBack || report.VoterId != _voterId) return;
        Trust = StoreTrust.Trusted;
        StoreFlag(effects);
    }

    public void OnWritten(WriteId id, WriteResult result, Effects effects)
    {
        if (_writes.Remove(id, out var onWritten)) onWritten(result.Ok, effects);
    }

    private void CheckAgain(Instant now)
    {
        (Trust, _graceUntil, _trustAt) = (StoreTrust.Checking, now + WaitForOtherPeers, Instant.Never);
        foreach (var peer in _peers.Values)
            (peer.HasResponded, peer.IsWitness, peer.IsDue, peer.Request) = (false, false, true, RequestId.None);
    }

    // Every member takes part in reaping, so each hears of it. Other writes need only a few witnesses, which keeps
    // their cost independent of the number of nodes.
    private void ReportChanges(Effects effects)
    {
        var (hasWritten, hasReaped) = Activity.Take();
        var witnesses = hasReaped ? int.MaxValue : hasWritten ? MaxWitnesses : 0;
        foreach (var node in _view!.Peers.OrderBy(node => node.CompareTo(_view.Self) < 0))
        {
            if (!_view.IsReachable(node) || PeerOf(node) is not { } peer) continue;
            peer.IsDue |= witnesses-- > 0;
            if (peer.IsDue || peer.Request != RequestId.None) Report(node, peer, effects);
        }
    }

    // One peer that remembers this store is enough, so a member that is down delays nothing.
    private void ReviewTrust()
    {
        if (!IsUnconfirmed || _view is not { } view) return;
        List<Peer?> reachable = [.. view.Peers.Where(view.IsReachable).Select(_peers.GetValueOrDefault)];
        if (reachable.Count > 0) _trustAt = Instant.Min(_trustAt, _now + WaitForFirstPeer);
        else _trustAt = Instant.Never;
        var isConfirmed = reachable.TrueForAll(static peer => peer is { HasResponded: true })
            && (reachable.Count == view.Peers.Length || reachable.Exists(static peer => peer!.IsWitness));
        Trust = isConfirmed || _now >= _trustAt || !IsEnabled ? StoreTrust.Trusted
            : reachable.Count == 0 && _now >= _graceUntil ? StoreTrust.Isolated
            : StoreTrust.Checking;
        if (Trust == StoreTrust.Checking) Deadline = Instant.Min(Deadline, _now + (_settings.ReplicaTimeout / 4));
    }

    private void Report(NodeId node, Peer peer, Effects effects)
    {
        if (peer.Request == RequestId.None) peer.Request = new RequestId(++_lastId);
        effects.Send(node, new StoreMark(peer.Request, ReportedId, peer.DurableMark));
    }

    private void Save(NodeId node, Peer peer, PeerMarks marks, Action<bool, Effects> onWritten, Effects effects)
    {
        peer.Marks = marks;
        Write(new StoreChange.PutMetadata(MarksPrefix + node.Name, marks.Encode()), onWritten, effects);
    }

    private void StoreFlag(Effects effects)
    {
        _isFlagDue = false;
        var flag = Trust == StoreTrust.RolledBack ? Distrust() : new(StaleRowsName, Array.Empty<byte>());
        Write(flag, (isDurable, _) => _isFlagDue |= !isDurable, effects);
    }

    private void Write(StoreChange change, Action<bool, Effects> onWritten, Effects effects)
    {
        var id = new WriteId(++_lastId | WriteBit);
        _writes.Add(id, onWritten);
        effects.Write(id, [change]);
    }

    // Returns null if the marks cannot be read. Guessing them could hide a rollback, or invent one.
    private Peer? PeerOf(NodeId node)
    {
        if (_peers.TryGetValue(node, out var peer)) return peer;
        try
        {
            var stored = _store.MetadataEntry(MarksPrefix + node.Name);
            var marks = stored is { } bytes ? PeerMarks.Decode(bytes.Span) : PeerMarks.None;
            return marks is null ? null : _peers[node] = new Peer { Marks = marks, DurableMark = marks.Own };
        }
        catch (StoreFailedException)
        {
            return null;
        }
    }

    private sealed class Peer
    {
        /// <summary>The marks as last written.</summary>
        public required PeerMarks Marks { get; set; }

        /// <summary>The only mark that may be reported, or a crash would look like a rollback.</summary>
        public required ulong DurableMark { get; set; }

        /// <summary>The report that awaits a response, or none.</summary>
        public RequestId Request { get; set; }

        /// <summary>Whether the store may have changed since the mark last advanced.</summary>
        public bool IsDue { get; set; } = true;

        public bool IsStoring { get; set; }

        public bool HasResponded { get; set; }

        public bool IsWitness { get; set; }
    }
}
