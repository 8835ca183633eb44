namespace Dynamo.Core;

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

/// <summary>The part of a <see cref="GroupState"/> that a node reports to others.</summary>
/// <param name="Configuration">The latest configuration that the node knows.</param>
/// <param name="Role">Its role in that configuration.</param>
/// <param name="IsSource">Whether it has sealed the previous epoch and still has its rows from it.</param>
internal sealed record GroupReport(GroupConfiguration Configuration, GroupRole Role, bool IsSource)
{
    /// <summary>Whether a voter of the configuration may copy the node's rows.</summary>
    public bool OffersRows => IsSource || Role == GroupRole.Active;

    /// <summary>Returns whether the node's rows are recent enough for a source of a later configuration.</summary>
    /// <remarks>
    /// They are not if tombstones may have been reaped without the node. Reaping needs every voter, so that cannot
    /// happen in an epoch in which the node was a voter, even one that it missed or spent syncing.
    /// </remarks>
    public bool HasRowsFor(GroupConfiguration next, NodeId node) => Role is GroupRole.Active or GroupRole.Syncing
        && next.PreviousEpoch - Configuration.Epoch is 0 or 1 && next.Sources.Contains(node);

    public static GroupReport Read(ref WireReader from) =>
        new(GroupConfiguration.Read(ref from), (GroupRole)from.Count((int)GroupRole.Resigned), from.Bool());

    public void Write(WireWriter to)
    {
        Configuration.Write(to);
        to.Count((int)Role);
        to.Bool(IsSource);
    }
}

/// <summary>A voter's state in the single-decree Paxos instance that chooses the next configuration.</summary>
internal readonly record struct ConfigurationAcceptor(Ballot Promised, Ballot Accepted, GroupConfiguration? Value)
{
    public static ConfigurationAcceptor Read(ref WireReader from) => new(
        WireCodec.ReadBallot(ref from), WireCodec.ReadBallot(ref from),
        from.Bool() ? GroupConfiguration.Read(ref from) : null);

    public void Write(WireWriter to)
    {
        WireCodec.Write(to, Promised);
        WireCodec.Write(to, Accepted);
        to.Bool(Value is not null);
        Value?.Write(to);
    }
}

/// <summary>A node's durable state in one group, which is stored as one metadata entry.</summary>
/// <remarks>
/// The entry outlives the node's rows. Without it, a late message could make the node a voter of an old epoch again,
/// although it has forgotten its votes.
/// </remarks>
/// <param name="VoterId">The node's voter id when it wrote the entry.</param>
/// <param name="Report">The configuration and the node's role.</param>
/// <param name="Floor">The highest promise among the rows removed in this epoch.</param>
/// <param name="Next">The node's votes on the next configuration.</param>
internal sealed record GroupState(
    ulong VoterId, GroupReport Report, Ballot Floor = default, ConfigurationAcceptor Next = default)
{
    private const byte FormatVersion = 1;

    /// <summary>Reads a group's state from the store.</summary>
    /// <exception cref="StoreFailedException">The entry cannot be read.</exception>
    public static GroupState Load(INodeStore store, ConsistentType type, PartitionId partition, Voter self)
    {
        if (store.Cell(type.GroupCell(partition)) is not { IsEmpty: false } bytes)
        {
            var initial = GroupConfiguration.Initial(type);
            var role = initial.Voters.Contains(self) ? GroupRole.Active : GroupRole.None;
            return new GroupState(self.Id, new GroupReport(initial, role, IsSource: false));
        }

        var state = Decode(bytes.Span)
            ?? throw new StoreFailedException($"The metadata entry '{type.GroupCell(partition)}' is invalid.");

        // A store with a new id has forgotten later votes. Its rows are kept in case an administrator accepts a loss.
        return state.VoterId == self.Id ? state : new GroupState(self.Id, state.Report with
        {
            Role = state.Report.Role == GroupRole.None ? GroupRole.None : GroupRole.Retired,
            IsSource = false,
        });
    }

    /// <summary>Returns the state of a group whose rows come from a backup. No store has the voter id 0.</summary>
    public static GroupState Retired(GroupConfiguration configuration) =>
        new(VoterId: 0, new GroupReport(configuration, GroupRole.Retired, IsSource: false));

    /// <summary>Decodes an entry, or returns null if it is invalid.</summary>
    public static GroupState? Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new WireReader(bytes);
        if (from.Byte() != FormatVersion) return null;
        var state = new GroupState(
            from.Fixed64(), GroupReport.Read(ref from), WireCodec.ReadBallot(ref from),
            ConfigurationAcceptor.Read(ref from));
        from.End();
        return from.Failed ? null : state;
    }

    public byte[] Encode()
    {
        var to = new WireWriter();
        to.Byte(FormatVersion);
        to.Fixed64(VoterId);
        Report.Write(to);
        WireCodec.Write(to, Floor);
        Next.Write(to);
        return to.ToArray();
    }

    public GroupState WithRole(GroupRole role, bool isSource) =>
        this with { Report = Report with { Role = role, IsSource = isSource } };

    /// <summary>Returns the state after learning a later configuration, which seals the current epoch.</summary>
    public GroupState Adopt(GroupConfiguration next, Voter self)
    {
        var isCurrent = !next.IsForced && Report.HasRowsFor(next, self.Node);
        var role = next.Voters.Contains(self) ? (isCurrent ? GroupRole.Syncing : GroupRole.Clearing)
            : Report.Role != GroupRole.None || next.IsForced ? GroupRole.Retired
            : GroupRole.None;
        return new GroupState(VoterId, new GroupReport(next, role, IsSource: isCurrent || next.IsForced));
    }

    /// <summary>Returns the state after a row was found to be damaged or lost.</summary>
    /// <remarks>A forced configuration uses whatever rows survive, so its sources remain sources.</remarks>
    public GroupState AfterDamage() => Report.Role switch
    {
        GroupRole.Active when Report.Configuration.Epoch > 0 => WithRole(GroupRole.Resigned, isSource: false),
        GroupRole.Syncing when Report.Configuration.IsForced => WithRole(GroupRole.Clearing, isSource: true),

        // It may have voted already, and would forget that if it cleared its rows and went on in the same epoch.
        GroupRole.Syncing => WithRole(GroupRole.Resigned, isSource: false),
        GroupRole.Retired when !Report.Configuration.IsForced => WithRole(GroupRole.Retired, isSource: false),
        _ => this,
    };
}
