namespace Dynamo.Core.Contracts;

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
    private const byte FormatVersion = 1, FormatWithAge = 2, FormatWithEra = 3;

    // Before the fault can be stored, a floor marks unmerged rows. A retired node has no other use for one.
    private static readonly Ballot UnmergedMark = Ballot.Of(epoch: 0, round: 1, voter: 0);

    /// <summary>Whether the node keeps rows that a forced merge has missed.</summary>
    public bool IsUnmerged =>
        Report.Fault == GroupFault.Unmerged || (Report.Role == GroupRole.Retired && Floor == UnmergedMark);

    /// <summary>Whether the store was active in this configuration under an earlier voter id. Not stored.</summary>
    public bool IsRestoredVoter { get; private init; }

    /// <summary>The highest number of a removal to which the voter has consented in this epoch.</summary>
    public Ballot Consent { get; init; }

    /// <summary>The latest of the epoch's <see cref="Eras"/> that the voter has begun, or none for the first.</summary>
    public Ballot Era { get; init; }

    /// <inheritdoc cref="RowAge"/>
    /// <remarks>It omits what the role implies; see <see cref="CompleteThrough"/>.</remarks>
    public RowAge Age { get; init; }

    /// <inheritdoc cref="RowAge.CompleteThrough"/>
    public Ballot CompleteThrough => Report.Role == GroupRole.Active
        ? Ballot.Max(Age.CompleteThrough, RowAge.StartOf(Report.Configuration.Epoch))
        : Report.IsSource ? Age.CompleteThrough
        : default;

    /// <summary>The position that a backup with this state has, or none if that is unknown.</summary>
    public Ballot BackupPosition => Report.Role is GroupRole.Syncing or GroupRole.Active or GroupRole.Resigned
        ? Ballot.Max(Consent, RowAge.StartOf(Report.Configuration.Epoch))
        : Age.BackedUpAt;

    /// <summary>Reads a group's state from the store.</summary>
    /// <exception cref="StoreFailedException">The entry cannot be read.</exception>
    public static GroupState Load(INodeStore store, ConsistentType type, PartitionId partition, Voter self)
    {
        if (store.MetadataEntry(type.GroupEntryName(partition)) is not { IsEmpty: false } bytes)
        {
            var initial = GroupConfiguration.Initial(type);
            var role = initial.Voters.Contains(self) ? GroupRole.Active : GroupRole.None;
            return new GroupState(self.Id, new GroupReport(initial, role, IsSource: false));
        }

        var state = Decode(bytes.Span)
            ?? throw new StoreFailedException($"The metadata entry '{type.GroupEntryName(partition)}' is invalid.");

        if (state.IsUnmerged) return state with { VoterId = self.Id };

        // A store with a new id has forgotten later votes. Its rows are kept in case an administrator accepts a loss.
        if (state.VoterId == self.Id) return state;
        var report = state.Report with
        {
            Role = state.Report.Role == GroupRole.None ? GroupRole.None : GroupRole.Retired,
            IsSource = false,
        };

        // Only an import vouches for a position. The entry of a salvaged store may be older than its rows.
        return new GroupState(self.Id, report)
        {
            IsRestoredVoter = state.Report.Role == GroupRole.Active,
            Age = state.VoterId == 0 ? state.Age : default,
        };
    }

    /// <summary>Returns the state of a group whose rows come from a backup. No store has the voter id 0.</summary>
    public static GroupState Retired(GroupConfiguration configuration, Ballot backedUpAt = default) =>
        new(VoterId: 0, new GroupReport(configuration, GroupRole.Retired, IsSource: false))
        {
            Age = new RowAge(CompleteThrough: default, backedUpAt),
        };

    /// <summary>Decodes an entry, or returns null if it is invalid.</summary>
    public static GroupState? Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new WireReader(bytes);
        var format = from.Byte();
        if (format is not (FormatVersion or FormatWithAge or FormatWithEra)) return null;
        var state = new GroupState(
            from.Fixed64(), GroupReport.Read(ref from), from.Ballot(),
            ConfigurationAcceptor.Read(ref from));
        if (format >= FormatWithAge) state = state with { Consent = from.Ballot(), Age = RowAge.Read(ref from) };
        if (format == FormatWithEra) state = state with { Era = from.Ballot() };
        from.End();
        return from.Failed ? null : state;
    }

    public byte[] Encode()
    {
        var to = new WireWriter();
        var format = !Era.IsNone ? FormatWithEra : !Consent.IsNone || Age != default ? FormatWithAge : FormatVersion;
        to.Byte(format);
        to.Fixed64(VoterId);
        Report.Write(to);
        to.Ballot(Floor);
        Next.Write(to);
        if (format >= FormatWithAge)
        {
            to.Ballot(Consent);
            Age.Write(to);
        }

        if (format == FormatWithEra) to.Ballot(Era);
        return to.ToArray();
    }

    public GroupState WithRole(GroupRole role, bool isSource) => this with
    {
        Report = Report with { Role = role, IsSource = isSource },
        IsRestoredVoter = false,
        Age = Age with { BackedUpAt = BackedUpAtIn(role) },
    };

    /// <summary>Returns the state after learning a later configuration, which seals the current epoch.</summary>
    public GroupState Adopt(GroupConfiguration next, Voter self)
    {
        var isCurrent = !next.IsForced && Report.HasRowsFor(next, self.Node);
        var role = next.Voters.Contains(self) ? (isCurrent ? GroupRole.Syncing : GroupRole.Clearing)
            : Report.Role != GroupRole.None || next.IsForced ? GroupRole.Retired
            : GroupRole.None;

        // An empty store that stood in for the expected one would complete the merge without its rows.
        var isSource = isCurrent || (next.IsForced && !next.ExpectsOtherStoreThan(self));
        return new GroupState(VoterId, new GroupReport(next, role, isSource))
        {
            Age = new RowAge(isCurrent ? CompleteThrough : default, BackedUpAtIn(role)),
        };
    }

    /// <summary>Returns whether a later configuration shows that a forced merge has left this store out.</summary>
    /// <remarks>
    /// A merge ends only after all its sources have adopted it. The rows of a restored or rolled-back store, which is
    /// retired and no source, are merely an old copy.
    /// </remarks>
    /// <param name="next">The later configuration.</param>
    /// <param name="self">This store.</param>
    /// <param name="isSynced">Whether a voter of that configuration is known to have finished its copy.</param>
    public bool IsMissedBy(GroupConfiguration next, Voter self, bool isSynced = false)
    {
        if (next.IsForced && !isSynced && !next.ExpectsOtherStoreThan(self)) return false;
        var hasCurrentRows = Report.IsSource || Report.Role > GroupRole.Retired;
        return IsUnmerged || (hasCurrentRows && next.FollowsMergeSince(Report.Configuration, self));
    }

    /// <summary>Returns the state in which the node follows a configuration without touching its rows.</summary>
    public GroupState KeepUnmerged(GroupConfiguration next)
    {
        var report = new GroupReport(next, GroupRole.Retired, IsSource: false);
        return next.ForcedEpoch > 0
            ? new GroupState(VoterId, report with { Fault = GroupFault.Unmerged })
            : new GroupState(VoterId, report, UnmergedMark);
    }

    /// <summary>Returns the state after a row was found to be damaged or lost.</summary>
    /// <remarks>A forced configuration uses whatever rows survive, so its sources remain sources.</remarks>
    public GroupState AfterDamage() => Report.Role switch
    {
        GroupRole.Active when Report.Configuration.Epoch > 0 => WithRole(GroupRole.Resigned, isSource: false),

        // A stale source may have the last copy of the row. The group is lost again, and the next merge includes it.
        GroupRole.Clearing or GroupRole.Syncing or GroupRole.Retired when !Report.Configuration.StaleSources.IsEmpty =>
            WithRole(Report.Role == GroupRole.Retired ? GroupRole.Retired : GroupRole.Resigned, isSource: false),
        GroupRole.Syncing when Report.Configuration.IsForced => WithRole(GroupRole.Clearing, isSource: true),

        // It may have voted already, and would forget that if it cleared its rows and went on in the same epoch.
        GroupRole.Syncing => WithRole(GroupRole.Resigned, isSource: false),
        GroupRole.Retired when !Report.Configuration.IsForced => WithRole(GroupRole.Retired, isSource: false),
        _ => this,
    };

    // In any other role, the rows of a backup are being discarded or mixed with later ones.
    private Ballot BackedUpAtIn(GroupRole role) =>
        role is GroupRole.Retired or GroupRole.Clearing ? Age.BackedUpAt : default;
}
