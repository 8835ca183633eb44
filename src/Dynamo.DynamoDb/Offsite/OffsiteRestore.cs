namespace Dynamo.DynamoDb;

/// <summary>One attempt to continue a restore. All tables are loaded together, because they share objects.</summary>
internal sealed class OffsiteRestore(DynamoDbService service, TableStore store, Found stored, CancellationToken cancel)
{
    private const int MaxBufferedBytes = 32 << 20;

    private OffsiteRestoreState _state = StoredJson.Decode<OffsiteRestoreState>(stored);
    private ReadOnlyMemory<byte> _version = stored.Context;
    private SortedDictionary<string, TableDefinition> _targets = [];

    private OffsiteBackups Offsite => service.Offsite;

    private Catalog Catalog => service.Catalog;

    public static async Task Run(DynamoDbService service, TableStore store, CancellationToken cancel)
    {
        if (await store.Read(OffsiteRestoreState.Key) is { } found)
            await new OffsiteRestore(service, store, found, cancel).Continue();
    }

    private async Task Continue()
    {
        if (_state.HasEnded()) return;
        try
        {
            if (_state.Stage != OffsiteRestoreStage.Discarding) await Fill();
        }
        catch (OffsiteException error)
        {
            await Save(_state with { Stage = OffsiteRestoreStage.Discarding, Error = error.Message });
            if (error is DamagedObjectException) await AddAdvice();
        }
        catch (Exception error) when (error is IOException or ApiException)
        {
            await Save(_state with { Error = error.Message });
            throw;
        }

        if (_state.Stage == OffsiteRestoreStage.Discarding) await Discard();
    }

    private async Task Fill()
    {
        // A restore can be canceled even while the storage is unreachable.
        if (_state.Stage == OffsiteRestoreStage.Loading && (await Catalog.List())
            .Count(table => !table.IsDeleting && table.Filling?.Id == _state.Request.Id) < _state.Tables)
            throw new OffsiteException("One of its tables was deleted, or another has taken its name.");
        var timeline = await Open();
        var point = await OffsitePoint.Read(timeline, _state.Commit);
        _targets = _state.TargetsIn(point.Round);

        // The new version stops the writes of every earlier attempt.
        await Save(_state with { Error = null });
        if (_state.Stage == OffsiteRestoreStage.Creating)
        {
            foreach (var target in _targets.Values)
                await Catalog.TryCreate(target with { CreatedAt = service.Time.GetUtcNow() });
            await Save(_state with { Stage = OffsiteRestoreStage.Loading });
        }

        await CheckTargets();
        if (_state.Stage == OffsiteRestoreStage.Loading) await Load(timeline, point);
        foreach (var (id, target) in _targets) await Activate(target, point.Round.Tables[id].Decode());
        await Save(_state with { Stage = OffsiteRestoreStage.Done });
        service.Jobs.Wake();
    }

    // A wrong key file or location on this node can be fixed, so the tables stay.
    private async Task<Timeline> Open()
    {
        try
        {
            return await Offsite.Open(_state.Timeline, cancel);
        }
        catch (OffsiteException error) when (_state.Stage != OffsiteRestoreStage.Creating)
        {
            throw new IOException($"{service.Node.Self}: {error.Message}", error);
        }
    }

    private async Task Load(Timeline timeline, OffsitePoint point)
    {
        var tables = point.Round.Tables;
        var isSkipped = await point.FindSkipped(timeline);
        var changes = await point.ListChanges(timeline, _targets.Keys);
        var heads = _targets.Keys.Select(id => tables[id].Base!.Head).OfType<string>();
        List<(long Round, string Name)> steps = [.. heads.Select(static head => (long.MaxValue, head)), .. changes];
        var writers = _targets.ToDictionary(
            static target => target.Key,
            target => new ItemBatches(store, target.Value, r => Offsite.Retry(r, cancel)));
        var (step, next, count, bytes) = (_state.Step, _state.NextObject, 0, 0L);
        while (step < steps.Count)
        {
            var (round, name) = (steps[step].Round, next ?? steps[step].Name);
            (var rows, next) = await Offsite.Retry(() => RowPack.Read(timeline, name), cancel);
            if (next is null) step++;
            foreach (var row in rows)
            {
                if (!row.Writes || !_targets.TryGetValue(row.Table, out var target)
                    || round <= tables[row.Table].Base!.Round
                    || (round == point.Round.Manifest.Round && isSkipped(row))) continue;
                if (!Key.TryIn(target.Bucket, row.Key, out var key)) throw timeline.Damaged(name, []);
                writers[row.Table].Add(key, row.Image.Length == 0 ? null : new Value { Body = row.Image });
                count++;
                bytes += row.Key.Length + row.Image.Length;
            }

            if (step < steps.Count && bytes < MaxBufferedBytes && count < 4 * store.Limits.SmallTableItems) continue;
            await Flush(writers.Values);
            await Save(_state with { Step = step, NextObject = next, Rows = _state.Rows + count });
            (count, bytes) = (0, 0);
        }

        await Save(_state with { Stage = OffsiteRestoreStage.Activating });
    }

    private async Task Flush(IEnumerable<ItemBatches> writers)
    {
        var pace = new JobPace(store, JobPace.Prompt);
        var guard = new WriteGuard(OffsiteRestoreState.Key, _version);
        foreach (var writer in writers) await writer.Flush(() => guard, () => pace.EndPage(cancel), cancel);
        await CheckTargets();
    }

    private async Task CheckTargets()
    {
        var ids = (await Catalog.List()).Where(static table => !table.IsDeleting)
            .Select(static table => table.Id).ToHashSet();
        if (_state.Stage == OffsiteRestoreStage.Loading
            && _targets.Values.FirstOrDefault(target => !ids.Contains(target.Id)) is { } lost)
            throw new OffsiteException($"The table {lost.Name} was deleted, or another has taken its name.");
        if ((await Offsite.ReadClock()).Generation != _state.Generation)
            throw new OffsiteException("The cluster has accepted a loss during the restore.");
    }

    // The history begins only now, because bulk writes bypass the log.
    private async Task Activate(TableDefinition target, TableDefinition source)
    {
        var (viewType, days) = (source.History!.EnabledStream()?.ViewType, source.History.RecoveryDays);
        var begun = viewType is null && days == 0 ? null
            : await service.Histories.Begin(target with { CreatedAt = service.Time.GetUtcNow() }, viewType);
        await Catalog.TryChange(target, old => old.Filling is null || old.IsDeleting ? old : old with
        {
            Filling = null,
            IsDeletionProtected = source.IsDeletionProtected,
            History = begun is null ? null : begun.History! with { RecoveryDays = days },
        });
    }

    private async Task AddAdvice()
    {
        // Verifying a whole timeline can take hours, so the search goes back in growing steps.
        var timeline = await Open();
        var earlier = (await timeline.ListCommits()).FindAll(old => old.Round < _state.Commit.Round);
        var verifier = new OffsiteVerifier(timeline);
        for (var (end, size) = (earlier.Count, 16); end > 0 && verifier.Intact is []; end -= size, size *= 16)
            verifier = await OffsiteVerifier.Run(timeline, earlier[Math.Max(0, end - size)..end]);
        await Save(_state with { Error = $"{_state.Error} {verifier.Advice}" });
    }

    private async Task Discard()
    {
        foreach (var table in (await Catalog.List()).Where(IsUnfinished))
            await Catalog.TryChange(table, old => IsUnfinished(old) ? old with { IsDeleting = true } : old);
        await Save(_state with { Stage = OffsiteRestoreStage.Failed });
        service.Jobs.Wake();

        bool IsUnfinished(TableDefinition table) => table.Filling?.Id == _state.Request.Id;
    }

    private async Task Save(OffsiteRestoreState next)
    {
        var saved = await store.CompareAndSet(OffsiteRestoreState.Key, _version, StoredJson.Encode(next));
        _version = saved?.Context ?? throw new TaskSupersededException();
        _state = next;
    }
}
