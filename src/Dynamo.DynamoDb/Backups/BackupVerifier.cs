namespace Dynamo.DynamoDb;

/// <summary>Compares the items of a backup or a deleted table with the count and digest in its definition.</summary>
/// <param name="service">The node's services.</param>
/// <param name="backup">The definition, as it was read before the items.</param>
internal sealed class BackupVerifier(DynamoDbService service, TableDefinition backup)
{
    /// <summary>The end of a backup's ARN that makes a restore accept whatever items remain.</summary>
    public const string SalvageSuffix = "/salvage";

    private const string UnverifiedTag = "dynamo:unverified";

    private ArchiveEntry Entry => backup.Archived!;

    // Older versions record no generation, but a loss restarts the history of a deleted table.
    private long Generation =>
        Entry.Generation ?? (backup.History?.CompleteAt <= Entry.CreatedAt ? backup.History.Generation : 0);

    /// <summary>Returns the target of a restore, with a tag if its items cannot be verified.</summary>
    /// <exception cref="ApiException">The backup is known to be damaged.</exception>
    public async Task<TableDefinition> Admit(TableDefinition target)
    {
        var job = target.Filling!;
        if (job.Salvages) return Tagged("salvaged from a backup");

        // The protocol cannot report why a restore has failed later, so a suspect backup is checked now if it is small.
        var isSuspect = Generation != job.Generation;
        var damage = Entry.Damage;
        if (damage is null && isSuspect
            && await ItemTally.TryReadBriefly(service.Store, backup.Bucket) is { } items)
            damage = await Verify(items, job.Generation);
        if (damage is not null) throw ApiException.Validation($"Nothing was restored, because {Explain(damage)}.");
        return Entry.Digest is null && (isSuspect || !Entry.IsDeletedTable)
            ? Tagged("restored from a backup without a digest")
            : target;

        TableDefinition Tagged(string reason) => target with { Tags = target.Tags.SetItem(UnverifiedTag, reason) };
    }

    /// <summary>Returns null if the items are intact. Otherwise it records the damage, and returns it.</summary>
    /// <param name="items">The result of a whole scan, during which the backup was held.</param>
    /// <param name="generation">The current generation.</param>
    public async Task<string?> Verify(ItemTally items, long generation)
    {
        if (await FindDamage(items, generation) is not { } damage) return null;
        await Change(entry => entry with { Damage = damage });
        return damage;
    }

    /// <summary>Returns a clause with the damage and its remedy.</summary>
    public string Explain(string damage) => $"the backup {Entry.Name} is damaged: {damage}. "
        + $"Restore the backup ARN {backup.BackupArn}{SalvageSuffix} to get the items that remain";

    /// <summary>Stores the count and digest of a deleted table, unless they are current or a loss came first.</summary>
    public async Task Count(CancellationToken cancel)
    {
        var extent = await service.Histories.LogOf(backup).Drain();
        var pages = TableLog.PagesOf(extent);
        if (extent.Generation != Generation || (Entry.Digest is not null && Entry.LogPages == pages)) return;
        await JobClaim.Run(service.Store, TableStore.ClaimKey("count", backup.Id), async claim =>
        {
            var items = await ItemTally.Read(service.Store, backup.Bucket, () => claim.EndPage(cancel));
            if (items is null || await service.Histories.ReadGeneration(backup) != Generation)
                return;
            await Change(entry => items.ApplyTo(entry) with { Generation = Generation, LogPages = pages });
        });
    }

    private async Task<string?> FindDamage(ItemTally items, long generation)
    {
        if (Entry.Digest is null)
            return generation != Generation && items.Count < Entry.ItemCount
                ? $"a loss has been accepted, and it has {items.Count} of an estimated {Entry.ItemCount} items"
                : null;
        if ((items.Count, items.Digest) == (Entry.ItemCount, Entry.Digest)) return null;

        // A write that was in flight during the deletion can take effect after the count. The log then has it.
        if (Entry.IsDeletedTable && generation == Generation
            && TableLog.PagesOf(await service.Histories.LogOf(backup).Drain()) != Entry.LogPages)
            return null;
        return items.Count < Entry.ItemCount
            ? $"it has {items.Count} of its {Entry.ItemCount} items"
            : $"its {items.Count} items differ from the {Entry.ItemCount} that it was created with";
    }

    private Task<TableDefinition?> Change(Func<ArchiveEntry, ArchiveEntry> change) =>
        service.Catalog.TryChange(backup, current => current with { Archived = change(current.Archived!) });
}
