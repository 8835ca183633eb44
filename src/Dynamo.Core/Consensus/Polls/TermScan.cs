using System.Collections.Immutable;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Consensus;

/// <summary>A voter's part in a <see cref="CandidatePoll"/>: its index rows in a range, with their ballots.</summary>
/// <remarks>
/// The terms come from one scan, which sees one state of each row. The records are read afterwards, and may be newer.
/// </remarks>
internal sealed class TermScan(ConsensusNode node, ArraySegment<ConsensusGroup?> groups, NodeId reader, TermsGet get)
{
    // These bound the response. A record's allowance lets it have the items of any 1 MiB page of DynamoDB.
    private const int MaxTermBytes = 1 << 20, MaxValueBytes = 5 << 18, AllowancePerRecord = 256;

    // The rows of other groups that a scan passes at most.
    private const int MaxSkipped = 2048;

    private readonly int _limit = Math.Clamp(get.Limit, 1, FindRequest.MaxCandidates);
    [ThreadStatic]
    private static WireWriter? t_scratch;

    private readonly ByteArena _records = new();
    private readonly byte[] _bucket = TypedBucket.Utf8(get.Range.Bucket);
    private readonly Part[] _parts = new Part[groups.Count];
    private readonly List<TermRow> _rows = [];
    private List<IndexRow>? _terms;
    private IndexPlace? _through;
    private (Key Key, PartitionId Partition)? _unreadable;
    private string? _error;
    private long _valueBytes;
    private bool _isInline;

    // What a voter adds to the terms of a group.
    private enum Duty
    {
        Nothing,
        Ballots,
        Records,
    }

    /// <summary>Continues with the response, or with null if the store cannot supply every row.</summary>
    public void Start(Action<TermsReply?> then)
    {
        if (node.Store.KeysToIndex > 0)
        {
            then(null);
            return;
        }

        for (var i = 0; i < _parts.Length; i++)
        {
            if (Polls.StateOf(groups[i]) is { Epoch: > 0 } state)
                _parts[i] = new Part(groups[i]!.State.Report, state, groups[i]!.IsServing);
        }

        _isInline = node.Pages.InlineRows is > 0 and var rows && Try(() => ReadIfShort(rows));
        if (_isInline) Try(ReadRecords);
        if (_isInline || _error is not null) then(Reply());
        else if (!node.Pages.TryStart(ReadLane.Query, Advance, () => then(Reply()))) then(null);
    }

    private bool Advance() => Try(_terms is null ? ReadTerms : ReadRecords);

    private bool Try(Func<bool> read)
    {
        try
        {
            return read();
        }
        catch (StoreFailedException fault)
        {
            _error = fault.Message;
            return false;
        }
    }

    // Returns whether the page ends within a number of rows.
    private bool ReadIfShort(int rows)
    {
        List(Math.Min(rows, _limit));
        if (_through is not null && _terms!.Count < _limit) _terms = null;
        return _terms is not null;
    }

    // A second scan starts again, because an item that moves could otherwise escape both.
    private bool ReadTerms()
    {
        if (List(_limit) > 0 && _through is not null) List(_limit + MaxSkipped);
        return true;
    }

    // Returns the number of rows that it has skipped.
    private int List(int most)
    {
        // One more row tells whether the page is the last.
        var scanned = node.Store.ScanTerms(get.Range, most + 1);
        var (used, bytes) = (0, 0L);
        _terms = new List<IndexRow>(Math.Min(scanned.Count, _limit));
        for (; used < Math.Min(most, scanned.Count) && _terms.Count < _limit && bytes < MaxTermBytes; used++)
        {
            var row = scanned[used];
            if (!get.Partitions.Contains(row.Partition) || PartOf(row.Partition).Role is null) continue;
            _terms.Add(row);
            bytes += row.Place.Term.Length + row.Place.Name.Length;
        }

        _through = used == scanned.Count ? null : scanned[used - 1].Place;
        return used - _terms.Count;
    }

    private bool ReadRecords()
    {
        _rows.Capacity = _terms!.Count;
        foreach (var term in _terms)
        {
            ref var part = ref PartOf(term.Partition);
            var row = new TermRow(term.Place, term.Partition, default, PackedRecord.Empty);
            var duty = part.Duty ??= DutyIn(part);
            if ((duty == Duty.Nothing ? row : WithVote(row, duty)) is { } listed) _rows.Add(listed);
        }

        return false;
    }

    // A row that cannot be read stays a candidate, so the response has no gap.
    private TermRow? WithVote(TermRow listed, Duty duty)
    {
        var (place, partition, _, _) = listed;
        if (!Key.TryRead(_bucket, place.Name.Span, out var key)) return null;

        var sends = duty == Duty.Records && _valueBytes < MaxValueBytes;
        var checksTerm = sends || _isInline || get.Range.Field == LogId.Field;
        if (Read(partition, key, sends, checksTerm, out var isQueued) is not var (accepted, record))
        {
            _unreadable ??= (key, partition);
            return listed;
        }

        // Outside a step, the item may just have moved, and this term is then its only candidate. A ballot confirms
        // only the record that another voter sends, so that voter's check is enough.
        if (checksTerm && !HasTerm(record, place.Term.Span))
        {
            RepairOrphan(place, key);
            return _isInline ? null : listed;
        }

        // A queued accept is no vote yet, and the sync may still replace a syncing voter's row.
        if (isQueued || !PartOf(partition).IsServing) return listed;
        if (sends) _valueBytes += record.Bytes.Count - AllowancePerRecord;
        return listed with { Accepted = accepted, Record = sends ? record : PackedRecord.Empty };
    }

    // A cached row needs no objects, unless it is to be stripped of its value.
    private (Ballot Accepted, PackedRecord Record)? Read(
        PartitionId partition, Key key, bool withValue, bool withTerms, out bool isQueued)
    {
        var copy = withValue ? t_scratch ??= new WireWriter() : null;
        copy?.Clear();
        isQueued = false;
        if (withValue == withTerms && node.Store is IRowCache cache
            && cache.TryCopy(partition, key, copy) is (_, not 0 and var floor))
        {
            var cached = copy is null ? PackedRecord.Empty : RecordCodec.Pack(_records.Copy(copy.Written));
            if (cached.Kind != RecordKind.Unknown) return (new Ballot((long)floor), cached);
        }

        return GroupRows.TryReadStored(node.Store, partition, key, !withValue, out isQueued) is { } row
            ? (row.Accepted, withTerms ? PackedRecord.Of(row.Record) : PackedRecord.Empty)
            : null;
    }

    private bool HasTerm(PackedRecord record, ReadOnlySpan<byte> term) =>
        !record.IsEmpty && RecordCodec.ExpiryOfTerm(record.Bytes, get.Range.Field, term) > 0;

    // The store removes an index row whose record lacks the term when a full index scan meets it.
    private void RepairOrphan(IndexPlace place, Key key)
    {
        var before = place with { Name = key.Predecessor().Name.ToArray() };
        node.Store.ScanIndex(new IndexRange(key.Bucket, get.Range.Field, place.Term, place.Term) { After = before }, 1);
    }

    // Only one voter of a group sends its records, and the reader's own need not cross the network. In a long page,
    // only as many of the following voters confirm them as a majority needs.
    private Duty DutyIn(Part part)
    {
        if (get.Range.Field == LogId.Field) return Duty.Ballots;

        var configuration = part.Role!.Configuration;
        var (first, rank) = (Math.Max(0, configuration.IndexOf(reader)), 0);
        for (var i = 0; i < configuration.Voters.Length; i++)
        {
            var voter = configuration.Voters[(first + i) % configuration.Voters.Length].Node;
            if (voter != reader && get.Avoided.Contains(voter)) continue;
            if (voter == node.Self)
            {
                return rank == 0 ? Duty.Records
                    : rank < configuration.Majority || _isInline || !part.State.TrustsMajority() ? Duty.Ballots
                    : Duty.Nothing;
            }

            rank++;
        }

        return Duty.Ballots;
    }

    private ref Part PartOf(PartitionId partition) => ref _parts[partition.Index - get.Partitions.First];

    private TermsReply? Reply()
    {
        if (_error is not null)
        {
            node.Effects.Observe(new Observation.StoreFailed(_error));
            return null;
        }

        node.Effects.Observe(Observation.ReplicaRead.Instance);
        if (_unreadable is var (key, partition) && groups[partition.Index - get.Partitions.First] is { } damaged
            && damaged.KeepsVotes()) _ = damaged.Rows.Read(key, out _);

        // Damage ends a role too. The rows of a role that has ended are mere candidates.
        var states = ImmutableArray.CreateBuilder<VoterState>(groups.Count);
        for (var i = 0; i < _parts.Length; i++)
        {
            groups[i]?.CheckDiscards();
            states.Add(ReferenceEquals(_parts[i].Role, groups[i]?.State.Report) ? _parts[i].State : default);
        }

        return new TermsReply(
            get.Id, states.MoveToImmutable(), node.Quarantine.HasKeys ? [.. _rows.Select(Unquarantined)] : [.. _rows],
            _through, groups is [{ Role: not GroupRole.None } only] ? [.. only.Configuration.Nodes] : []);
    }

    private TermRow Unquarantined(TermRow row) =>
        Key.TryRead(_bucket, row.Place.Name.Span, out var key) && node.Quarantine.Contains(key)
            ? row with { Accepted = default, Record = PackedRecord.Empty }
            : row;

    // The node's part in a group when the scan began. It has no role if it does not keep the group's votes.
    private record struct Part(GroupReport? Role, VoterState State, bool IsServing)
    {
        public Duty? Duty { get; set; }
    }
}
