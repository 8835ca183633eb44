namespace Dynamo.DynamoDb;

/// <summary>The stored progress of a base that a round has requested. The first round after its end uses it.</summary>
/// <param name="TimelineId">The timeline's id.</param>
/// <param name="Table">The table's id.</param>
/// <param name="Round">The <see cref="OffsiteBase.Round"/>.</param>
internal sealed record BaseScan(string TimelineId, string Table, long Round)
{
    private const string Scans = "offsite-bases";

    /// <inheritdoc cref="OffsiteBase.Head"/>
    public string? Head { get; init; }

    public int Partition { get; init; }

    /// <summary>The name after which the scan continues in the partition, or null at its end.</summary>
    public byte[]? After { get; set; } = [];

    private ReadOnlyMemory<byte> Context { get; init; }

    private Key Key => TableStore.KeyOf(Scans, $"{TimelineId} {Table} {Round}");

    public static async Task<List<BaseScan>> List(TableStore store) => (await store.List(Scans))
        .ConvertAll(static row => StoredJson.Decode<BaseScan>(row.Found) with { Context = row.Found.Context });

    /// <summary>Uploads an object of each requested base, and returns false if there was none.</summary>
    /// <remarks>The bases take turns, so that a large or failing one holds up no other.</remarks>
    public static async Task<bool> Run(DynamoDbService service, CancellationToken cancel)
    {
        // The scans are read first, or a newer one could be taken for obsolete.
        var stored = await List(service.Store);
        return await service.Offsite.ReadState() is { Error: null } state && (stored is not [] || state.WantsBases)
            && await Interruption.Run(
                service.Time, service.Offsite.WhyStopped(state), token => Run(service, state, stored, token), cancel);
    }

    private static async Task<bool> Run(
        DynamoDbService service, OffsiteState state, List<BaseScan> stored, CancellationToken cancel)
    {
        var (offsite, store) = (service.Offsite, service.Store);
        var timeline = await offsite.OpenOwn(state, cancel);
        if (await offsite.ReadRound(state, timeline) is not { } round) return false;
        List<BaseScan> wanted =
        [
            .. from table in round.Tables
               where table.Value.NextBase is not null
               select stored.Find(scan => scan.IsFor(state.Timeline, table.Key, table.Value.NextBase))
                   ?? new BaseScan(state.Timeline, table.Key, table.Value.NextBase!.Round),
        ];
        await store.Change(stored.Except(wanted), old => store.CompareAndSet(old.Key, old.Context, null), cancel);
        wanted.RemoveAll(static scan => scan.After is null);
        ObjectStoreException? failure = null;
        foreach (var scan in wanted)
        {
            Invariant.Holds(scan.Round <= round.Manifest.Round, "A scan begins after its round has committed.");
            try
            {
                await scan.UploadObject(service, store, timeline, cancel);
            }
            catch (ObjectStoreException error) when (error.Fault != ObjectFault.Unavailable)
            {
                failure ??= new(error.Fault, $"The base of {round.Tables[scan.Table].Name} fails. {error.Message}");
            }
        }

        return failure is null ? wanted.Count > 0 : throw failure;
    }

    public bool IsFor(string timeline, string table, OffsiteBase? requested) =>
        (TimelineId, Table, Round) == (timeline, table, requested?.Round);

    private async Task UploadObject(
        DynamoDbService service, TableStore store, Timeline timeline, CancellationToken cancel)
    {
        var (pack, pace) = (new RowPack(Head), new JobPace(store, JobPace.Prompt));
        ScanCursor? next = new ScanCursor(new PartitionId(Partition), After);
        while (next is { } from && !pack.IsFull(store.Limits))
        {
            var page = await service.Jobs
                .Retry(() => store.Scan(TableType.BucketOf(Table), from, abortsUncaptured: true), cancel);
            foreach (var (key, found) in page.Items) pack.Add(Table, key.Name, found.Siblings[0].Value);
            next = page.Next;
            await pace.EndPage(cancel);
        }

        var head = pack.Count == 0 ? Head : await timeline.Put(Timeline.GroupOf(Round, Table), pack.Content);
        var reached = this with { Head = head, Partition = next?.Partition.Index ?? 0, After = next?.After.ToArray() };
        await store.CompareAndSet(Key, Context, StoredJson.Encode(reached));
    }
}
