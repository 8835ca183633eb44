namespace Dynamo.Persistence;

/// <summary>Streams the notes of a bucket's log.</summary>
internal sealed class NoteReader(ItemStore items, JournalLog log, Backfill backfill, TimeSpan refreshInterval)
{
    /// <summary>The end of a live query, which polls for new pages.</summary>
    public const long NoEnd = long.MaxValue;

    /// <summary>Returns the current log, once its first backfill has ended.</summary>
    /// <exception cref="DynamoPersistenceException">The offset is not from that log.</exception>
    public async Task<NotePages> Open(long offset)
    {
        var marker = (await log.Open(items.NewDeadline()).ConfigureAwait(false))!;
        var pages = new NotePages(items, log, marker);
        // The offset is checked first, because the backfill of a new log can take long.
        if (!QueryOffset.IsIn(offset, marker.Log, (await pages.ReadRange(drains: false).ConfigureAwait(false)).End))
            throw pages.Invalid($"The offset {offset} is not from the current log of the bucket");
        await backfill.RunIfDue(marker).ConfigureAwait(false);
        if (await ImportRun.IsAnyUnfinished(items).ConfigureAwait(false))
            items.Warn($"An import into the bucket '{items.Settings.BucketLabel}' has not finished. Queries return "
                + "its events once it has. If it has failed, run it again.");
        return pages;
    }

    /// <summary>Streams the notes after an offset, in slices that may be empty.</summary>
    /// <param name="pages">The log.</param>
    /// <param name="after">The exclusive lower bound.</param>
    /// <param name="end">The page before which to end, or <see cref="NoEnd"/>.</param>
    /// <param name="gaps">The ranges that need not be read, or null.</param>
    /// <exception cref="DynamoPersistenceException">The log has been trimmed or replaced.</exception>
    public async IAsyncEnumerable<NoteSlice> Read(NotePages pages, long after, long end, TagGaps? gaps)
    {
        while (true)
        {
            after = gaps?.Skip(after) ?? after;
            if (QueryOffset.PageAfter(after) >= end) yield break;
            var slice = await pages.Read(after, Math.Min(end, gaps?.EndOfRead(after) ?? end)).ConfigureAwait(false);
            // Polling continues only if the stream requests another slice.
            yield return slice;
            after = slice.ReadTo;
            if (end != NoEnd || !slice.IsAtEnd) continue;

            await Task.Delay(refreshInterval).ConfigureAwait(false);
            var current = await log.ReadMarker(items.NewDeadline()).ConfigureAwait(false);
            if (current?.Log != pages.Id) throw pages.Replaced();
            await backfill.RunIfDue(current).ConfigureAwait(false);
        }
    }
}
