namespace Dynamo.DynamoDb;

/// <summary>Deletes the stale index entries that this node's calls have met, ahead of the routine pass.</summary>
internal sealed class EntryCleanup(TableStore store) : Job("Deleting stale index entries of the table", slots: 4)
{
    public override ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll)
    {
        Dictionary<string, (TableDefinition Table, IndexDefinition Index)> builds = [];
        foreach (var table in poll.Serving)
            foreach (var index in table.Indexes.Where(static index => index.Build is not null))
                builds[TableType.BucketOf(index.Build!.BucketId)] = (table, index);

        // A partition that is still unavailable must not hold up the others.
        var ring = store.Node.Ring;
        var deletes = store.FailedDeletes.Retain(builds.ContainsKey)
            .GroupBy(delete => (delete.Key.Bucket, ring.PartitionOf(delete.Key)))
            .Select(group => Step("retry", group.First().Key, () => Retry(group, poll.Cancel)));
        var ranges = store.StaleRanges.Retain(builds.ContainsKey).Select(range =>
            Step("range", range.Partition, () => Clean(builds[range.Partition.Bucket], range, poll.Cancel)));
        return new(deletes.Concat(ranges));

        JobStep Step(string kind, Key key, Func<Task> run)
        {
            var (table, id) = (builds[key.Bucket].Table, $"{kind} {key.Bucket} {ring.PartitionOf(key)}");
            return JobStep.Of(TaskKinds.Check, table.Id, table.Name, run) with { Key = id };
        }
    }

    // No write can use a stale entry again, so its delete needs no second look at the item.
    private async Task Retry(IEnumerable<ConsistentWriteRequest> deletes, CancellationToken cancel)
    {
        // One delete probes the partition, because changes that hang would occupy the slots of all jobs.
        await Delete(deletes.First()).ConfigureAwait(false);
        var pace = new JobPace(store, JobPace.Prompt);
        foreach (var page in deletes.Skip(1).Chunk(store.Limits.PageSize))
        {
            await store.Change(page, Delete, cancel).ConfigureAwait(false);
            await pace.EndPage(cancel).ConfigureAwait(false);
        }
    }

    private async Task Delete(ConsistentWriteRequest delete)
    {
        var outcome = await store.Execute(delete).ConfigureAwait(false);
        if (outcome is not Stored) throw ApiException.From(outcome);
        store.FailedDeletes.Remove(delete.Key);
    }

    // An index key can have millions of entries, so the step ends after a query's worth of intact ones.
    private Task Clean(
        (TableDefinition Table, IndexDefinition Index) build, RangeReadRequest range, CancellationToken cancel) =>
        JobClaim.Run(store, TableStore.ClaimKey("entries", build.Index.Build!.BucketId), async claim =>
        {
            var request = range with { Limit = store.Limits.PageSize, Timeout = TableStore.Timeout };
            var intact = 0;
            await foreach (var page in Pages.Range(store.Node, request).Chunk(request.Limit).ConfigureAwait(false))
            {
                intact += page.Length;
                await store.Change(page, row => StaleEntries.Collect(
                    store, build.Table, IndexEntry.Decode(build.Index, row.Found.Siblings[0].Value!),
                    StaleEntries.IsOld(row.Found, store.Limits, store.Time), onStale: () => intact = 0), cancel)
                    .ConfigureAwait(false);
                if (intact > FindRequest.MaxPageSize) break;
                if (!await claim.EndPage(cancel).ConfigureAwait(false)) return;
            }

            store.StaleRanges.Remove(range.Partition);
        });
}
