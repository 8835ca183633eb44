using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>A node's settings for off-site backups, and the checks that its jobs and operations share.</summary>
internal sealed class OffsiteBackups(DynamoDbService service)
{
    private const long MinFreeBytes = 1L << 30;
    private const string StartAgain = "Start a new timeline with 'dynamo offsite start'.";
    private static readonly TimeSpan MaxBacklog = TimeSpan.FromHours(24), MinBacklog = TimeSpan.FromMinutes(2);

    public bool IsConfigured => service.Objects.Offsite is not null;

    public OffsiteSettings Settings => service.Objects.Offsite ?? throw new OffsiteException(
        $"{service.Node.Self} has no dynamo.offsite.location. Set it on every node, and restart them.");

    public IObjectStore Storage => service.Objects.Open(Settings.Location);

    public string[] Addresses => (service.Node as IInternalNodePort)?.Addresses ?? [];

    private TableStore Store => service.Store;

    public KeyFile? ReadKeys() => KeyFile.Read(Settings.KeyFile);

    public Task<Timeline> Open(string id, CancellationToken cancel) => Timeline.Open(Storage, id, ReadKeys(), cancel);

    /// <summary>Returns the state of the running timeline, or null.</summary>
    public async Task<OffsiteState?> ReadState() =>
        await OffsiteState.Read(Store) is { IsStopped: false } state ? state : null;

    /// <summary>Returns the check for an <see cref="Interruption"/> of work on a timeline.</summary>
    public Func<Task<Exception?>> WhyStopped(OffsiteState state) => async () =>
        (await ReadState())?.Timeline == state.Timeline ? null : new TaskSupersededException();

    /// <summary>Returns the extent of an unused log, for its generation and its trusted time.</summary>
    public async Task<LogExtent> ReadClock()
    {
        var request = new LogExtentRequest(TableType.CatalogBucket, new LogId(0, Shards: 1), Drains: false);
        var outcome = await Store.Execute(request);
        return outcome as LogExtent ?? throw ApiException.From(outcome);
    }

    /// <summary>Throws if the cluster has been restored, or has lost data, since its timeline began.</summary>
    public async Task CheckGeneration(OffsiteState state)
    {
        if ((await ReadClock()).Generation != state.Generation)
            throw new TimelineEndedException($"The cluster has been restored or has accepted a loss. {StartAgain}");
    }

    /// <summary>Opens the cluster's timeline for writing, and uploads its last commit if that is missing.</summary>
    /// <exception cref="TimelineEndedException">The cluster must not write to it.</exception>
    public async Task<Timeline> OpenOwn(OffsiteState state, CancellationToken cancel)
    {
        if (DiskCopy.IsSuspected(state.Addresses, (service.Node as IInternalNodePort)?.HeardAddresses ?? []))
            throw new TimelineEndedException(
                $"{DiskCopy.Reason} The timeline continues if a node returns at its old address. {StartAgain}");
        await CheckGeneration(state);
        var timeline = await Open(state.Timeline, cancel);
        if (Settings.KeyFile is not null && !timeline.IsEncrypted)
            throw new TimelineEndedException($"The timeline was started without dynamo.offsite.key-file. {StartAgain}");

        // Retention may have deleted the commits that follow those of an old copy of the cluster.
        var round = state.Commit?.Round ?? 0;
        var isUploaded = await timeline.ListCommits(round) is [var only] && only == state.Commit;
        var commits = await timeline.ListCommits(isUploaded ? round + 1 : null);
        if (commits.Exists(commit => commit.Round >= round && commit != state.Commit))
        {
            if ((await ReadState())?.Commit != state.Commit) throw new TaskSupersededException();
            throw new TimelineEndedException(
                "Another cluster, of which this is a copy or the original, has continued the timeline after "
                + $"{OffsiteCommit.Show(state.ArchivedUntil)}. {StartAgain}");
        }

        if (!isUploaded && state.Commit is { } last) await timeline.PutCommit(last);
        return timeline;
    }

    /// <summary>Returns the last committed round, or null if there is none or it is damaged.</summary>
    public async Task<OffsiteRound?> ReadRound(OffsiteState state, Timeline timeline)
    {
        if (state.Commit?.Manifest() is not { } name) return null;
        try
        {
            return await OffsiteRound.Read(timeline, name);
        }
        catch (DamagedObjectException damage)
        {
            service.Warn($"Off-site backups begin again with new bases. {damage.Message}");
            return null;
        }
    }

    /// <summary>Returns a new, empty table with capture from its first write, if a timeline is running.</summary>
    public async Task<TableDefinition> Enroll(TableDefinition table)
    {
        if (!IsConfigured || await ReadState() is not { } state) return table;
        if (table.History is null) table = await service.Histories.Begin(table, viewType: null);
        return table with { History = table.History! with { Offsite = new(state.Timeline, FromCreation: true) } };
    }

    /// <summary>Returns the age up to which a marked table's log is needed, or null if the mark is obsolete.</summary>
    public async Task<TimeSpan?> RetentionOf(TableDefinition table, DateTimeOffset now)
    {
        if (table.History?.Offsite is not { } mark || await ReadState() is not { } state
            || (state.Timeline, state.Generation) != (mark.Timeline, table.History.Generation)) return null;
        var limit = service.FreeDiskBytes() < MinFreeBytes ? MinBacklog : MaxBacklog;
        var needed = now - state.ArchivedUntil + MinBacklog;
        var age = needed < limit ? needed : limit;
        return table.Archived?.CreatedAt < now - age ? null : age;
    }
}

/// <summary>Adds off-site backups to a node's service, which is in a lower layer.</summary>
internal static class OffsiteAccess
{
    extension(DynamoDbService service)
    {
        public OffsiteBackups Offsite => new(service);
    }
}

/// <summary>The reason why a cluster can never write to its timeline again.</summary>
internal sealed class TimelineEndedException(string message) : OffsiteException(message);
