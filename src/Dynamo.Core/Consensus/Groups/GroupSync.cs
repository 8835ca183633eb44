using System.Collections.Immutable;
using Dynamo.Core.Admission;

namespace Dynamo.Core.Consensus;

/// <summary>Copies a group's rows to a voter of a new epoch, and makes it active.</summary>
/// <remarks>
/// For each key the voter keeps the highest accepted ballot. It is complete once it has read enough sealed sources,
/// one of which has every chosen value, or a single active voter, which has done so itself. It reads one node at a
/// time, so that a value is normally sent once, and adds another whenever one fails or is slow.
/// The next page is requested while the previous one is still being written.
/// </remarks>
internal sealed class GroupSync(ConsensusNode node, ConsensusGroup group, GroupGauge gauge) : ConsensusTask(node)
{
    private readonly List<SourceReader> _readers = [];
    private readonly Queue<SourceReader> _spare = new();
    private readonly Instant _startBy = node.Now + (node.Settings.ReplicaTimeout * 20);
    private int _sourcesRead;

    /// <summary>The bytes copied so far.</summary>
    public long CopiedBytes { get; private set; }

    // Sources that stay voters are soon active, and reading one of them then saves a pass over a second source.
    // The wait costs nothing while the node is busy with other groups.
    private bool WaitsForActiveVoter =>
        Node.Budget.IsPacing && (Node.Now < _startBy || Node.Budget.IsCopying) && group.IsVoting
        && !group.IsOwnSource && !group.Configuration.Nodes.Any(group.Peers.IsActive)
        && group.Configuration.Sources.Intersect(group.Configuration.Nodes).Count() >= group.Configuration.Majority;

    public override void OnTimer()
    {
        if (WaitsForActiveVoter)
        {
            WakeAfter(Node.Settings.ReplicaTimeout);
            return;
        }

        // A source that stays a voter comes first: it will be active soonest, and is then sufficient.
        var configuration = group.Configuration;
        foreach (var source in configuration.Sources.Intersect(configuration.Nodes)
            .Union(configuration.Sources).Union(configuration.Nodes).OrderByDescending(group.Peers.IsActive))
        {
            if (source == Node.Self) continue;
            _readers.Add(new SourceReader(Node, group, source, this));
            _spare.Enqueue(_readers[^1]);
        }

        if (group.IsOwnSource) OnSourceRead(isActiveVoter: false);
        else StartSpareReader();
    }

    /// <summary>Retries sources soon that may have become available.</summary>
    public void Review()
    {
        if (DueAt != Instant.Never && !WaitsForActiveVoter) WakeBy(Node.Now);
        _readers.ForEach(static reader => reader.RetrySoon());
    }

    /// <summary>Abandons the requests and turns of a stalled copy, and continues from the last pages.</summary>
    public void Restart()
    {
        foreach (var reader in _readers.Except(_spare)) reader.Restart();
        StartSpareReader();
    }

    public override void Stop()
    {
        base.Stop();
        _spare.Clear();
        _readers.ForEach(static reader => reader.Stop());
    }

    private void OnPageRead() => gauge.OnProgress();

    private void OnCopied(long bytes)
    {
        CopiedBytes += bytes;
        gauge.OnCopied(bytes);
    }

    private void StartSpareReader()
    {
        if (_spare.TryDequeue(out var reader)) reader.WakeAt(Node.Now);
    }

    private void OnSourceRead(bool isActiveVoter)
    {
        if (!isActiveVoter && ++_sourcesRead < group.Configuration.SourcesNeeded)
        {
            StartSpareReader();
            return;
        }

        // The role is written only after the copied rows are known to be durable. The order of writes is not
        // enough, because an overloaded store may reject a page and accept the role.
        var report = group.State.Report;
        Stop();
        Node.WhenDurable(() =>
        {
            if (ReferenceEquals(report, group.State.Report))
                group.ChangeRole(group.State.WithRole(GroupRole.Active, report.IsSource));
        });
    }

    // Reads pages of keys and ballots from one node, and fetches the records that are newer than the local ones.
    // It keeps its place at the source from page to page, so that groups finish one after the other.
    private sealed class SourceReader(ConsensusNode node, ConsensusGroup group, NodeId source, GroupSync sync)
        : RowReader(node, group)
    {
        private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(10);

        private ImmutableArray<Key> _missing = [];
        private Key? _cursor;
        private bool _hasLastPage, _isStopped, _isCounted, _awaitsStore;
        private bool _wasAlwaysActive = true;

        // Whether most rows of the previous page were needed, so that the next is requested with its records.
        private bool _isFarBehind;
        private int _failures;

        public override bool IsTransfer => true;

        private int RecordsToRequest => !_missing.IsEmpty ? _missing.Length : _isFarBehind ? GroupRows.PageSize : 0;

        // A reader that waits for its store continues on its own, and must not have two requests in flight.
        public void Restart()
        {
            if (_isStopped || _awaitsStore) return;
            base.Stop();
            WakeAt(Node.Now);
        }

        public void RetrySoon()
        {
            if (_failures > 0 && !IsWaiting && !_isStopped) WakeBy(Node.Now + Node.HedgeDelay(Group.Configuration));
        }

        public override void Stop()
        {
            base.Stop();
            _isStopped = true;
        }

        public override FetchPlan? PlanFor(RowsReply reply) => _missing.IsEmpty
            ? FetchPlans.OwnRows(Group.Id, _cursor, reply.Rows)
            : FetchPlans.Rows(ReadLane.Scan, Group.Id.Partition, _missing, withValues: false);

        protected override void Continue()
        {
            // If the voter cannot vote yet, requests are waiting for the copy.
            if (!TryAcquire(source) || (Group.IsVoting && !Node.Budget.TryEnter(this))) return;

            // Charging in advance spaces the requests, so that the pages of many sources do not arrive together.
            if (Group.IsVoting) Node.Budget.Transfers.Charge(RecordsToRequest, bytes: 0, Node.Now);
            if (!_missing.IsEmpty) RequestRecords(_missing);
            else if (_isFarBehind) RequestRecords(_cursor);
            else if (!TryPrefetch(() => FetchPlans.Page(ReadLane.Scan, Group.Id, _cursor))) return;
            else if (Group.Rows.Scan(_cursor) is { } own && !_isStopped) RequestBallots(_cursor, own);
            else Fail();
        }

        protected override void OnFailure()
        {
            if (_isStopped) return;
            WakeAfter(Node.Backoff(_failures++, Node.Settings.ReplicaTimeout / 4, MaxBackoff));
            sync.StartSpareReader();
        }

        protected override bool OnOverdue(int timeouts)
        {
            // Under load a source delays its pages on purpose, and a second reader would only add to that load.
            if (timeouts > 2 || !Node.Budget.IsPacing) sync.StartSpareReader();
            return true;
        }

        protected override void OnRows(RowsReply reply, Key? lastKey)
        {
            var isPage = _missing.IsEmpty;
            if ((_isCounted && reply.Report.Role != GroupRole.Active) || FindNeeded(reply, isPage) is not { } needed)
            {
                Fail();
                return;
            }

            _failures = 0;
            sync.OnPageRead();
            Group.Move.OnPageCopied();
            Node.Budget.OnPageCopied();
            _wasAlwaysActive &= reply.Report.Role == GroupRole.Active;
            var hasRecords = !isPage || _isFarBehind;
            if (Group.IsVoting) ChargeResponse(reply);
            if (isPage)
            {
                _cursor = lastKey ?? _cursor;
                _hasLastPage = reply.IsLast;
                _isFarBehind = 2 * needed.Count > reply.Rows.Length;
                _missing = hasRecords ? [] : [.. needed.Select(static entry => entry.Key)];
            }
            else
            {
                _missing = _missing[Math.Min(reply.Rows.Length, _missing.Length)..];
            }

            if (hasRecords && needed.Count > 0) Store(needed);

            // Later pages have other keys, so they do not depend on this write. A copy that bypasses the budget has
            // no other backpressure from the store.
            _awaitsStore = hasRecords && !Group.IsVoting;
            if (_awaitsStore) Node.WhenDurable(Advance);
            else Advance();
        }

        private void ChargeResponse(RowsReply reply)
        {
            var prepaid = RecordsToRequest * TransferThrottle.MinRowBytes;
            if (prepaid == 0) Node.Budget.ChargeKeys();
            else Node.Budget.Transfers.Charge(rows: 0, RowPage.SizeOf(reply.Rows) - prepaid, Node.Now);
        }

        // Returns the rows to copy, or null if the local ones cannot be read.
        private List<RowEntry>? FindNeeded(RowsReply reply, bool isPage)
        {
            var local = isPage ? Group.Rows.ReadPage(_cursor, reply.Rows) : Group.Rows.ReadEach(reply.Rows);
            if (local is null || _isStopped) return null;

            // A synced row is left alone. It needs nothing from earlier epochs, and a copy could break its promise.
            return [.. reply.Rows.Where((entry, i) => IsNewer(entry, local[i]) && !Group.HasSynced(local[i]))];
        }

        // An item's row that has only a promise is copied too, in epoch 0; see PromiseTraces.
        private bool IsNewer(RowEntry entry, ConsistentRow local) =>
            entry.Accepted > local.Accepted || (!local.Exists && Group.HasEras());

        // This voter has promised nothing for these keys in the epoch, so copying a ballot amounts to accepting it.
        // That includes the promise of the next ballot, on which the proposer relies if the accept arrives later.
        private void Store(List<RowEntry> rows)
        {
            foreach (var entry in rows.Where(static row => !row.Accepted.IsNone)) Node.ReportToWatchers(entry.Key);
            var changes = rows.Select(row => Group.Rows.Put(row.Key, ConsistentRow.Accept(row.Accepted, row.Record)));
            Node.Budget.WriteTransferred([.. changes.Select(put => put with { IsBulk = _isFarBehind })]);
            sync.OnCopied(RowPage.SizeOf(rows));
        }

        private void Advance()
        {
            _awaitsStore = false;
            if (_isStopped) return;
            if (!_missing.IsEmpty || !_hasLastPage)
            {
                Continue();
                return;
            }

            var isActiveVoter = _wasAlwaysActive;
            if (isActiveVoter || Group.Configuration.IndexOf(source) < 0) Stop();
            else PrepareSecondPass();
            sync.OnSourceRead(isActiveVoter);
        }

        // A voter that was not active throughout may be read again once it is, because the other sources may be gone.
        private void PrepareSecondPass()
        {
            Release();
            _cursor = null;
            _hasLastPage = false;
            _isFarBehind = false;
            _wasAlwaysActive = true;
            _isCounted = true;
            sync._spare.Enqueue(this);
        }
    }
}
