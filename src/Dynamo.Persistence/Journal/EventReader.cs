namespace Dynamo.Persistence;

/// <summary>Reads journals: first the head, and then only the events that this head has committed.</summary>
internal sealed class EventReader(ItemStore items)
{
    /// <summary>Returns the keys of all heads.</summary>
    public Task<List<string>> ListHeads() => items.ListKeys(static key => EntityKeys.PartitionOfHead(key) is not null);

    /// <summary>Returns the head as it is stored.</summary>
    public async Task<Head> ReadStoredHead(string key, Deadline deadline) =>
        Head.Of(await items.Read(key, deadline).ConfigureAwait(false));

    /// <summary>Returns the head, including the chunks that it does not yet account for.</summary>
    public async Task<Head> ReadHead(EntityKeys keys, Deadline deadline)
    {
        var head = await ReadStoredHead(keys.Head, deadline).ConfigureAwait(false);
        var chunks = items.ReadRange(keys.Chunks(head.FlushedTo + 1, long.MaxValue));
        await foreach (var item in chunks.ConfigureAwait(false)) head = head.Including(Chunk.Of(item));
        return head;
    }

    /// <summary>Streams a head's events whose sequence numbers are above one bound and at most another.</summary>
    /// <param name="keys">The entity.</param>
    /// <param name="head">The head.</param>
    /// <param name="after">The exclusive lower bound.</param>
    /// <param name="to">The inclusive upper bound.</param>
    /// <param name="skipsDeleted">Whether to continue past events that are deleted during the read.</param>
    /// <param name="firstChunks">The number of chunks to request at first, or null for the client's default.</param>
    /// <exception cref="DynamoPersistenceException">Events are missing.</exception>
    public async IAsyncEnumerable<List<StoredEvent>> Read(
        EntityKeys keys, Head head, long after, long to, bool skipsDeleted, int? firstChunks = null)
    {
        var position = Math.Max(after, head.DeletedTo);
        to = Math.Min(to, head.Highest);
        while (position < Math.Min(to, head.FlushedTo))
        {
            var nextStored = head.FlushedTo;
            var range = keys.Chunks(position + 1, head.FlushedTo) with { FirstPageSize = firstChunks };
            await foreach (var item in items.ReadRange(range).ConfigureAwait(false))
            {
                var chunk = Chunk.Of(item);
                // Each chunk names the range that it covers, so a missing one differs from rejected events.
                if (chunk.After > position)
                {
                    nextStored = chunk.After;
                    break;
                }

                yield return EventRecords.Read(chunk.Records, position, to);
                position = chunk.Last;
                if (position >= to) yield break;
            }

            if (position < head.FlushedTo)
                position = await SkipDeleted(keys, position, nextStored, skipsDeleted).ConfigureAwait(false);
        }

        if (position < to) yield return EventRecords.Read(head.Tail, position, to);
    }

    // Returns the position after the deleted events, if they explain why no chunk follows the position.
    private async Task<long> SkipDeleted(EntityKeys keys, long position, long nextStored, bool isAllowed)
    {
        var deletedTo = (await ReadStoredHead(keys.Head, items.NewDeadline()).ConfigureAwait(false)).DeletedTo;
        if (deletedTo <= position)
            throw new DynamoPersistenceException(
                PersistenceFault.MissingData,
                $"The events {position + 1} to {nextStored} of '{keys.Id}' are missing, as after an incomplete restore "
                + "or copy. Restore or copy the bucket again, or accept the loss by deleting the events up to "
                + $"{nextStored}.");
        return isAllowed ? deletedTo : throw Overtaken(keys, deletedTo);
    }

    /// <summary>Returns the failure of a recovery whose events were deleted before it had read them.</summary>
    public static DynamoPersistenceException Overtaken(EntityKeys keys, long deletedTo) => new(
        PersistenceFault.ConcurrentWriter,
        $"Another incarnation of '{keys.Id}' deleted the events up to {deletedTo} during this recovery. Start the "
        + "actor again.");
}
