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
    public byte[]? After { get; init; } = [];

    private ReadOnlyMemory<byte> Context { get; init; }

    private Key Key => SweepStore.KeyOf(Scans, $"{TimelineId} {Table} {Round}");

    public static async Task<List<BaseScan>> List(SweepStore store) => (await store.List(Scans).ConfigureAwait(false))
        .ConvertAll(static row => SweepJson.Decode<BaseScan>(row.Found) with { Context = row.Found.Context });

    /// <summary>Uploads the requested bases. They take turns, so that a large table holds up no other.</summary>
    public static async Task Run(DynamoDbService service, SweepStore store, CancellationToken cancel)
    {
        var offsite = service.Offsite;
        while (offsite.Leads)
        {
            // The scans are read first, or a newer one could be taken for obsolete.
            var stored = await List(store).ConfigureAwait(false);
            if (await offsite.ReadState().ConfigureAwait(false) is not { Error: null } state
                || (stored is [] && !state.WantsBases)) return;
            var timeline = await offsite.OpenOwn(state, cancel).ConfigureAwait(false);
            if (await offsite.ReadRound(state, timeline).ConfigureAwait(false) is not { } round) return;
            List<BaseScan> wanted =
            [
                .. from table in round.Tables
                   where table.Value.NextBase is not null
                   select stored.Find(scan => scan.IsFor(state.Timeline, table.Key, table.Value.NextBase))
                       ?? new BaseScan(state.Timeline, table.Key, table.Value.NextBase!.Round),
            ];
            await store.Change(stored.Except(wanted), old => store.CompareAndSet(old.Key, old.Context, null), cancel)
                .ConfigureAwait(false);
            wanted.RemoveAll(static scan => scan.After is null);
            if (wanted.Count == 0) return;
            foreach (var scan in wanted) await scan.UploadObject(service, store, timeline, cancel)
                .ConfigureAwait(false);
        }
    }

    public bool IsFor(string timeline, string table, OffsiteBase? requested) =>
        (TimelineId, Table, Round) == (timeline, table, requested?.Round);

    private async Task UploadObject(
        DynamoDbService service, SweepStore store, Timeline timeline, CancellationToken cancel)
    {
        var (pack, pace) = (new RowPack(Head), new SweepPace(store, SweepPace.Prompt));
        ScanCursor? next = new ScanCursor(new PartitionId(Partition), After);
        while (next is { } from && !pack.IsFull(store.Limits))
        {
            var page = await service.Offsite
                .Persist(() => store.Scan(TableType.BucketOf(Table), from, abortsUncaptured: true), cancel)
                    .ConfigureAwait(false);
            foreach (var (key, found) in page.Items) pack.Add(Table, key.Name, found.Siblings[0].Value);
            next = page.Next;
            await pace.EndPage(cancel).ConfigureAwait(false);
        }

        var head = pack.Count == 0 ? Head : await timeline.Put(Timeline.GroupOf(Round, Table), pack.Content)
            .ConfigureAwait(false);
        var reached = this with { Head = head, Partition = next?.Partition.Index ?? 0, After = next?.After.ToArray() };
        await store.CompareAndSet(Key, Context, SweepJson.Encode(reached)).ConfigureAwait(false);
    }
}
