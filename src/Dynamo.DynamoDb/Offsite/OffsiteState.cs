using System.Text.Json.Serialization;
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
    public string[] Addresses { get; set; } = [];

    public bool IsStopped { get; init; }

    /// <summary>The last commit, which may not have been uploaded yet; null before the first round.</summary>
    public OffsiteCommit? Commit { get; init; }

    /// <summary>The time of that round. All earlier changes are archived.</summary>
    public DateTimeOffset ArchivedUntil { get; set; } = StartedAt;

    /// <summary>Whether that round has a <see cref="OffsiteTable.NextBase"/>.</summary>
    public bool WantsBases { get; init; }

    /// <summary>The newest uploaded restore point, or null.</summary>
    public OffsiteCommit? Point { get; init; }

    /// <summary>The tables that it or the last round lacks.</summary>
    public string[] Unprotected { get; set; } = [];

    public DateTimeOffset? ImageAt { get; init; }

    public DateTimeOffset? VerifiedAt { get; init; }

    /// <summary>The last round that may depend on a damaged object, or 0.</summary>
    public long DamagedRound { get; init; }

    /// <summary>The result of the last verification if that has failed, otherwise null.</summary>
    public string? Damage { get; init; }

    /// <summary>The error of the last round, or null.</summary>
    public string? Error { get; init; }

    /// <summary>The latest time at which the newest restore point equalled the tables; from level 11.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset? IdleUntil { get; init; }

    /// <summary>The round up to which none is skipped, because a command waits for it; from level 11.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long WantedRound { get; init; }

    /// <summary>The name of the next round's latest checkpoint, or null; from level 11.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Checkpoint { get; init; }

    /// <summary>The same cluster's previous timeline, unless it has lost data since; from level 11.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimelineEnd? Continues { get; init; }

    public long NextRound() => (Commit?.Round ?? 0) + 1;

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
        var scans = state.WantsBases ? await BaseScan.List(store) : [];
        var uploads = from scan in scans
                      join table in tables on scan.Table equals table.Id
                      where scan.TimelineId == state.Timeline && scan.After is not null
                      select new BaseUpload(table.Name, (double)scan.Partition / store.Node.Ring.PartitionCount);
        var failure = (await TaskSummaries.ReadFailures(store)).Find(static failure => failure.IsLasting
            && failure.Kind is TaskKinds.OffsiteChanges or TaskKinds.OffsiteBases or TaskKinds.OffsiteVerification);
        var summary = state.Summarize(store.Time.GetUtcNow());

        // A base that fails explains why damage is not replaced.
        return summary with
        {
            Unprotected = [.. state.Unprotected.Union(unmarked)],
            Uploads = [.. uploads],
            Error = state.Error ?? (failure?.At >= state.StartedAt ? failure.Error : summary.Error),
        };
    }

    /// <summary>Changes the stored state atomically, and returns the result.</summary>
    /// <exception cref="TaskSupersededException">This timeline has been stopped.</exception>
    public async Task<OffsiteState> Change(TableStore store, Func<OffsiteState, OffsiteState> change)
    {
        while (await store.Read(Key) is { } found
            && StoredJson.Decode<OffsiteState>(found) is { IsStopped: false } current && current.Timeline == Timeline)
        {
            var next = change(current);
            Invariant.Holds(
                next.Commit == current.Commit || next.Commit?.Round == current.NextRound(), "Rounds commit in order.");
            Invariant.Holds(!(next.Point?.Round >= next.NextRound()), "A restore point is a committed round.");
            if (await store.CompareAndSet(Key, found.Context, StoredJson.Encode(next)) is not null)
                return next;
        }

        throw new TaskSupersededException();
    }

    public OffsiteSummary Summarize(DateTimeOffset now) => new(Location, now)
    {
        Timeline = Timeline,
        StartedAt = StartedAt,
        RestorePoint = IdleUntil > Point?.Time ? IdleUntil : Point?.Time,
        Round = Commit?.Round ?? 0,
        PointRound = Point?.Round - 1 ?? 0,
        Image = ImageAt,
        Verified = VerifiedAt,
        Unprotected = Unprotected,
        Error = Error ?? Damage ?? ExpiryError,
    };
}
