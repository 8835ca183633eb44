using System.Collections.Immutable;
using System.Diagnostics;

namespace Dynamo.Core;

// The polls that serve index queries and scans of consistent types (from protocol level 8).
public static partial class WireCodec
{
    // The byte for the role in a voter's state.
    private const int SyncingRole = 0, ActiveRole = 1, SettledRole = 2, RetiredRole = 3;

    private static void WritePoll(WireWriter to, Message message)
    {
        switch (message)
        {
            case TermsGet m:
                Id(to, m.Id);
                PartitionSpan(to, m.Partitions);
                Range(to, m.Range);
                to.Count(m.Limit);
                Page(to, m.Avoided, node => to.Text(node.Name));
                break;
            case TermsReply m:
                Id(to, m.Id);
                VoterStates(to, m.States);
                Page(to, m.Rows, row => TermRow(to, row));
                OptionalPosition(to, m.Through);
                Page(to, m.Voters, node => to.Text(node.Name));
                break;
            case OccupancyGet m:
                Id(to, m.Id);
                PartitionSpan(to, m.Partitions);
                Bucket(to, m.Bucket);
                break;
            case OccupancyReply m:
                Id(to, m.Id);
                VoterStates(to, m.States);
                foreach (var isEmpty in m.IsEmpty) to.Bool(isEmpty);
                break;
            case VectorsGet m:
                WriteVectorsGet(to, m);
                break;
            case VectorsReply m:
                WriteVectorsReply(to, m);
                break;
            default:
                throw new UnreachableException();
        }
    }

    private static Message ReadPoll(MessageTag tag, ref WireReader from) => tag switch
    {
        MessageTag.TermsGet => new TermsGet(
            Id(ref from), PartitionSpan(ref from, MaxListed), Range(ref from), from.Count(MaxListed),
            Page(ref from, static (ref WireReader from) => from.Node())),
        MessageTag.TermsReply => new TermsReply(
            Id(ref from), VoterStates(ref from), Page(ref from, TermRow), OptionalPosition(ref from),
            Page(ref from, static (ref WireReader from) => from.Node())),
        MessageTag.OccupancyGet => new OccupancyGet(
            Id(ref from), PartitionSpan(ref from, OccupancyGet.MaxPartitions), from.Bucket()?.Text ?? ""),
        MessageTag.VectorsGet => ReadVectorsGet(ref from),
        MessageTag.VectorsReply => ReadVectorsReply(ref from),
        _ => ReadOccupancyReply(ref from),
    };

    private static OccupancyReply ReadOccupancyReply(ref WireReader from)
    {
        var (id, states) = (Id(ref from), VoterStates(ref from));
        var isEmpty = ImmutableArray.CreateBuilder<bool>(states.Length);
        for (var i = 0; i < states.Length; i++) isEmpty.Add(from.Bool());
        return new OccupancyReply(id, states, isEmpty.MoveToImmutable());
    }

    private static void PartitionSpan(WireWriter to, PartitionSpan span)
    {
        to.Count(span.First);
        to.Count(span.Count);
    }

    private static PartitionSpan PartitionSpan(ref WireReader from, int maxCount) =>
        new(from.Count(MaxListed), from.Count(maxCount));

    // Most states equal their predecessor, and then take one byte.
    private static void VoterStates(WireWriter to, ImmutableArray<VoterState> states)
    {
        to.Count(states.Length);
        var previous = default(VoterState);
        foreach (var state in states)
        {
            var isChanged = state != previous;
            to.Bool(isChanged);
            if (!isChanged) continue;
            to.Count(state.Epoch);
            to.Count(state.Voters);
            to.Count(state.IsActive
                ? (state.IsSettled ? SettledRole : ActiveRole)
                : (state.IsRetired ? RetiredRole : SyncingRole));
            to.Count(state.SourcesNeeded);
            previous = state;
        }
    }

    private static ImmutableArray<VoterState> VoterStates(ref WireReader from)
    {
        var count = from.Count(MaxListed);
        if (count == 0 || !from.HasRoomFor(count, 1)) return [];
        var states = ImmutableArray.CreateBuilder<VoterState>(count);
        var state = default(VoterState);
        for (var i = 0; i < count; i++)
        {
            if (from.Bool())
            {
                var (epoch, voters) = (from.Count(Ballot.MaxEpoch), from.Count(ConsistentType.MaxNVal));
                var role = from.Count(RetiredRole);
                state = new VoterState(epoch, voters, role is ActiveRole or SettledRole, from.Count(MaxListed))
                {
                    IsSettled = role == SettledRole,
                    IsRetired = role == RetiredRole,
                };
            }

            states.Add(state);
        }

        return states.MoveToImmutable();
    }

    private static void TermRow(WireWriter to, TermRow row)
    {
        Position(to, row.Place);
        Partition(to, row.Partition);
        Write(to, row.Accepted);
        to.Bool(!row.Record.IsEmpty);
        if (!row.Record.IsEmpty) RecordCodec.Write(to, row.Record);
    }

    private static TermRow TermRow(ref WireReader from) => new(
        Position(ref from), Partition(ref from), ReadBallot(ref from),
        from.Bool() ? RecordCodec.ReadRecord(ref from) : Record.Empty);
}
