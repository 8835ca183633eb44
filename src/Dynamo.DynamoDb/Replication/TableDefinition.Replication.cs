namespace Dynamo.DynamoDb;

// The state of a global table's local replica.
internal sealed partial record TableDefinition
{
    /// <summary>The replicas, or null if the table has never had one in another region.</summary>
    public ReplicaSet? Replicas { get; init; }

    /// <summary>Whether this is a new replica that lacks items, and so serves no client.</summary>
    public bool IsIncompleteReplica => Replicas is { Detached: null } set && set.Local().State < ReplicaState.Active;

    /// <summary>Whether a write must replace exactly the version that it has read, even of an absent item.</summary>
    public bool NeedsExactWrites => Replicas is not null || HasBuilds;

    /// <summary>Returns the reason why clients cannot write to this replica, or null.</summary>
    public string? WhyReadOnly() => Replicas switch
    {
        { Detached: { } reason } set =>
            $"The replica of {Name} in {set.Local().Region} is detached and read-only, because {reason}. Delete "
            + "the table and create the replica again, or make it independent with 'dynamo replica promote'.",
        { } set when set.Local().State != ReplicaState.Active =>
            $"The replica of {Name} in {Region} is being deleted. Write to another region.",
        _ => null,
    };

    /// <summary>Returns the stamp of a client's write, or null if the table is not global.</summary>
    /// <remarks>The definition must have been obtained after the key was read, or its floor could be too low.</remarks>
    /// <param name="replaced">The stamp of the stored item or marker, or null if there is none.</param>
    /// <param name="clock">The clock.</param>
    public Stamp? NextStamp(Stamp? replaced, TimeProvider clock) =>
        Replicas is not { } set ? null
        : WhyReadOnly() is { } reason ? throw ApiException.Validation(reason)
        : new Stamp(Math.Max(Stamp.TimeOf(clock.GetUtcNow()), (replaced?.Time ?? set.Floor) + 1), set.Self);

    /// <summary>Returns the definition after DeleteTable. A replica first hands its writes to its peers.</summary>
    public TableDefinition Deleted() => Replicas is { Detached: null } set && set.Peers().Count > 0
        ? this with
        {
            Replicas = set.Advance(set.Self, IsIncompleteReplica ? ReplicaState.Removed : ReplicaState.Leaving),
        }
        : this with { IsDeleting = true };

    // A new log means that the cluster has lost data. Merging what remains would bring deleted items back.
    private TableDefinition WithReplicasFollowing(TableDefinition previous)
    {
        if (Replicas is not { } set || previous.Replicas is not { } old) return this;
        if (History!.Log != previous.History!.Log)
        {
            var isAlone = set.Peers().Count == 0 && WhyReadOnly() is null;
            set = isAlone ? set.Independent() : set.Detach("its cluster was restored or has lost data");
        }
        else if (set.SettingsVersion == old.SettingsVersion && SharedSettings.Of(this) != SharedSettings.Of(previous))
        {
            set = set with { SettingsVersion = new Stamp(old.SettingsVersion.Time + 1, set.Self) };
        }

        return this with { Replicas = set };
    }
}
