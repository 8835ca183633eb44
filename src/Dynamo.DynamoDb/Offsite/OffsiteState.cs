using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The cluster's timeline, and the cursor of its rounds.</summary>
/// <param name="Timeline">The timeline's id.</param>
/// <param name="Location">Its location when it was started.</param>
/// <param name="Generation">The <see cref="LogExtent.Generation"/> to which it is bound.</param>
/// <param name="StartedAt">The time of its start.</param>
internal sealed record OffsiteState(string Timeline, string Location, long Generation, DateTimeOffset StartedAt)
{
    public static readonly Key Key = TableStore.KeyOf("offsite", "state");

    /// <summary>The retention at the last start command, or null for off. No node's setting can shorten it.</summary>
    public TimeSpan? Retention { get; init; }

    /// <summary>The last round that lacked a base, or 0 once a later restore point is verified.</summary>
    public long UnverifiedRound { get; init; }

    /// <summary>The error of the last attempt to delete expired objects, or null.</summary>
    public string? ExpiryError { get; init; }

    /// <summary>The addresses of the nodes in the last round. A cluster with none of them is a copy.</summary>
    public string[] Addresses { get; init; } = [];

    public bool IsStopped { get; init; }

    /// <summary>The last commit, which may not have been uploaded yet; null before the first round.</summary>
    public OffsiteCommit? Commit { get; init; }

    /// <summary>The time of that round. All earlier changes are archived.</summary>
    public DateTimeOffset ArchivedUntil { get; init; } = StartedAt;

    /// <summary>Whether that round has a <see cref="OffsiteTable.NextBase"/>.</summary>
    public bool WantsBases { get; init; }

    /// <summary>The newest uploaded restore point, or null.</summary>
    public OffsiteCommit? Point { get; init; }

    /// <summary>The tables that it or the last round lacks.</summary>
    public string[] Unprotected { get; init; } = [];

    public DateTimeOffset? ImageAt { get; init; }

    public DateTimeOffset? VerifiedAt { get; init; }

    /// <summary>The last round that may depend on a damaged object, or 0.</summary>
    public long DamagedRound { get; init; }

    /// <summary>The result of the last verification if that has failed, otherwise null.</summary>
    public string? Damage { get; init; }

    /// <summary>The error of the last round, or null.</summary>
    public string? Error { get; init; }

    public static async Task<OffsiteState?> Read(TableStore store) =>
        store.Node.BucketTypes.GetValueOrDefault(TableType.Name) is { IsActive: true }
        && await store.Read(Key) is { } found
            ? StoredJson.Decode<OffsiteState>(found)
            : null;

    /// <summary>Returns the status, or null if no timeline is running and the node has no location.</summary>
    public static async Task<OffsiteSummary?> Summarize(
        TableStore store, string? location, IEnumerable<TableDefinition> tables)
    {
        if (await Read(store) is not { IsStopped: false } state)
            return location is null ? null : new OffsiteSummary(location, store.Time.GetUtcNow());
        var unmarked = tables.Where(table => !table.IsDeleting && table.History?.Offsite?.Timeline != state.Timeline)
            .Select(static table => table.Name);
        return state.Summarize(store.Time.GetUtcNow()) with { Unprotected = [.. state.Unprotected.Union(unmarked)] };
    }

    /// <summary>Changes the stored state atomically, and returns the result.</summary>
    /// <exception cref="TaskSupersededException">This timeline has been stopped.</exception>
    public async Task<OffsiteState> Change(TableStore store, Func<OffsiteState, OffsiteState> change)
    {
        while (await store.Read(Key) is { } found
            && StoredJson.Decode<OffsiteState>(found) is { IsStopped: false } current && current.Timeline == Timeline)
        {
            var next = change(current);
            if (await store.CompareAndSet(Key, found.Context, StoredJson.Encode(next)) is not null)
                return next;
        }

        throw new TaskSupersededException();
    }

    public OffsiteSummary Summarize(DateTimeOffset now) => new(Location, now)
    {
        Timeline = Timeline,
        StartedAt = StartedAt,
        RestorePoint = Point?.Time,
        Round = Commit?.Round ?? 0,
        PointRound = Point?.Round - 1 ?? 0,
        Image = ImageAt,
        Verified = VerifiedAt,
        Unprotected = Unprotected,
        Error = Error ?? Damage ?? ExpiryError,
    };
}
