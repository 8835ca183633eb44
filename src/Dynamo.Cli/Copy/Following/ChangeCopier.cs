using Dynamo.Cli.Copy.Tables;
using Dynamo.DynamoDb;
using Dynamo.Storage;

namespace Dynamo.Cli.Copy.Following;

/// <summary>Reads each queued key from the source, and copies or deletes its item.</summary>
/// <remarks>A key is in at most one batch at a time, so an older read never overwrites a newer one.</remarks>
internal sealed class ChangeCopier(
    DynamoDbSource source, TableRun run, TableDefinition table, TableDefinition copy, string queue)
{
    // BatchGetItem takes at most 100 keys.
    private const int BatchKeys = 100, ConcurrentBatches = 4;

    private static readonly TimeSpan IdlePause = TimeSpan.FromMilliseconds(100), LagInterval = TimeSpan.FromSeconds(5);

    private long? _reportedAt;

    public CopyTally Tally { get; } = new(TableSelection.BucketOf(copy.Name));

    /// <summary>Whether the end of the queue has been reached since the last scan.</summary>
    public bool HasCaughtUp { get; set; }

    /// <summary>Copies keys until the reading has ended and every queued key has been tried.</summary>
    /// <param name="reading">Completes when no more keys will be queued.</param>
    /// <param name="reader">The reader, for the progress line.</param>
    /// <param name="cutover">The cutover, for the progress line.</param>
    /// <param name="cancel">Cancels the copy.</param>
    public async Task Run(Task reading, ShardReader reader, Cutover cutover, CancellationToken cancel)
    {
        var items = new ItemCopier(run, copy, Tally, CopyRun.NextNumber(run.Checkpoint));

        // A key that fails stays in the queue behind this position, for the next run.
        for (var position = 0L; ;)
        {
            var isLast = reading.IsCompleted;
            if (!isLast) ReportLag(reader, cutover);
            var keys = run.Checkpoint.Queued(queue, position, BatchKeys * ConcurrentBatches);
            HasCaughtUp |= keys.Count < BatchKeys;
            if (keys.Count > 0)
            {
                await Task.WhenAll(keys.Chunk(BatchKeys).Select(batch => Copy(batch, items, cancel)));
                position = keys[^1].Position;
            }
            else if (isLast) return;
            else await Task.Delay(IdlePause, Time, cancel);
        }
    }

    private async Task Copy(ChangedKey[] batch, ItemCopier items, CancellationToken cancel)
    {
        var changed = batch.ToDictionary(key => TableItems.KeyOf(copy, Item.FromBytes(key.Key)));
        var found = await source.Get(table, batch.Select(static key => Item.FromBytes(key.Key)), cancel);
        Tally.Listed(batch.Length);
        var deleted = changed.Keys.Except(found.Select(item => TableItems.KeyOf(copy, item))).ToList();
        foreach (var failed in await items.Copy(found, cancel)) changed.Remove(failed);
        foreach (var failed in await items.Delete(deleted, cancel)) changed.Remove(failed);
        run.Checkpoint.Dequeue(changed.Values);
    }

    private void ReportLag(ShardReader reader, Cutover cutover)
    {
        if (_reportedAt is { } last && Time.GetElapsedTime(last) < LagInterval) return;
        _reportedAt = Time.GetTimestamp();
        var (readUntil, behind) = (reader.ReadUntil, reader.ShardsBehind);
        var (queued, oldest) = run.Checkpoint.Backlog(queue);
        var lag = Math.Max(0, Time.GetUtcNow().ToUnixTimeSeconds() - Math.Min(readUntil, oldest ?? readUntil));
        run.Report.Progress(
            $"{TableSelection.Subject(copy.Name)}: lag {lag} s, {CopyReport.Count(queued, "key")} queued, "
            + $"{Tally.Brought:N0} copied, {Tally.Deleted:N0} deleted"
            + (behind > 0 ? $", catching up in {CopyReport.Count(behind, "shard")}" : "") + cutover.Status);
    }
}
