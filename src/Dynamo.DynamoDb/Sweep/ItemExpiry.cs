namespace Dynamo.DynamoDb;

/// <summary>Deletes the items of a table whose time to live has passed, which it finds in a hidden index.</summary>
internal sealed class ItemExpiry(SweepStore store, Catalog catalog, TimeProvider time)
{
    private const string Name = "expiry";
    private const int PageSize = 256;

    // Like DynamoDB, ignore times that are more than five years old, which are probably not meant as times.
    private const int MaxAgeYears = 5;

    /// <summary>Deletes the expired items, unless another node is doing so.</summary>
    /// <returns>The time at which the next known item expires, or null if there is none.</returns>
    public async Task<DateTimeOffset?> Run(TableDefinition table, TimeToLiveDefinition ttl, CancellationToken cancel)
    {
        // This node's clock only decides whether it is worth claiming the task.
        var now = time.GetUtcNow();
        var range = IndexTerms.RangeOf(table, ttl, OldestOf(now), DateTimeOffset.MaxValue.ToUnixTimeSeconds() - 1);
        var first = await Candidates.Find(store.Node, range, 1, SweepStore.Timeout).ConfigureAwait(false);
        if (first.Places.IsEmpty) return null;

        var dueAt = DateTimeOffset.FromUnixTimeSeconds(IndexTerms.ExpiryOf(first.Places[0].Term.Span) + 1);
        if (dueAt <= now)
        {
            var key = SweepStore.ClaimKey(Name, table.Id);
            await SweepClaim.Run(store, key, claim => DeleteAll(table, ttl, claim, cancel)).ConfigureAwait(false);
        }

        return dueAt;
    }

    private static long OldestOf(DateTimeOffset now) => Math.Max(0, now.AddYears(-MaxAgeYears).ToUnixTimeSeconds());

    private async Task DeleteAll(
        TableDefinition table, TimeToLiveDefinition ttl, SweepClaim claim, CancellationToken cancel)
    {
        if (await claim.ReadTrustedTime().ConfigureAwait(false) is not { } now) return;

        // A term drops the fraction of a second, so its second must have ended.
        var range = IndexTerms.RangeOf(table, ttl, OldestOf(now), now.ToUnixTimeSeconds() - 1);
        var pace = new SweepPace(store, time, SweepPace.Prompt);
        while (true)
        {
            var page = await Candidates.Find(store.Node, range, PageSize, SweepStore.Timeout).ConfigureAwait(false);
            await SweepStore.ForEach(page.Places, place => Delete(table, ttl, place), cancel).ConfigureAwait(false);
            if (page.Last || await IfEnabled(table, ttl).ConfigureAwait(false) is null) return;
            if (await pace.EndPage(cancel).ConfigureAwait(false) && !await claim.Renew().ConfigureAwait(false)) return;
            range = range with { After = page.Places[^1] };
        }
    }

    // The delete replaces only the version whose time was checked, so an item that was renewed meanwhile stays.
    private async Task Delete(TableDefinition table, TimeToLiveDefinition ttl, IndexPlace candidate)
    {
        var key = Candidates.KeyOf(table, candidate);
        if (await store.Read(key).ConfigureAwait(false) is not { } found
            || store.CorruptItems.Decode(table, new KeyedValue(key, found)) is not { } item
            || IndexTerms.ExpiryOf(ttl, item) != IndexTerms.ExpiryOf(candidate.Term.Span)
            || await IfEnabled(table, ttl).ConfigureAwait(false) is not { } current) return;
        var capture = current.Capture is { } plain ? plain with { IsExpiry = true } : null;

        // The marker beats only this version, so a renewal in another region wins.
        var stamp = StoredItem.StampOf(found.Siblings[0].Value!) with { IsExpiry = true };
        var marker = current.Replicas is null ? null : StoredItem.Encode(current, null, stamp);
        await store.CompareAndSet(key, found.Context, marker, capture: capture).ConfigureAwait(false);
    }

    // Returns the current definition if it still has the setting.
    private async Task<TableDefinition?> IfEnabled(TableDefinition table, TimeToLiveDefinition ttl) =>
        await catalog.TryGet(table.Name).ConfigureAwait(false) is { } current && current.Id == table.Id
        && current.TimeToLive == ttl
            ? current
            : null;
}
