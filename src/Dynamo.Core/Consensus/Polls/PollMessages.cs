using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>A request that concerns many groups of a type at once.</summary>
internal interface IPollRequest
{
    RequestId Id { get; }
}

/// <summary>A response to an <see cref="IPollRequest"/> from another node.</summary>
internal interface IPollReply : IConsensusResponse
{
    /// <summary>The node's state in each requested partition, or empty if it cannot take part.</summary>
    ImmutableArray<VoterState> States { get; }
}

/// <summary>Consecutive partitions of the ring.</summary>
internal readonly record struct PartitionSpan(int First, int Count)
{
    public PartitionId At(int offset) => new(First + offset);

    public bool Contains(PartitionId partition) => (uint)(partition.Index - First) < (uint)Count;

    public static PartitionSpan Read(ref WireReader from, int maxCount = WireFields.MaxListed) =>
        new(from.Count(WireFields.MaxListed), from.Count(maxCount));

    public void Write(WireWriter to)
    {
        to.Count(First);
        to.Count(Count);
    }
}

/// <summary>A node's state in a group when it read its rows. The default stands for a node that is no voter.</summary>
/// <param name="Epoch">The epoch, or 0.</param>
/// <param name="Voters">The number of voters in that epoch.</param>
/// <param name="IsActive">Whether the voter has completed its sync.</param>
/// <param name="SourcesNeeded">For a syncing or retired source, the number of sources needed; otherwise 0.</param>
internal readonly record struct VoterState(int Epoch, int Voters, bool IsActive, int SourcesNeeded)
{
    // The byte for the role.
    private const int SyncingRole = 0, ActiveRole = 1, SettledRole = 2, RetiredRole = 3;

    /// <summary>Whether an active voter needs only a majority for rows of earlier epochs. Needs level 9.</summary>
    public bool IsSettled { get; init; }

    /// <summary>Whether the node is only a source, and does not count as a voter. Needs level 9.</summary>
    public bool IsRetired { get; init; }

    public int Majority => (Voters / 2) + 1;

    /// <summary>Returns whether a majority confirms any row. The first epoch has no rows of earlier ones.</summary>
    public bool TrustsMajority() => IsSettled || Epoch == 1;

    public static ImmutableArray<VoterState> Read(ref WireReader from)
    {
        var count = from.Count(WireFields.MaxListed);
        if (count == 0 || !from.HasRoomFor(count, 1)) return [];
        var states = ImmutableArray.CreateBuilder<VoterState>(count);
        var state = default(VoterState);
        for (var i = 0; i < count; i++)
        {
            if (from.Bool())
            {
                var (epoch, voters) = (from.Count(Ballot.MaxEpoch), from.Count(ConsistentType.MaxNVal));
                var role = from.Count(RetiredRole);
                state = new(epoch, voters, role is ActiveRole or SettledRole, from.Count(WireFields.MaxListed))
                {
                    IsSettled = role == SettledRole,
                    IsRetired = role == RetiredRole,
                };
            }

            states.Add(state);
        }

        return states.MoveToImmutable();
    }

    // Most states equal their predecessor, and then take one byte.
    public static void Write(WireWriter to, ImmutableArray<VoterState> states)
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
}

/// <summary>A node-local request for an index query's candidates, answered by <see cref="ForwardReply"/>.</summary>
/// <remarks>Any outcome other than <see cref="Matches"/> means that the poll was given up.</remarks>
internal sealed record FindCandidates(RequestId Id, FindRequest Request, Instant Deadline) : Message, IPollRequest;

/// <summary>A request for the first rows of a node's index in a range.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partitions">The partitions to search.</param>
/// <param name="Range">The terms.</param>
/// <param name="Limit">The most rows to return.</param>
/// <param name="Avoided">The nodes that are not expected to respond, so that others send their records.</param>
internal sealed record TermsGet(
    RequestId Id, PartitionSpan Partitions, IndexRange Range, int Limit, ImmutableArray<NodeId> Avoided)
    : Message, IPollRequest
{
    internal static TermsGet Read(ref WireReader from) =>
        new(from.Id(), PartitionSpan.Read(ref from), from.Range(), from.Count(WireFields.MaxListed), from.Nodes());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        Partitions.Write(to);
        to.Range(Range);
        to.Count(Limit);
        to.Nodes(Avoided);
    }
}

/// <summary>The response to <see cref="TermsGet"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="States">The node's state in each partition.</param>
/// <param name="Rows">The rows, in the range's direction.</param>
/// <param name="Through">The last position that the rows cover, or null if they cover the whole range.</param>
/// <param name="Voters">The group's voters if a single partition was requested. They may not be its owners.</param>
internal sealed record TermsReply(
    RequestId Id, ImmutableArray<VoterState> States, ImmutableArray<TermRow> Rows, IndexPlace? Through,
    ImmutableArray<NodeId> Voters) : Message, IPollReply
{
    /// <summary>The sum that a <see cref="CollectionTermsReply"/> has added, or null.</summary>
    public UInt128? Sum { get; init; }

    public static TermsReply Abstention(RequestId id) => new(id, [], [], null, []);

    internal static TermsReply Read(ref WireReader from) =>
        new(from.Id(), VoterState.Read(ref from), from.Page(TermRow.Read), from.OptionalPlace(), from.Nodes());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        VoterState.Write(to, States);
        to.List(Rows, TermRow.Write);
        to.OptionalPlace(Through);
        to.Nodes(Voters);
    }
}

/// <summary>A row of a voter's index.</summary>
/// <param name="Place">The term and the key's name.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Accepted">The key's accepted ballot, or none unless it is an active voter's durable vote.</param>
/// <param name="Record">The record of that ballot, or an empty one if this voter does not send it.</param>
internal readonly record struct TermRow(IndexPlace Place, PartitionId Partition, Ballot Accepted, PackedRecord Record)
{
    public static TermRow Read(ref WireReader from) => new(
        from.Place(), from.Partition(), from.Ballot(),
        from.Bool() ? PackedRecord.Of(RecordCodec.ReadRecord(ref from)) : PackedRecord.Empty);

    public static void Write(WireWriter to, TermRow row)
    {
        to.Place(row.Place);
        to.Partition(row.Partition);
        to.Ballot(row.Accepted);
        to.Bool(!row.Record.IsEmpty);
        if (!row.Record.IsEmpty) row.Record.Write(to);
    }
}

/// <summary>A node-local request for the partitions that a scan of a sorted bucket may skip.</summary>
internal sealed record FindEmptyPartitions(RequestId Id, string Bucket, PartitionSpan Partitions, Instant Deadline)
    : Message, IPollRequest;

/// <summary>The response to <see cref="FindEmptyPartitions"/>: those that are certain to be empty, in order.</summary>
internal sealed record EmptyPartitions(RequestId Id, ImmutableArray<PartitionId> Partitions) : Message;

/// <summary>A query in which partitions a node has no row of a sorted bucket.</summary>
internal sealed record OccupancyGet(RequestId Id, PartitionSpan Partitions, string Bucket) : Message, IPollRequest
{
    /// <summary>The most partitions in one request.</summary>
    public const int MaxPartitions = 1024;

    internal static OccupancyGet Read(ref WireReader from) =>
        new(from.Id(), PartitionSpan.Read(ref from, MaxPartitions), from.BucketName());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        Partitions.Write(to);
        to.Bucket(Bucket);
    }
}

/// <summary>The response to <see cref="OccupancyGet"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="States">The node's state in each partition.</param>
/// <param name="IsEmpty">For each of those states, whether the node is an active voter without a row.</param>
internal sealed record OccupancyReply(RequestId Id, ImmutableArray<VoterState> States, ImmutableArray<bool> IsEmpty)
    : Message, IPollReply
{
    internal static OccupancyReply Read(ref WireReader from)
    {
        var (id, states) = (from.Id(), VoterState.Read(ref from));
        var isEmpty = ImmutableArray.CreateBuilder<bool>(states.Length);
        for (var i = 0; i < states.Length; i++) isEmpty.Add(from.Bool());
        return new(id, states, isEmpty.MoveToImmutable());
    }

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        VoterState.Write(to, States);
        foreach (var isEmpty in IsEmpty) to.Bool(isEmpty);
    }
}
