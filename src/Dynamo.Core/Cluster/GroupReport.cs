using Dynamo.Core.Consensus;

namespace Dynamo.Core.Contracts;

/// <summary>A node's role in the latest configuration of a group that it knows.</summary>
/// <remarks>
/// <code>
///   a voter:       (Clearing -->) Syncing --> Active --a row is damaged--> Resigned
///   not a voter:   Retired --the voters are active--> Discarding --> None
/// </code>
/// </remarks>
internal enum GroupRole
{
    /// <summary>The node holds no rows of the group. It only remembers the configuration.</summary>
    None,

    /// <summary>The node is deleting rows that the voters no longer need.</summary>
    Discarding,

    /// <summary>The node does not vote, and keeps its rows until the voters have copied them.</summary>
    Retired,

    /// <summary>A voter is deleting rows that may be outdated or damaged, before it copies the current ones.</summary>
    Clearing,

    /// <summary>A voter is copying rows, and votes on the keys that it has synced.</summary>
    Syncing,

    /// <summary>A voter proposes and votes.</summary>
    Active,

    /// <summary>A voter has lost a row, and takes no further part in this epoch.</summary>
    Resigned,
}

/// <summary>A condition that keeps a node from doing its part in a group.</summary>
internal enum GroupFault
{
    None,

    /// <summary>A forced merge has missed the node's rows. It stays retired, and keeps them for the next one.</summary>
    Unmerged,

    /// <summary>The node's store is damaged, and a scan of the group has failed.</summary>
    Unreadable,

    /// <summary>The node is syncing, but has made no progress for <see cref="GroupGauge.StallTime"/>.</summary>
    Stalled,

    /// <summary>The store is a copy, such as a backup, of a voter that was active in the configuration.</summary>
    Restored,
}

/// <summary>The part of a <see cref="GroupState"/> that a node reports to others.</summary>
/// <param name="Configuration">The latest configuration that the node knows.</param>
/// <param name="Role">Its role in that configuration.</param>
/// <param name="IsSource">Whether it has sealed the previous epoch and still has its rows from it.</param>
internal sealed record GroupReport(GroupConfiguration Configuration, GroupRole Role, bool IsSource)
{
    // Added to the flags if an age follows.
    private const int HasAge = 16;

    /// <summary>The fault. Any but <see cref="GroupFault.Unmerged"/> appears only in surveys.</summary>
    public GroupFault Fault { get; init; }

    /// <summary>The age of the rows, which appears only in the surveys for accepting a loss.</summary>
    public RowAge Age { get; init; }

    /// <summary>Whether a voter of the configuration may copy the node's rows.</summary>
    public bool OffersRows => IsSource || Role == GroupRole.Active;

    /// <summary>Returns whether the node's rows are recent enough for a source of a later configuration.</summary>
    /// <remarks>
    /// They are not if tombstones may have been reaped without the node. Reaping needs every voter, so that cannot
    /// happen in an epoch in which the node was a voter, even one that it missed or spent syncing.
    /// </remarks>
    public bool HasRowsFor(GroupConfiguration next, NodeId node) => Role is GroupRole.Active or GroupRole.Syncing
        && next.PreviousEpoch - Configuration.Epoch is 0 or 1 && next.Sources.Contains(node);

    /// <summary>Returns whether a voter has every value that its group chose before the reported epoch.</summary>
    /// <remarks>The id matters: a wiped or restored node is not the voter that the configuration names.</remarks>
    public bool IsHeldBy(Voter voter) =>
        Role == GroupRole.Active && Configuration.Epoch > 0 && Configuration.Voters.Contains(voter);

    public static GroupReport Read(ref WireReader from)
    {
        var (configuration, role) = (GroupConfiguration.Read(ref from), (GroupRole)from.Count((int)GroupRole.Resigned));
        var flags = from.Count((2 * HasAge) - 1);
        var fault = (GroupFault)((flags & ~HasAge) >> 1);
        if (fault > GroupFault.Restored) from.Fail($"A group has the unknown fault {(int)fault}.");
        return new GroupReport(configuration, role, IsSource: (flags & 1) == 1)
        {
            Fault = fault,
            Age = (flags & HasAge) == 0 ? default : RowAge.Read(ref from),
        };
    }

    public void Write(WireWriter to)
    {
        Configuration.Write(to);
        to.Count((int)Role);
        to.Count((Age == default ? 0 : HasAge) | ((int)Fault << 1) | (IsSource ? 1 : 0));
        if (Age != default) Age.Write(to);
    }
}

/// <summary>A voter's state in the single-decree Paxos instance that chooses the next configuration.</summary>
internal readonly record struct ConfigurationAcceptor(Ballot Promised, Ballot Accepted, GroupConfiguration? Value)
{
    public static ConfigurationAcceptor Read(ref WireReader from) => new(
        from.Ballot(), from.Ballot(),
        from.Bool() ? GroupConfiguration.Read(ref from) : null);

    public void Write(WireWriter to)
    {
        to.Ballot(Promised);
        to.Ballot(Accepted);
        to.Bool(Value is not null);
        Value?.Write(to);
    }
}
