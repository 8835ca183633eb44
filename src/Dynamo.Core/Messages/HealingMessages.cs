using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The sender's registers, and unless the id is none, a request for a <see cref="HealingReport"/>.</summary>
internal sealed record HealingGossip(RequestId Id, OutSet Out, HealingPause Pause) : Message;

/// <summary>A node's evidence for healing. Without an id, it prompts the receiver to survey the members.</summary>
/// <param name="Registers">The id of the request, and the registers as the node has them after merging.</param>
/// <param name="IsStored">Whether the registers are durable.</param>
/// <param name="Room">The bytes that the node may gain as a fallback; negative if its disk is too full.</param>
/// <param name="PartitionBytes">The mean size of the partitions that it owns or stores.</param>
/// <param name="Members">The members that it finds unfit, and those of the out set.</param>
internal sealed record HealingReport(
    HealingGossip Registers, bool IsStored, long Room, long PartitionBytes, ImmutableArray<MemberEvidence> Members)
    : Message
{
    /// <summary>The <see cref="Room"/> of a node without a voter id, or whose writes fail or stall.</summary>
    public const long CannotWrite = long.MinValue;

    /// <summary>The size of the largest partition that the node stores.</summary>
    public long LargestBytes { get; init; }
}

/// <summary>One node's knowledge of a member.</summary>
/// <param name="Node">The member.</param>
/// <param name="IsFit">Whether the member is fit. Before <see cref="FitnessNotice.Level"/>, that is reachable.</param>
/// <param name="Duration">The time for which it has been fit, or the sum of its unfit time.</param>
/// <param name="Votes">The state of the member's votes.</param>
internal sealed record MemberEvidence(NodeId Node, bool IsFit, TimeSpan Duration, VoteTally Votes);

/// <summary>The state of one member's votes in another node's groups.</summary>
/// <param name="Substituted">The number of groups in which the node is active as the member's fallback.</param>
/// <param name="AreBack">Whether the node knows that none of its groups has yet to move back to the member.</param>
internal readonly record struct VoteTally(int Substituted, bool AreBack);

/// <summary>A node's report on its own store.</summary>
/// <param name="IsFit">Whether the store can keep a vote.</param>
/// <param name="FitFor">The time for which that has been so in the current process.</param>
/// <param name="WantsReply">Whether the receiver should respond with its own notice.</param>
internal sealed record FitnessNotice(bool IsFit, TimeSpan FitFor, bool WantsReply) : Message
{
    public const int Level = 12;
}

/// <summary>The size of the partitions that the sender holds in place of each listed member.</summary>
/// <remarks>It precedes a <see cref="HealingReport"/>, from <see cref="FitnessNotice.Level"/>.</remarks>
internal sealed record FallbackSizes(ImmutableArray<FallbackSize> Members) : Message;

internal readonly record struct FallbackSize(NodeId Node, long Bytes);

/// <summary>The local voter's tally for each member of an out set, in the same order.</summary>
internal sealed record VotesTallied(RegisterStamp Stamp, ImmutableArray<VoteTally> Tallies) : Message
{
    /// <summary>The size of the partitions that the node keeps as a former fallback.</summary>
    public long KeptBytes { get; init; }

    public FallbackSizes Held { get; init; } = new([]);
}
