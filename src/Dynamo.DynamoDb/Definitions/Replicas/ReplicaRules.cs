namespace Dynamo.DynamoDb;

/// <summary>The rules for a global table's local replica.</summary>
internal static class ReplicaRules
{
    extension(TableDefinition table)
    {
        /// <summary>Whether this is a new replica that lacks items, and so serves no client.</summary>
        public bool IsIncompleteReplica => table.Replicas?.IsPartial() == true;

        /// <summary>Whether a write must replace the exact version that it has read, even of an absent item.</summary>
        public bool NeedsExactWrites => table.Replicas is not null || table.HasBuilds;
    }

    /// <summary>Returns the reason why clients cannot write to this replica, or null.</summary>
    public static string? WhyReadOnly(this TableDefinition table) => table.Replicas switch
    {
        { Detached: { } reason } when table.IsIncompleteReplica =>
            $"{NameOf(table)} has only part of the items and serves no request, because {reason}. "
            + "Delete the table if another region or a backup has them all. Otherwise keep this part with "
            + $"'dynamo replica promote --accept-partial --table {table.Name}'.",
        { Detached: { } reason } =>
            $"{NameOf(table)} is detached and read-only, because {reason}. It may be the only copy "
            + $"of some or all items. Make it an independent table with 'dynamo replica promote --table {table.Name}', "
            + "and delete it only after checking the other regions.",
        { } set when set.Local().State != ReplicaState.Active =>
            $"{NameOf(table)} is being deleted. Write to another region.",
        _ => null,
    };

    /// <summary>Returns the stamp of a client's write, or null if the table is not global.</summary>
    /// <remarks>The definition must have been obtained after the key was read, or its floor could be too low.</remarks>
    /// <param name="table">The definition.</param>
    /// <param name="replaced">The stamp of the stored item or marker, or null if there is none.</param>
    /// <param name="clock">The clock.</param>
    public static Stamp? NextStamp(this TableDefinition table, Stamp? replaced, TimeProvider clock) =>
        table.Replicas is not { } set ? null
        : table.WhyReadOnly() is { } reason ? throw ApiException.Validation(reason)
        : (replaced ?? new Stamp(set.Floor, 0)).Next(clock.GetUtcNow(), set.Self);

    /// <summary>Returns the definition after DeleteTable. A replica first hands its writes to its peers.</summary>
    public static TableDefinition Deleted(this TableDefinition table)
    {
        if (table.Replicas is not { } set) return table with { IsDeleting = true };

        // A repeated request must not skip the hand-over that the first one promised.
        var isLeaving = set.Local().State > ReplicaState.Active;
        if (table.IsDeleting || (isLeaving && set.Detached is null)) return table;
        if (isLeaving && !table.IsIncompleteReplica) throw ApiException.Validation(table.WhyReadOnly()!);
        if (set.Detached is not null || set.Peers().Count == 0) return table with { IsDeleting = true };
        if (set.Peers().TrueForAll(static peer => peer.State == ReplicaState.Leaving))
            throw ApiException.ResourceInUse(
                $"{NameOf(table)} is the last one, and is taking over the items of "
                + $"{set.Peers()[0].Region}. Wait until that replica has been deleted.");

        // An older node would drop the mark of an abandoned replica, whose part of the items would pass for all.
        if (table.IsIncompleteReplica && set.Local().Level < ReplicaSet.MergeLevel)
            throw ApiException.ResourceInUse(
                $"{NameOf(table)} is being created. Wait until it is active, or finish the upgrade of its region.");
        return table with
        {
            Replicas = table.IsIncompleteReplica
                ? set.Advance(set.Self, ReplicaState.Removed) with { IsAbandoned = true }
                : set.Advance(set.Self, ReplicaState.Leaving),
        };
    }

    // A new log means that the cluster has lost data. Merging what remains would bring deleted items back.
    public static TableDefinition WithReplicasFollowing(
        this TableDefinition table, TableDefinition previous, DateTimeOffset now)
    {
        if (table.Replicas is not { } set || previous.Replicas is not { } old) return table;
        if (table.History!.Log != previous.History!.Log)
        {
            var isAlone = set.Peers().Count == 0 && table.WhyReadOnly() is null;
            set = isAlone ? set.Independent(table.Region) : set.Detach("its cluster was restored or has lost data");
        }
        else if (set.SettingsVersion == old.SettingsVersion)
        {
            set = SettingsMerge.AfterChange(set, SharedSettings.Of(previous), SharedSettings.Of(table), now);
        }

        // An older replica changes settings without new versions, so the existing ones would wrongly beat it later.
        if (!set.MergesBySetting()) set = set with { Versions = null };
        var own = set.OverridesOf(set.Self);
        var isOverridden = own is not null && own.Version != old.OverridesOf(set.Self)?.Version;
        var settings = isOverridden ? own!.Over(table.Settings) : table.Settings;
        return table with { Replicas = set.DetachIfStranded(), Settings = settings };
    }

    private static string NameOf(TableDefinition table) => $"The replica of {table.Name} in {table.Region}";
}
