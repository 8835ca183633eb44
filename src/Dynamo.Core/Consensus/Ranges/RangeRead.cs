using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.Core.Consensus;

/// <summary>A voter's read of a range, which extends <see cref="QuorumRead"/> to a page of rows.</summary>
/// <remarks>
/// Any majority of the voters has a row for each key whose value was chosen in this epoch. An active voter, or enough
/// sources, have those of earlier epochs. The union of their keys therefore misses none. A row is returned if
/// <see cref="QuorumRead"/> would return it. The coordinator reads every other key.
/// A conclusive read follows an <see cref="EraRound"/>. It returns a row of an earlier era only if every voter has it
/// and can accept no other, because a write that only a minority has accepted could still take effect.
/// </remarks>
internal sealed class RangeRead(ConsensusNode node, ConsensusGroup group, Key scope, PendingOperation pending)
    : ConsensusTask(node)
{
    /// <summary>The most rows that a voter reads for one call.</summary>
    public const int MaxRows = RangeReadRequest.MaxLimit;

    /// <summary>The rows that another voter lists beyond the number that the reader has.</summary>
    public const int MaxExtraRows = 16;

    private readonly GroupConfiguration _configuration = group.Configuration;
    private readonly int _ownIndex = group.VoterIndex;
    private readonly List<RangeCheckReply> _replies = [];
    private readonly bool _wasKnownEmpty = node.Occupancy.IsKnownEmpty(group, scope.Bucket);
    private readonly bool _isActive = group.IsServing, _isEpochSettled = group.Settlement.IsComplete;

    // The former voters whose responses are awaited, or null if they have not been queried.
    private List<NodeId>? _retired;
    private ScannedRange _page = null!;
    private RangeCheck _check = null!;
    private VoteCount _votes;
    private (NodeId Voter, Instant At) _latestQuery;
    private bool _wantsEveryVoter, _wasQueued;

    /// <summary>The voters that have begun the era of a conclusive read, or null for any other read.</summary>
    public VoteCount? EraVotes { get; init; }

    private bool IsEraUnanimous => EraVotes is { IsUnanimous: true };

    // A voter that is syncing may yet copy a row that no active voter has.
    private bool AreOldRowsFinal => IsEraUnanimous && _isActive && _votes.IsUnanimous
        && _replies.TrueForAll(static reply => reply.Coverage == RowCoverage.Complete);

    // A reader that is not active is a source itself.
    private bool CoversEarlierEpochs =>
        _isActive || _replies.Exists(static reply => reply.Coverage == RowCoverage.Complete)
        || 1 + _replies.Count(static reply => reply.Coverage == RowCoverage.Source) >= _configuration.SourcesNeeded;

    // If all voters are busy, a further check would only add to their queues.
    private Instant DueFromLatest =>
        Instant.Min(Node.Pages.ResponseTime.DueAt(_latestQuery.At, Node.Now), pending.Deadline);

    /// <summary>Responds to another voter's check.</summary>
    public static void OnCheck(ConsensusNode node, ConsensusGroup? group, NodeId from, RangeCheck check)
    {
        if (group is null || group.Configuration.Epoch != check.Epoch || !group.ChecksRanges())
        {
            Respond(page: null, digest: 0);
            return;
        }

        new RangeScan(node, group, check.Partition, check.Range, check.Count + MaxExtraRows)
        {
            MayBeShort = check.Count <= node.Pages.InlineRows,
        }.Start(Respond);

        void Respond(ScannedRange? page, UInt128 digest)
        {
            var reply = page is null || HasQuarantinedKey(node, page)
                ? new RangeCheckReply(check.Id, RangeCheckResult.Abstained, [])
                : digest == check.Digest ? new RangeCheckReply(check.Id, RangeCheckResult.Same, [])
                : new RangeCheckReply(
                    check.Id, page.IsLast ? RangeCheckResult.Different : RangeCheckResult.Truncated,
                    [.. page.Rows.Select(row => new RowEntry(page.KeyOf(row), row.Accepted, false, Record.Empty))]);
            if (page is not null) reply = reply with { Coverage = group!.Coverage() };

            // A scan sees queued accepts, which are no votes yet.
            if (node.HasPendingWrites) node.SendWhenDurable(from, reply);
            else node.Send(from, reply);
        }
    }

    public void Start()
    {
        if (!group.ReadsRanges())
        {
            pending.Respond(Node, CallStatus.NotVoter);
            return;
        }

        var limit = Math.Clamp(pending.Operation.Limit, 1, MaxRows);
        new RangeScan(Node, group, scope, pending.Operation.Range!, limit)
        {
            WithValues = true,
            MayBeShort = !scope.IsBucketScope || limit <= Node.Pages.InlineRows,
            Hash = static page => (page with { IsLast = true }).Digest(),
        }.Start(OnScanned);
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is not RangeCheckReply reply) return;

        // Such a voter can still promise and accept a write of an earlier era for a key that it does not list.
        if (EraVotes?.Lacks(from) == true) reply = reply with { Result = RangeCheckResult.Abstained };
        if (!_votes.Add(from, reply.Result != RangeCheckResult.Abstained) && _retired?.Remove(from) != true) return;
        if (from == _latestQuery.Voter) Node.Pages.ResponseTime.Add(_latestQuery.At, Node.Now);
        if (reply.Result != RangeCheckResult.Abstained) _replies.Add(reply);
        Continue();
    }

    public override void OnTimer()
    {
        // A round for each row would cost more than waiting for a busy voter.
        var limit = _latestQuery.At + Node.TimeoutFor(_configuration);
        if (_wantsEveryVoter && IsEraUnanimous && Node.Now < limit)
        {
            WakeAt(limit);
            return;
        }

        _wantsEveryVoter = false;
        if (_votes.HasMajority && CoversEarlierEpochs) Complete();
        else if (Node.Now >= pending.Deadline) Fail();
        else if (Node.Now < DueFromLatest) WakeAt(DueFromLatest);
        else if (!QueryNextVoter() && !QueryRetired()) WakeAt(pending.Deadline);
    }

    private void OnScanned(ScannedRange? page, UInt128 digest)
    {
        if (page is null || HasQuarantinedKey(Node, page))
        {
            pending.Respond(Node, CallStatus.NotVoter);
            return;
        }

        Node.Effects.Observe(Observation.ReplicaRead.Instance);
        Invariant.Holds(_ownIndex >= 0, "Only a voter reads a range.");
        Invariant.Holds(
            !_wasKnownEmpty || !Node.Occupancy.IsKnownEmpty(group, scope.Bucket)
                || !page.Rows.Exists(static row => HasContent(row)),
            "A voter has no value in a partition that it reports as empty.");
        _page = page;
        _wasQueued = Node.HasPendingWrites;

        // Without an unresponsive voter, the rows of earlier epochs are left to the coordinator's single reads.
        _wantsEveryVoter = IsEraUnanimous || (!_isEpochSettled && page.Rows.Exists(row => NeedsEveryVoter(row.Accepted))
            && !_configuration.Voters.Any(voter => Node.IsSuspect(voter.Node)));
        var range = pending.Operation.Range!;
        if (!page.IsLast) range = range.Through(scope.PlaceOf(page.Rows[^1].Name));
        _check = new RangeCheck(NewRequest(), scope, _configuration.Epoch, range, page.Rows.Count, digest);

        _votes = new VoteCount(_configuration);
        _votes.Expect(_ownIndex);
        _votes.Add(Node.Self, isGranted: true);
        while (_wantsEveryVoter && !_votes.IsExhausted) QueryNextVoter();
        Continue();
    }

    private static bool HasQuarantinedKey(ConsensusNode node, ScannedRange page) =>
        node.Quarantine.HasKeys && page.Rows.Exists(row => node.Quarantine.Contains(page.KeyOf(row)));

    private static bool HasContent(in RangeRow row) =>
        row.Record.Kind is not (RecordKind.Empty or RecordKind.Tombstone);

    private bool NeedsEveryVoter(Ballot accepted) =>
        !_isEpochSettled && !accepted.IsNone && accepted.Epoch != _configuration.Epoch;

    private void Continue()
    {
        if (_votes.HasMajority && CoversEarlierEpochs && !(_wantsEveryVoter && _votes.IsWaiting))
        {
            Complete();
            return;
        }

        while (!_votes.MayReachMajority)
        {
            if (QueryNextVoter()) continue;
            Fail();
            return;
        }

        if (!_votes.IsWaiting && !QueryNextVoter() && !QueryRetired() && _retired is not [_, ..]) Fail();
    }

    private bool QueryRetired()
    {
        if (_retired is not null || CoversEarlierEpochs) return false;
        _retired = [.. _configuration.Sources.Except(_configuration.Nodes).Where(Node.IsReachable)];
        foreach (var source in _retired) Node.Send(source, _check);
        WakeAfter(Node.HedgeDelay(_configuration));
        return _retired.Count > 0;
    }

    private bool QueryNextVoter()
    {
        if (_votes.ExpectNext(Node, _ownIndex) is not { } voter) return false;
        _latestQuery = (voter, Node.Now);
        Node.Send(voter, _check);
        WakeAfter(Node.HedgeDelay(_configuration));
        return true;
    }

    private void Fail()
    {
        Stop();
        pending.Respond(Node, CallStatus.NoQuorum);
    }

    // This voter has counted itself, which requires the rows that it scanned to be durable.
    private void Complete()
    {
        Stop();
        Invariant.Holds(1 + _replies.Count >= _configuration.Majority, "A majority confirms the keys of a range.");
        var rows = Merge();
        if (!_wasQueued) pending.Respond(Node, rows);
        else if (StoreBacklog.IsSaturated(Node.Store, Node.Settings)) pending.Respond(Node, CallStatus.NoQuorum);
        else Node.WhenDurable(() => pending.Respond(Node, rows));
    }

    private RangeRows Merge()
    {
        // Beyond the end of a truncated list, the keys of that voter are unknown.
        var direction = _check.Range.IsDescending ? -1 : 1;
        var last = _page.IsLast ? null : _page.LastKey;
        foreach (var reply in _replies)
        {
            if (reply is { Result: RangeCheckResult.Truncated, Rows: [.., var cut] }
                && (last is null || direction * cut.Key.CompareTo(last) < 0)) last = cut.Key;
        }

        var lists = _replies.FindAll(static reply => reply.Result != RangeCheckResult.Same)
            .ConvertAll(static reply => reply.Rows.ToDictionary(static row => row.Key, static row => row.Accepted));
        var candidates = lists.Count == 0 ? _page.Rows : WithMissingKeys(lists, direction);
        var rows = ImmutableArray.CreateBuilder<RangeRow>(candidates.Count);
        var (areOldRowsFinal, era, now) = (AreOldRowsFinal, pending.Operation.Era, Node.Now);
        var (responding, majority, view) = (1 + _replies.Count, _configuration.Majority, Node.View);
        var isCut = last is not null && lists.Count > 0;
        foreach (ref readonly var row in CollectionsMarshal.AsSpan(candidates))
        {
            if (isCut && direction * last!.Name.SequenceCompareTo(row.Name) < 0) break;
            var agreeing = lists.Count == 0 ? responding : responding - CountDissent(lists, row);
            var needed = NeedsEveryVoter(row.Accepted) ? _configuration.Voters.Length : majority;

            // Unless the reader is active, a single source may be the only node with a chosen value.
            if (row.Accepted.IsNone && !_isActive) needed = responding;
            var isChosen = agreeing >= needed && row.Accepted != RangeScan.Unsynced;
            if (row.Accepted < era) isChosen &= areOldRowsFinal && agreeing == responding;
            var isReadable = ConsistentRow.IsReadable(row.Accepted, row.Record.ExpiresAt, now, view);
            if (!isChosen || !isReadable) rows.Add(row with { Record = PackedRecord.Empty });
            else if (HasContent(row)) rows.Add(row);
        }

        return last is null
            ? new RangeRows(scope, rows.DrainToImmutable(), null)
            : new RangeRows(scope, rows.DrainToImmutable(), scope.PlaceOf(last.Name).ToArray());
    }

    private int CountDissent(List<Dictionary<Key, Ballot>> lists, RangeRow row)
    {
        var key = _page.KeyOf(row);
        return lists.Count(list => list.GetValueOrDefault(key) != row.Accepted);
    }

    private List<RangeRow> WithMissingKeys(List<Dictionary<Key, Ballot>> lists, int direction)
    {
        var missing = lists.SelectMany(static list => list.Keys).Except(_page.Rows.Select(_page.KeyOf));
        List<RangeRow> all = [.. _page.Rows, .. missing.Select(static key => RangeRow.Of(key, Record.Empty))];
        all.Sort((x, y) => direction * x.Name.AsSpan().SequenceCompareTo(y.Name));
        return all;
    }
}
