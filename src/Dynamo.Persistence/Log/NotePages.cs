using System.Text;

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

/// <summary>The notes of consecutive pages.</summary>
/// <param name="Notes">The notes.</param>
/// <param name="ReadTo">The offset after which the next read continues.</param>
/// <param name="IsAtEnd">Whether the log had no further page.</param>
internal sealed record NoteSlice(List<PlacedNote> Notes, long ReadTo, bool IsAtEnd);

/// <summary>The pages of one log. Every method fails if an accepted loss has invalidated that log.</summary>
internal sealed class NotePages(ItemStore items, JournalLog log, LogMarker marker)
{
    private const int MaxPages = 1000;

    public ulong Id => marker.Log;

    /// <summary>Returns the offset after which a page begins.</summary>
    public long Before(long page) => QueryOffset.Of(Id, page) - 1;

    /// <summary>Returns the range of retained pages, optionally once it includes all acknowledged writes.</summary>
    public async Task<(long Start, long End)> ReadRange(bool drains)
    {
        var extent = Checked(await log.ReadExtent(Id, drains, items.NewDeadline()).ConfigureAwait(false));
        return (extent.Starts[0].Page, extent.Ends[0].Page);
    }

    /// <summary>Returns the next notes that follow an offset and precede a page.</summary>
    /// <exception cref="DynamoPersistenceException">Their first page has been trimmed or lost.</exception>
    public async Task<NoteSlice> Read(long after, long end)
    {
        var page = QueryOffset.PageAfter(after);
        var slice = await ReadSlice(page, end).ConfigureAwait(false);
        if (page < slice.Start && (await log.ReadMarker(items.NewDeadline()).ConfigureAwait(false))?.Log != Id)
            throw Replaced();
        if (page < slice.Start)
            throw new DynamoPersistenceException(
                PersistenceFault.OffsetTrimmed,
                $"The log of the bucket '{items.Settings.BucketLabel}' has been trimmed up to the offset "
                + $"{Before(slice.Start)}, and this query needs earlier events. Start from that offset to skip them, "
                + $"or delete the key {LogMarker.Key} to start a new log with all events, and rebuild every "
                + "projection.");
        var next = page + slice.Pages.Length;
        return new NoteSlice(Decode(slice, page, after), Math.Max(after, Before(next)), next >= slice.End);
    }

    /// <summary>Deletes the pages before a page, including any that an interrupted call has left.</summary>
    public async Task Trim(long page, CancellationToken cancel)
    {
        var extent = Checked(await log.ReadExtent(Id, drains: false, items.NewDeadline()).ConfigureAwait(false));
        while (!extent.IsPurged || extent.Starts[0].Page < page)
        {
            cancel.ThrowIfCancellationRequested();
            var start = extent.Starts[0];
            if (extent.IsPurged)
            {
                // A boundary includes the size of the pages before it, which a query's offset does not tell.
                var pages = (await ReadSlice(start.Page, page).ConfigureAwait(false)).Pages;
                start = new LogOffset(
                    start.Page + pages.Length, start.Bytes + pages.Sum(static read => (long)read.Encode().Length));
            }

            extent = Checked(await log.Trim(Id, start).ConfigureAwait(false));
        }
    }

    public DynamoPersistenceException Replaced() => Invalid("A new log has replaced this query's log of the bucket");

    public DynamoPersistenceException Invalid(string subject) => new(
        PersistenceFault.InvalidOffset,
        $"{subject} '{items.Settings.BucketLabel}', as after a restore, a copy or an import. Rebuild the projection "
        + "from Offset.NoOffset().");

    private LogExtent Checked(LogExtent extent) => extent.Generation == marker.Generation ? extent : throw Replaced();

    private async Task<LogSlice> ReadSlice(long page, long end)
    {
        var slice = await log.ReadPages(Id, page, (int)Math.Min(end - page, MaxPages)).ConfigureAwait(false);
        if (slice.Generation != marker.Generation || slice.End < page) throw Replaced();
        if (slice.Pages.IsEmpty && page >= slice.Start && page < slice.End)
            throw new DynamoPersistenceException(
                PersistenceFault.MissingData,
                $"The page {page} of the log of the bucket '{items.Settings.BucketLabel}' is missing. Delete the "
                + $"key {LogMarker.Key} to start a new log, and rebuild the projections.");
        return slice;
    }

    private List<PlacedNote> Decode(LogSlice slice, long firstPage, long after)
    {
        List<PlacedNote> notes = [];
        Dictionary<string, string> keys = [];
        long offset;
        foreach (var (index, page) in slice.Pages.Index())
        {
            offset = QueryOffset.Of(Id, firstPage + index);
            foreach (var entry in page.Entries)
            {
                // Decoding a key hashes it, and most entries repeat one.
                var name = Encoding.Latin1.GetString(entry.Name.Span);
                if (!keys.TryGetValue(name, out var key)) keys[name] = key = log.KeyOf(entry);
                var item = new Item(key, entry.Change.New?.Body, "");
                if (key == NoteList.Key) NoteList.Of(item).ForEach(listed => Place(listed.HeadKey, listed.Note));
                else if (key != LogMarker.Key) Place(key, EventNote.Of(item));
            }
        }

        return notes;

        void Place(string key, EventNote note)
        {
            var placed = new PlacedNote(key, note, offset);
            offset += note.Count;
            if (placed.Offset > after) notes.Add(placed);
            else if (offset - 1 > after) notes.Add(placed.Skip(after - placed.Offset + 1));
        }
    }
}
