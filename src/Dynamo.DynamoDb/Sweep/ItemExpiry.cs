using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>Deletes the items of a table whose time to live has passed, which it finds in a hidden index.</summary>
/// <remarks>
/// A node searches its own index rows, which costs no message, and deletes in the partitions whose first reachable
/// owner it is. It deletes in the others only if their owners make no progress. An instance serves one table.
/// </remarks>
internal sealed class ItemExpiry(TableStore store, Catalog catalog)
{
    private const string Name = "expiry";
    private const int PageSize = 256;

    // Like DynamoDB, ignore times that are more than five years old, which are probably not meant as times.
    private const int MaxAgeYears = 5;

    private static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(8);

    // The earliest expired candidate, and the time since which it has been that.
    private (IndexPlace Place, long Since)? _head;

    /// <summary>Whether to search the index rows of all nodes, for partitions whose owners run no sweep.</summary>
    public bool Polls { get; init; }

    /// <summary>Whether this node has had to delete in other nodes' partitions.</summary>
    public bool HasTakenOver { get; private set; }

    /// <summary>Deletes this node's share of the expired items.</summary>
    /// <returns>The time at which the next known item expires, or null if there is none.</returns>
    public async Task<DateTimeOffset?> Run(TableDefinition table, TimeToLiveDefinition ttl, CancellationToken cancel)
    {
        // A detached replica keeps its items, and no longer learns whether TTL has been disabled.
        if (table.Replicas?.Detached is not null) return null;

        // This node's clock only decides whether it is worth claiming the task.
        var now = store.Time.GetUtcNow();
        var range = IndexTerms.RangeOf(table, ttl, OldestOf(now), DateTimeOffset.MaxValue.ToUnixTimeSeconds() - 1);
        if (await Find(range, 1) is not { Places: [var first, ..] }) return null;

        var dueAt = DateTimeOffset.FromUnixTimeSeconds(IndexTerms.ExpiryOf(first.Term.Span) + 1);
        if (dueAt > now) return dueAt;
        if (_head is not { } head || !head.Place.Equals(first)) _head = head = (first, store.Time.GetTimestamp());
        var takesAll = store.Time.GetElapsedTime(head.Since) >= StalledAfter;
        if (Polls && !takesAll) return dueAt;

        var key = TableStore.ClaimKey(Polls ? Name : $"{Name}-{store.Node.Self.Name}", table.Id);
        await JobClaim.Run(store, key, claim => DeleteAll(table, ttl, claim, takesAll, cancel));
        return dueAt;
    }

    /// <summary>Deletes the items that expire before a time, and returns their number.</summary>
    /// <remarks>It scans the table, because the index lacks older items for a moment after TTL is enabled.</remarks>
    public async Task<int> DeleteBefore(TableDefinition table, TimeToLiveDefinition ttl, DateTimeOffset before)
    {
        var (oldest, end, count) = (OldestOf(store.Time.GetUtcNow()), before.ToUnixTimeMilliseconds() / 1000.0, 0);
        var peers = table.Replicas is { } set ? await ReplicaStatus.Read(store, set) : null;
        for (ScanCursor? next = default(ScanCursor); next is { } from;)
        {
            var page = await store.Scan(table.Bucket, from);
            await store.Change(page.Items, DeleteIfDue, CancellationToken.None);
            next = page.Next;
        }

        return count;

        async Task DeleteIfDue(KeyedValue row)
        {
            if (store.CorruptItems.Decode(table, row) is { } item && IndexTerms.ExpiryOf(ttl, item) is { } expiry
                && expiry >= oldest && expiry < end && await Delete(table, ttl, row.Key, expiry, peers))
                Interlocked.Increment(ref count);
        }
    }

    private static long OldestOf(DateTimeOffset now) => Math.Max(0, now.AddYears(-MaxAgeYears).ToUnixTimeSeconds());

    private async Task<Matches> Find(IndexRange range, int limit)
    {
        var request = new FindRequest(range, limit) { ReturnsCandidates = true, IsLocal = !Polls };
        var outcome = await store.Execute(request with { Timeout = TableStore.Timeout });
        return outcome as Matches ?? throw ApiException.From(outcome);
    }

    private async Task DeleteAll(
        TableDefinition table, TimeToLiveDefinition ttl, JobClaim claim, bool takesAll, CancellationToken cancel)
    {
        if (await claim.ReadTrustedTime() is not { } now) return;

        // A term drops the fraction of a second, so its second must have ended.
        var range = IndexTerms.RangeOf(table, ttl, OldestOf(now), now.ToUnixTimeSeconds() - 1);
        var peers = table.Replicas is { } set ? await ReplicaStatus.Read(store, set) : null;
        var failures = new ConcurrentDictionary<int, ApiException>();
        while (true)
        {
            var page = await Find(range, PageSize);
            await store.Change(page.Places, DeleteIfOwn, cancel);
            if (page.Last || await IfEnabled(table, ttl) is null) break;
            if (!await claim.EndPage(cancel)) break;
            range = range with { After = page.Places[^1] };
        }

        if (!failures.IsEmpty) throw failures[failures.Keys.Min()];
        HasTakenOver |= takesAll;

        // One unavailable partition must not hold up the others.
        async Task DeleteIfOwn(IndexPlace place)
        {
            var partition = store.Node.Ring.PartitionOf(Candidates.KeyOf(table, place));
            if (failures.ContainsKey(partition.Index) || (!takesAll && WorkOwners.RankOf(store.Node, partition) > 0))
                return;
            try
            {
                await Delete(table, ttl, Candidates.KeyOf(table, place), IndexTerms.ExpiryOf(place.Term.Span), peers);
            }
            catch (ApiException error)
            {
                failures[partition.Index] = error;
            }
        }
    }

    // The delete replaces only the version whose time was checked, so an item that was renewed meanwhile stays.
    private async Task<bool> Delete(
        TableDefinition table, TimeToLiveDefinition ttl, Key key, long expiry, ReplicaStatus? peers)
    {
        var era = new EraLimit(store.EraOf(key));
        if (await store.Read(key) is not { } found
            || store.CorruptItems.Decode(table, new KeyedValue(key, found)) is not { } item
            || IndexTerms.ExpiryOf(ttl, item) != expiry
            || await IfEnabled(table, ttl) is not { } current) return false;

        // The marker beats only this version, so a renewal in another region wins.
        var stamp = StoredItem.StampOf(found.Siblings[0].Value!) with { IsExpiry = true };
        var isReported =
            current.Replicas?.ReportsExpiry(stamp, isOwn: true, id => peers?.Of(id)?.MayBeLost() == true) != false;
        var capture = current.Capture is { } plain ? plain with { IsExpiry = isReported } : null;
        var marker = current.Replicas is null ? null : StoredItem.Encode(current, null, stamp);
        return await EntryWrites.Replace(store, current, key, ItemRow.Of(found), marker, capture, era)
            || store.EraOf(key) == era.Last || await Delete(table, ttl, key, expiry, peers);
    }

    // Returns the current definition if it still has the setting.
    private async Task<TableDefinition?> IfEnabled(TableDefinition table, TimeToLiveDefinition ttl) =>
        await catalog.TryGet(table.Name) is { } current && current.Id == table.Id
        && current.TimeToLive == ttl && current.Replicas?.Detached is null
            ? current
            : null;
}
