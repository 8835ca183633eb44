using System.Text;
using Dynamo.Core;

namespace Dynamo.Persistence;

/// <summary>A note and its position in the log.</summary>
/// <param name="HeadKey">The key of the entity's head.</param>
/// <param name="Note">The note.</param>
/// <param name="Offset">The offset of its first sequence number.</param>
internal readonly record struct PlacedNote(string HeadKey, EventNote Note, long Offset)
{
    /// <summary>Returns the rest of the note after some of its sequence numbers.</summary>
    public PlacedNote Skip(long count) =>
        new(HeadKey, Note with { After = Note.After + count, Count = Note.Count - (int)count }, Offset + count);
}

/// <summary>Streams the notes of a bucket's log.</summary>
internal sealed class NoteReader(ItemStore items, JournalLog log, Backfill backfill, TimeSpan refreshInterval)
{
    private const int MaxPages = 1000;

    /// <summary>Streams the notes after an offset, in lists that may be empty.</summary>
    /// <param name="offset">The exclusive lower bound.</param>
    /// <param name="isLive">Whether to poll for new notes, instead of ending with those that exist now.</param>
    /// <exception cref="DynamoPersistenceException">The offset is invalid, or the log has been replaced.</exception>
    public async IAsyncEnumerable<List<PlacedNote>> Read(long offset, bool isLive)
    {
        var marker = (await log.Open(items.NewDeadline()).ConfigureAwait(false))!;
        // The offset is checked first, because the backfill of a new log can take long.
        if (!QueryOffset.IsIn(offset, marker.Log, await ReadEnd(marker, drains: false).ConfigureAwait(false)))
            throw Invalid($"The offset {offset} is not from the current log of the bucket");
        await backfill.RunIfDue(marker).ConfigureAwait(false);
        var end = isLive ? long.MaxValue : await ReadEnd(marker, drains: true).ConfigureAwait(false);
        for (var page = QueryOffset.PageOf(offset); page < end;)
        {
            var count = (int)Math.Min(end - page, MaxPages);
            var slice = await log.ReadPages(marker.Log, page, count).ConfigureAwait(false);
            if (slice.Generation != marker.Generation || slice.End < page) throw Replaced();
            if (slice.Pages.IsEmpty && page < slice.End)
                throw new DynamoPersistenceException(
                    PersistenceFault.MissingData,
                    $"The page {page} of the log of the bucket '{items.Settings.BucketLabel}' is missing. Delete the "
                    + $"key {LogMarker.Key} to start a new log, and rebuild the projections.");
            // Polling continues only if the stream requests another list.
            yield return Decode(slice, marker.Log, page, offset);
            page += slice.Pages.Length;
            if (!isLive || page < slice.End) continue;

            await Task.Delay(refreshInterval).ConfigureAwait(false);
            var current = await log.ReadMarker(items.NewDeadline()).ConfigureAwait(false);
            if (current?.Log != marker.Log) throw Replaced();
            await backfill.RunIfDue(current).ConfigureAwait(false);
        }
    }

    private async Task<long> ReadEnd(LogMarker marker, bool drains)
    {
        var (end, generation) = await log.ReadEnd(marker.Log, drains, items.NewDeadline()).ConfigureAwait(false);
        return generation == marker.Generation ? end : throw Replaced();
    }

    private List<PlacedNote> Decode(LogSlice slice, ulong id, long firstPage, long after)
    {
        List<PlacedNote> notes = [];
        Dictionary<string, string> keys = [];
        foreach (var (index, page) in slice.Pages.Index())
        {
            var offset = QueryOffset.Of(id, firstPage + index);
            foreach (var entry in page.Entries)
            {
                // Decoding a key hashes it, and most entries repeat one.
                var name = Encoding.Latin1.GetString(entry.Name.Span);
                if (!keys.TryGetValue(name, out var key)) keys[name] = key = log.KeyOf(entry);
                if (key == LogMarker.Key) continue;
                var placed = new PlacedNote(key, EventNote.Of(new Item(key, entry.Change.New?.Body, "")), offset);
                offset += placed.Note.Count;
                if (placed.Offset > after) notes.Add(placed);
                else if (offset - 1 > after) notes.Add(placed.Skip(after - placed.Offset + 1));
            }
        }

        return notes;
    }

    private DynamoPersistenceException Replaced() => Invalid("A new log has replaced this query's log of the bucket");

    private DynamoPersistenceException Invalid(string subject) => new(
        PersistenceFault.InvalidOffset,
        $"{subject} '{items.Settings.BucketLabel}', as after a restore, a copy or an import. Rebuild the projection "
        + "from Offset.NoOffset().");
}
