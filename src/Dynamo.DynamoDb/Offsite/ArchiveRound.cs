using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>One attempt to upload and commit the changes of all tables since the previous round.</summary>
internal sealed class ArchiveRound(
    DynamoDbService service, OffsiteState state, Timeline timeline, CancellationToken cancel)
{
    private readonly long _round = state.NextRound();
    private DateTimeOffset _time;

    private OffsiteBackups Offsite => service.Offsite;

    private TableStore Store => service.Store;

    /// <summary>Returns the committed round.</summary>
    public async Task<OffsiteRound> Run()
    {
        var previous = await Offsite.ReadRound(state, timeline);
        var known = previous?.Tables ?? [];

        // These scans have ended before any drain begins, so they have seen no change that a restore skips.
        var scans = await BaseScan.List(Store);
        _time = TableLog.TimeOf(await Offsite.ReadClock());

        // A deleted table is read once more, for the rest of the transactions in the previous cut.
        var listed = (await service.Catalog.ListAll())
            .Where(table => IsLive(table) || known.ContainsKey(table.Id)).DistinctBy(static table => table.Id).ToList();
        var drained = new ConcurrentDictionary<string, LogExtent?>();
        await TableStore.ForEach(
            listed, async table => drained[table.Id] = await Drain(table), cancel);

        var changes = new ChangeUpload(service, state, timeline, previous?.Name, cancel);
        await changes.Resume(listed);
        var (tables, continued) = (new Dictionary<string, OffsiteTable>(), new HashSet<string>());
        foreach (var table in listed)
        {
            var entry = OffsiteTable.Of(table);
            if (drained[table.Id] is { } extent)
            {
                long[] ends = [.. extent.Ends.Select(static end => end.Page)];
                entry = entry with { Log = OffsiteTable.LogOf(table), Ends = ends };
                var old = known.GetValueOrDefault(table.Id) ?? (table.History!.Offsite!.FromCreation
                    ? entry with { Ends = new long[ends.Length], Base = new OffsiteBase(_round - 1, Pages: 0) }
                    : null);
                if (old?.Log == entry.Log && await changes.TryAdd(table, old.Ends, ends))
                {
                    continued.Add(table.Id);
                    entry = Continue(old, entry, scans.Find(scan => scan.IsFor(timeline.Id, table.Id, old.NextBase)));
                }

                if (entry.NextBase is null && NeedsBase(entry))
                    entry = entry with { NextBase = new(_round, ends.Sum()) };
            }

            if (IsLive(table)) tables[table.Id] = entry;
        }

        var packs = await changes.Complete();
        var isClosed = known.All(table => table.Value.Base is null || continued.Contains(table.Key));
        if (!isClosed) service.Warn("Changes were trimmed before their off-site upload. Their tables get new bases.");
        var round = await UploadManifest(previous, tables, packs);
        await Commit(round, isClosed ? previous : null);
        return round;
    }

    public static bool IsLive(TableDefinition table) =>
        table is { IsServing: true, Archived: null, IsIncompleteReplica: false };

    // Returns null unless the table's capture is complete.
    private async Task<LogExtent?> Drain(TableDefinition table)
    {
        if (table.History?.Offsite?.Timeline == timeline.Id && table.History.Generation == state.Generation)
        {
            return !table.CanBeMirrored ? null
                : await service.Jobs.Retry(new TableLog(Store, table).Drain, cancel);
        }

        if (!IsLive(table)) return null;
        await service.Histories.Change(table, drains: false, (current, _) =>
            current.History!.Offsite?.Timeline == timeline.Id ? current
            : current with { History = current.History with { Offsite = new(timeline.Id, FromCreation: false) } });
        service.Jobs.Wake();
        return null;
    }

    private OffsiteTable Continue(OffsiteTable old, OffsiteTable entry, BaseScan? scan)
    {
        // An idle table's entry must equal the previous one, and records compare arrays by reference.
        var isIdle = old.Ends.SequenceEqual(entry.Ends);
        if (isIdle) entry = entry with { Ends = old.Ends };
        return scan is { After: null }
            ? entry with { Base = Advance(old.NextBase! with { Head = scan.Head }) }
            : entry with { Base = Advance(old.Base), NextBase = Advance(old.NextBase) };

        OffsiteBase? Advance(OffsiteBase? kept) =>
            kept is { ChangedIn: null } && !isIdle ? kept with { ChangedIn = _round, ChangedAt = _time } : kept;
    }

    private bool NeedsBase(OffsiteTable table) => table.Base is not { } current || current.Round < state.DamagedRound
        || (_time - current.ChangedAt)?.Duration() >= Offsite.Settings.BaseEvery;

    // A new snapshot is stored once the differences from the last have cost several times as much.
    private async Task<OffsiteRound> UploadManifest(
        OffsiteRound? previous, Dictionary<string, OffsiteTable> tables, ChangePack[] packs)
    {
        var (known, last) = (previous?.Tables ?? [], previous?.Manifest);
        var changed = new Dictionary<string, OffsiteTable?>(last?.Changed ?? []);
        foreach (var id in tables.Keys.Union(known.Keys))
        {
            var table = tables.GetValueOrDefault(id);
            if (table != known.GetValueOrDefault(id)) changed[id] = table;
        }

        var manifest = new OffsiteManifest(_round, _time, previous?.Name, packs)
        {
            Cluster = $"{service.Node.BootstrapConfig.ClusterId} in {service.Region.Name}",
            Continues = state.Continues,
        };
        var cost = changed.Count + (last?.ChangedInAll ?? 0);
        manifest = cost > 4 * tables.Count || state.Damage is not null
            ? manifest with { Snapshot = await Put("tables", TableCodec.Serialize(tables)) }
            : manifest with { Snapshot = last?.Snapshot, Changed = changed, ChangedInAll = cost };
        var name = await Put("manifest", TableCodec.Serialize(manifest));
        return new OffsiteRound(name, manifest, tables);
    }

    private async Task Commit(OffsiteRound round, OffsiteRound? point)
    {
        Invariant.Holds(point is null || point.Manifest.Round == _round - 1, "A commit completes the previous round.");
        Invariant.Holds(
            round.Tables.Values.All(table => table.Base is not { } used || used.Round < _round),
            "A base serves only rounds after the one that has requested it.");
        var kind = point is null ? PointKind.None : point.Unprotected() is [] ? PointKind.Complete : PointKind.Partial;
        var wantsBases = round.Tables.Values.Any(static table => table.NextBase is not null);
        var commit = new OffsiteCommit(_round, point?.Manifest.Time ?? _time, kind, round.Name.Split('-')[^1]);

        // A copy of the cluster may have committed meanwhile, or a loss may have changed what was read.
        await service.Jobs.Retry(() => Offsite.OpenOwn(state, cancel), cancel);
        await state.Change(Store, current => current.Commit == state.Commit
            ? current with { Commit = commit, ArchivedUntil = _time, WantsBases = wantsBases, Checkpoint = null }
            : throw new TaskSupersededException());
        await timeline.PutCommit(commit);
        await state.Change(Store, current => current.Commit != commit ? current : current with
        {
            Error = null,
            Addresses = Offsite.Addresses,
            Point = point is null ? current.Point : commit,
            Unprotected = [.. round.Unprotected().Union(point?.Unprotected() ?? current.Unprotected)],
            UnverifiedRound = kind == PointKind.Partial ? _round : current.UnverifiedRound,
        });
    }

    private Task<string> Put(string kind, ReadOnlyMemory<byte> content) =>
        service.Jobs.Retry(() => timeline.Put(Timeline.GroupOf(_round, kind), content), cancel);
}
