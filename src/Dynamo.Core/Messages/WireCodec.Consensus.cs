using System.Collections.Immutable;
using System.Diagnostics;

namespace Dynamo.Core;

// The messages of consistent buckets.
public static partial class WireCodec
{
    // Added to an operation's kind if a capture follows it.
    private const byte CapturedOperation = 0x40;

    // Added to the status of a call if voters follow.
    private const byte Redirect = 0x40;

    // The result of a range check is in the low bits of a byte, and the coverage in the high ones.
    private const int CoverageShift = 4;

    internal delegate T ReadElement<out T>(ref WireReader from);

    internal static void Write(WireWriter to, Ballot ballot) => to.Number((ulong)ballot.Value);

    internal static Ballot ReadBallot(ref WireReader from)
    {
        var value = from.Number();
        if (value > long.MaxValue) from.Fail("A ballot is out of range.");
        return new Ballot((long)(value & long.MaxValue));
    }

    internal static void Write(WireWriter to, KeyBallot accept)
    {
        Key(to, accept.Key);
        Write(to, accept.Accepted);
    }

    internal static KeyBallot ReadKeyBallot(ref WireReader from) => new(Key(ref from), ReadBallot(ref from));

    private static bool IsConsensus(MessageTag tag) =>
        tag is >= MessageTag.ConsistentCall and <= MessageTag.TransactionHeartbeat or MessageTag.EpochRaise
            or MessageTag.MarkReport or MessageTag.MarkReply or MessageTag.MissedKeysGet or MessageTag.MissedKeysReply
            or MessageTag.PageGet or MessageTag.PageMatch or MessageTag.RangeCheck or MessageTag.RangeCheckReply
            or MessageTag.VersionAgeGet or MessageTag.VersionAgeReply
            or >= MessageTag.PublishChanges and <= MessageTag.ShardRead
            or MessageTag.BulkVote or >= MessageTag.JournalGet and <= MessageTag.AcceptsReply;

    private static void WriteConsensus(WireWriter to, Message message)
    {
        switch (message)
        {
            case ConsistentCall m:
                Id(to, m.Id);
                to.Fixed64(m.Ticket.Session);
                to.Fixed64(m.Ticket.Coordinator);
                to.Number(m.Ticket.Sequence);
                KeyWithPosition(to, m.Key);
                Operation(to, m.Operation);
                to.Signed(m.Remaining.Ticks);
                break;
            case ConsistentReply m:
                Id(to, m.Id);
                to.Number(m.Sequence);
                to.Byte((byte)((byte)m.Status | (m.Voters.IsEmpty ? 0 : Redirect)));
                to.Fixed64(m.Session);
                RecordCodec.Write(to, m.Record);
                if (!m.Voters.IsEmpty) Page(to, m.Voters, node => to.Text(node.Name));
                if (m.Status == CallStatus.Rows) RangeRows(to, m.Rows!);
                break;
            case PaxosPrepare m:
                Id(to, m.Id);
                KeyWithPosition(to, m.Key);
                Write(to, m.Ballot);
                Write(to, m.Known);
                break;
            case PaxosAccept m:
                Id(to, m.Id);
                KeyWithPosition(to, m.Key);
                Write(to, m.Ballot);
                RecordCodec.Write(to, m.Record);
                break;
            case BulkVote m:
                Id(to, m.Id);
                KeyWithPosition(to, m.First);
                Write(to, m.Ballot);
                RangeRows(to, m.Page);
                OptionalDigest(to, m.Digest);
                break;
            case BallotRequest m:
                Id(to, m.Id);
                KeyWithPosition(to, m.Key);
                Write(to, m.Chosen);
                break;
            case TransactionHeartbeat m:
                KeyWithPosition(to, m.RecordKey);
                to.Fixed64(m.Attempt);
                break;
            case PaxosRead m:
                Id(to, m.Id);
                KeyWithPosition(to, m.Key);
                to.Count(m.Epoch);
                break;
            case PaxosReply m:
                Id(to, m.Id);
                to.Byte((byte)m.Vote);
                Write(to, m.Promised);
                Write(to, m.Accepted);
                RecordCodec.Write(to, m.Record);
                break;
            case VersionAgeGet m:
                Id(to, m.Id);
                KeyWithPosition(to, m.Key);
                to.Signed(m.Version);
                break;
            case VersionAgeReply m:
                Id(to, m.Id);
                to.Signed(m.Age.Ticks);
                break;
            case RangeCheck m:
                Id(to, m.Id);
                KeyWithPosition(to, m.Partition);
                to.Count(m.Epoch);
                SortRange(to, m.Range);
                to.Count(m.Count);
                to.Fixed64((ulong)(m.Digest >> 64));
                to.Fixed64((ulong)m.Digest);
                break;
            case RangeCheckReply m:
                Id(to, m.Id);
                to.Byte((byte)((int)m.Result | ((int)m.Coverage << CoverageShift)));
                Page(to, m.Rows, row => Row(to, row));
                break;
            case TombstoneCheck m:
                Id(to, m.Id);
                Tombstones(to, m.Group, m.Epoch, m.Tombstones);
                break;
            case TombstoneCheckReply m:
                Id(to, m.Id);
                Page(to, m.Vetoed, to.Count);
                break;
            case TombstoneRemove m:
                Tombstones(to, m.Group, m.Epoch, m.Tombstones);
                break;
            default:
                WritePublishing(to, message);
                break;
        }
    }

    private static void WriteGroupMessage(WireWriter to, Message message)
    {
        switch (message)
        {
            case GroupStatus m:
                Group(to, m.Group);
                m.Report.Write(to);
                to.Bool(m.WantsReply);
                break;
            case ConfigurationVote m:
                Id(to, m.Id);
                Group(to, m.Group);
                Write(to, m.Ballot);
                to.Bool(m.Value is not null);
                m.Value?.Write(to);
                break;
            case ConfigurationVoteReply m:
                Id(to, m.Id);
                to.Byte((byte)m.Vote);
                m.State.Write(to);
                break;
            case RowsGet m:
                Id(to, m.Id);
                Group(to, m.Group);
                m.Configuration.Write(to);
                OptionalKey(to, m.After);
                Keys(to, m.Keys);
                break;
            case RowsReply m:
                Id(to, m.Id);
                m.Report.Write(to);
                Page(to, m.Rows, row => Row(to, row));
                to.Bool(m.IsLast);
                break;
            case MarkReport m:
                Id(to, m.Id);
                to.Fixed64(m.VoterId);
                to.Number(m.Mark);
                to.Bool(m.WantsMark);
                break;
            case MarkReply m:
                Id(to, m.Id);
                to.Fixed64(m.VoterId);
                to.Number(m.Highest);
                break;
            case PageGet m:
                Id(to, m.Id);
                Group(to, m.Group);
                m.Configuration.Write(to);
                OptionalKey(to, m.After);
                OptionalDigest(to, m.Digest);
                break;
            case PageMatch m:
                Id(to, m.Id);
                m.Report.Write(to);
                break;
            case MissedKeysGet m:
                Id(to, m.Id);
                to.Signed(m.Before);
                break;
            case MissedKeysReply m:
                Id(to, m.Id);
                to.Signed(m.Next);
                Page(to, m.Accepts, accept => Write(to, accept));
                break;
            case JournalGet m:
                Id(to, m.Id);
                to.Signed(m.Done);
                to.Signed(m.Absence.Ticks);
                break;
            case JournalReply m:
                Id(to, m.Id);
                to.Signed(m.End);
                to.Count(m.Left);
                to.Bool(m.HasGap);
                Page(to, m.Accepts, accept => Write(to, accept));
                break;
            case JournalNotice m:
                to.Bool(m.HasGap);
                break;
            case AcceptsGet m:
                Id(to, m.Id);
                Keys(to, m.Keys);
                break;
            case AcceptsReply m:
                Id(to, m.Id);
                Page(to, m.Rows, row => Row(to, row));
                break;
            case VoterProbe m:
                Id(to, m.Id);
                to.Fixed64(m.Session);
                break;
            case VoterProbeReply m:
                Id(to, m.Id);
                to.Fixed64(m.VoterId);
                to.Bool(m.IsNeeded);
                break;
            case EpochRaise m:
                to.Text(m.Type);
                to.Count(m.Epoch);
                break;
            case GroupSurvey m:
                Id(to, m.Id);
                Group(to, m.First);
                break;
            case GroupSurveyReply m:
                Id(to, m.Id);
                to.Fixed64(m.VoterId);
                Page(to, m.Reports, report => report.Write(to));
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {message.GetType().Name}.");
        }
    }

    private static Message? ReadConsensus(MessageTag tag, ref WireReader from) => tag switch
    {
        MessageTag.ConsistentCall => new ConsistentCall(
            Id(ref from), new WriteTicket(from.Fixed64(), from.Fixed64(), from.Number()), KeyWithPosition(ref from),
            Operation(ref from), Span(ref from)),
        MessageTag.ConsistentReply => ReadConsistentReply(ref from),
        MessageTag.RangeCheck => new RangeCheck(
            Id(ref from), KeyWithPosition(ref from), from.Count(Ballot.MaxEpoch), SortRange(ref from),
            from.Count(RangeReadRequest.MaxLimit), new UInt128(from.Fixed64(), from.Fixed64())),
        MessageTag.RangeCheckReply => ReadRangeCheckReply(ref from),
        MessageTag.BulkVote => new BulkVote(
            Id(ref from), KeyWithPosition(ref from), ReadBallot(ref from), RangeRows(ref from),
            OptionalDigest(ref from)),
        MessageTag.PaxosPrepare =>
            new PaxosPrepare(Id(ref from), KeyWithPosition(ref from), ReadBallot(ref from), ReadBallot(ref from)),
        MessageTag.PaxosAccept => new PaxosAccept(
            Id(ref from), KeyWithPosition(ref from), ReadBallot(ref from), RecordCodec.ReadRecord(ref from)),
        MessageTag.TransactionHeartbeat => new TransactionHeartbeat(KeyWithPosition(ref from), from.Fixed64()),
        MessageTag.BallotRequest => new BallotRequest(Id(ref from), KeyWithPosition(ref from), ReadBallot(ref from)),
        MessageTag.PaxosRead => new PaxosRead(Id(ref from), KeyWithPosition(ref from), from.Count(Ballot.MaxEpoch)),
        MessageTag.PaxosReply => new PaxosReply(
            Id(ref from), Enum(ref from, Vote.Abstained), ReadBallot(ref from), ReadBallot(ref from),
            RecordCodec.ReadRecord(ref from)),
        MessageTag.VersionAgeGet => new VersionAgeGet(Id(ref from), KeyWithPosition(ref from), from.Signed()),
        MessageTag.VersionAgeReply => new VersionAgeReply(Id(ref from), Span(ref from)),
        MessageTag.TombstoneCheck =>
            new TombstoneCheck(Id(ref from), Group(ref from), from.Count(Ballot.MaxEpoch), Tombstones(ref from)),
        MessageTag.TombstoneCheckReply => new TombstoneCheckReply(Id(ref from), ReadIndexes(ref from)),
        MessageTag.TombstoneRemove =>
            new TombstoneRemove(Group(ref from), from.Count(Ballot.MaxEpoch), Tombstones(ref from)),
        MessageTag.GroupStatus => new GroupStatus(Group(ref from), GroupReport.Read(ref from), from.Bool()),
        MessageTag.ConfigurationVote => new ConfigurationVote(
            Id(ref from), Group(ref from), ReadBallot(ref from),
            from.Bool() ? GroupConfiguration.Read(ref from) : null),
        MessageTag.ConfigurationVoteReply => new ConfigurationVoteReply(
            Id(ref from), Enum(ref from, Vote.Abstained), ConfigurationAcceptor.Read(ref from)),
        MessageTag.RowsGet => new RowsGet(
            Id(ref from), Group(ref from), GroupConfiguration.Read(ref from), OptionalKey(ref from), Keys(ref from)),
        MessageTag.RowsReply =>
            new RowsReply(Id(ref from), GroupReport.Read(ref from), Page(ref from, Row), from.Bool()),
        MessageTag.MarkReport => new MarkReport(Id(ref from), from.Fixed64(), from.Number(), from.Bool()),
        MessageTag.MarkReply => new MarkReply(Id(ref from), from.Fixed64(), from.Number()),
        MessageTag.PageGet => new PageGet(
            Id(ref from), Group(ref from), GroupConfiguration.Read(ref from), OptionalKey(ref from),
            OptionalDigest(ref from)),
        MessageTag.PageMatch => new PageMatch(Id(ref from), GroupReport.Read(ref from)),
        MessageTag.MissedKeysGet => new MissedKeysGet(Id(ref from), from.Signed()),
        MessageTag.MissedKeysReply => new MissedKeysReply(Id(ref from), from.Signed(), Page(ref from, ReadKeyBallot)),
        MessageTag.JournalGet => new JournalGet(Id(ref from), from.Signed(), Span(ref from)),
        MessageTag.JournalReply => new JournalReply(
            Id(ref from), from.Signed(), from.Count(int.MaxValue), from.Bool(), Page(ref from, ReadKeyBallot)),
        MessageTag.JournalNotice => new JournalNotice(from.Bool()),
        MessageTag.AcceptsGet => new AcceptsGet(Id(ref from), Keys(ref from)),
        MessageTag.AcceptsReply => new AcceptsReply(Id(ref from), Page(ref from, Row)),
        MessageTag.VoterProbe => new VoterProbe(Id(ref from), from.Fixed64()),
        MessageTag.VoterProbeReply => new VoterProbeReply(Id(ref from), from.Fixed64(), from.Bool()),
        MessageTag.EpochRaise => new EpochRaise(from.Text(TypedBucket.MaxSentTypeBytes), from.Count(Ballot.MaxEpoch)),
        MessageTag.GroupSurvey => new GroupSurvey(Id(ref from), Group(ref from)),
        MessageTag.GroupSurveyReply =>
            new GroupSurveyReply(Id(ref from), from.Fixed64(), Page(ref from, GroupReport.Read)),
        _ => ReadPublishing(tag, ref from),
    };

    private static void Operation(WireWriter to, ConsistentOperation operation)
    {
        to.Byte((byte)((byte)operation.Kind | (operation.Capture is null ? 0 : CapturedOperation)));
        if (operation.Capture is not null) RecordCodec.Write(to, operation.Capture);
        to.Byte((byte)operation.Condition);
        to.Signed(operation.Version);
        to.Bool(operation.Value is not null);
        if (operation.Value is not null) RecordCodec.Write(to, operation.Value);
        OptionalSpan(to, operation.Ttl);
        if (operation.Intent is not null) RecordCodec.WriteIntent(to, operation.Intent);
        if (operation.Page is not null) RangeRows(to, operation.Page);
        if (operation.Range is null) return;
        SortRange(to, operation.Range);
        to.Count(operation.Limit);
    }

    private static ConsistentOperation Operation(ref WireReader from)
    {
        var code = from.Byte();
        var (kind, isCaptured) = ((OperationKind)(code & ~CapturedOperation), (code & CapturedOperation) != 0);
        if (isCaptured ? kind is not (OperationKind.Write or OperationKind.Clear)
            : kind is > OperationKind.Range and not OperationKind.Bulk)
            from.Fail($"An operation has the unknown kind {code}.");
        var capture = isCaptured ? RecordCodec.ReadCapture(ref from) : null;
        var operation = new ConsistentOperation(
            kind, Enum(ref from, WriteCondition.Unchanged), from.Signed(),
            from.Bool() ? RecordCodec.ReadValue(ref from) : null, OptionalSpan(ref from))
        {
            Capture = capture,
        };
        if (operation.Kind == OperationKind.Bulk) return operation with { Page = RangeRows(ref from) };
        if (operation.Kind == OperationKind.Range)
            return operation with { Range = SortRange(ref from), Limit = from.Count(RangeReadRequest.MaxLimit) };
        if (operation.Kind is not (OperationKind.Lock or OperationKind.Apply or OperationKind.Discard)) return operation;
        if (!RecordCodec.HasIntent(from.Rest)) from.Fail("An operation lacks its intent.");
        return operation with { Intent = RecordCodec.ReadIntent(ref from) };
    }

    private static ConsistentReply ReadConsistentReply(ref WireReader from)
    {
        var (id, sequence, code) = (Id(ref from), from.Number(), from.Byte());
        var status = (CallStatus)(code & ~Redirect);
        if (status > CallStatus.Backlogged) from.Fail($"A response has the unknown status {code}.");
        var reply = new ConsistentReply(id, sequence, status, from.Fixed64(), RecordCodec.ReadRecord(ref from))
        {
            Voters = (code & Redirect) == 0 ? [] : Page(ref from, static (ref WireReader from) => from.Node()),
        };
        return reply.Status == CallStatus.Rows ? reply with { Rows = RangeRows(ref from) } : reply;
    }

    private static RangeCheckReply ReadRangeCheckReply(ref WireReader from)
    {
        var (id, code) = (Id(ref from), from.Byte());
        var result = (RangeCheckResult)(code & ((1 << CoverageShift) - 1));
        var coverage = (RowCoverage)(code >> CoverageShift);
        if (result > RangeCheckResult.Abstained || coverage > RowCoverage.Partial)
            from.Fail($"A range check has the unknown result {code}.");
        return new RangeCheckReply(id, result, Page(ref from, Row)) { Coverage = coverage };
    }

    private static void Group(WireWriter to, GroupId group)
    {
        to.Text(group.Type);
        Partition(to, group.Partition);
    }

    private static GroupId Group(ref WireReader from) =>
        new(from.Text(TypedBucket.MaxSentTypeBytes), Partition(ref from));

    private static void Tombstones(WireWriter to, GroupId group, int epoch, ImmutableArray<Tombstone> tombstones)
    {
        Group(to, group);
        to.Count(epoch);
        Page(to, tombstones, tombstone =>
        {
            Key(to, tombstone.Key);
            Write(to, tombstone.Accepted);
        });
    }

    private static ImmutableArray<Tombstone> Tombstones(ref WireReader from) =>
        Page(ref from, static (ref WireReader from) => new Tombstone(Key(ref from), ReadBallot(ref from)));

    private static UInt128? OptionalDigest(ref WireReader from) =>
        from.Bool() ? new UInt128(from.Fixed64(), from.Fixed64()) : null;

    private static void OptionalDigest(WireWriter to, UInt128? digest)
    {
        to.Bool(digest is not null);
        if (digest is not { } value) return;
        to.Fixed64((ulong)(value >> 64));
        to.Fixed64((ulong)value);
    }

    private static void Row(WireWriter to, RowEntry row)
    {
        Key(to, row.Key);
        Write(to, row.Accepted);
        to.Bool(row.HasValue);
        RecordCodec.Write(to, row.Record);
    }

    private static RowEntry Row(ref WireReader from) =>
        new(Key(ref from), ReadBallot(ref from), from.Bool(), RecordCodec.ReadRecord(ref from));

    internal static void Page<T>(WireWriter to, ImmutableArray<T> elements, Action<T> write)
    {
        to.Count(elements.Length);
        foreach (var element in elements) write(element);
    }

    internal static ImmutableArray<T> Page<T>(ref WireReader from, ReadElement<T> read)
    {
        var elements = ImmutableArray.CreateBuilder<T>();
        for (var left = from.Count(MaxListed); left > 0 && !from.Failed; left--) elements.Add(read(ref from));
        return elements.DrainToImmutable();
    }
}
