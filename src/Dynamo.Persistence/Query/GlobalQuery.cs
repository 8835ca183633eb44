using Akka.Persistence.Query;

namespace Dynamo.Persistence;

/// <summary>A query for the events with a tag, or for all events if the tag is null.</summary>
internal sealed class GlobalQuery(ItemStore items, EventReader reader, NoteReader notes, string? tag)
{
    // The fewest pages for which a gap is stored while a query runs, and when it ends.
    private const int MinGapPages = 32, MinLastGapPages = 2;

    /// <summary>Streams the events that an offset selects, in lists that may be empty.</summary>
    public async IAsyncEnumerable<List<PlacedEvent>> Read(Offset? offset, bool isLive)
    {
        var after = (offset as Sequence)?.Value ?? QueryOffset.Start;
        var pages = await notes.Open(after).ConfigureAwait(false);
        var gaps = tag is null ? null : await TagGaps.Load(items, pages.Id, tag).ConfigureAwait(false);
        var end = NoteReader.NoEnd;
        if (after == QueryOffset.Start) after = pages.Before(0);
        if (!isLive || offset is FromEnd)
        {
            var range = await pages.ReadRange(drains: true).ConfigureAwait(false);
            if (!isLive) end = range.End;
            if (offset is FromEnd last) after = await FindLast(last.Count, pages, range, gaps).ConfigureAwait(false);
        }

        await foreach (var events in Read(pages, after, end, gaps).ConfigureAwait(false)) yield return events;
    }

    // Returns the offset before the last events. Notes also cover deleted events and other tags, so the events
    // themselves are counted, in windows that double towards the start.
    private async Task<long> FindLast(int count, NotePages pages, (long Start, long End) range, TagGaps? gaps)
    {
        for (long end = range.End, size = 1; end > 0; size *= 2)
        {
            // Trimmed pages are tried last, which fails unless a gap covers them.
            var start = end > range.Start ? Math.Max(range.Start, end - size) : 0;
            Queue<long> offsets = [];
            await foreach (var events in Read(pages, pages.Before(start), end, gaps).ConfigureAwait(false))
            {
                foreach (var offset in events.Select(static placed => placed.Offset).Distinct())
                    offsets.Enqueue(offset);
                while (offsets.Count > count) offsets.Dequeue();
            }

            if (offsets.Count == count) return offsets.Peek() - 1;
            count -= offsets.Count;
            end = start;
        }

        return pages.Before(0);
    }

    private async IAsyncEnumerable<List<PlacedEvent>> Read(NotePages pages, long after, long end, TagGaps? gaps)
    {
        var filter = tag is null ? 0 : EventNote.FilterOf(tag);
        var noted = new NotedEvents(items, reader);
        var lastMatch = after;
        await foreach (var slice in notes.Read(pages, after, end, gaps).ConfigureAwait(false))
        {
            slice.Notes.RemoveAll(placed => placed.Note.Count == 0 || (placed.Note.Tags & filter) != filter);
            // A cancelled stream stops here even if no note ever matches.
            if (slice.Notes.Count == 0) yield return [];
            await foreach (var events in noted.Read(slice.Notes).ConfigureAwait(false))
            {
                if (tag is not null) events.RemoveAll(placed => !placed.Event.Tags.Contains(tag));
                foreach (var placed in events)
                {
                    gaps?.Add(lastMatch, placed.Offset - 1, MinGapPages);
                    lastMatch = placed.Offset;
                }

                yield return events;
            }

            if (gaps is null) continue;
            gaps.Add(lastMatch, slice.ReadTo, MinGapPages);
            await gaps.Save().ConfigureAwait(false);
        }

        if (gaps is null) yield break;
        gaps.Add(lastMatch, pages.Before(end), MinLastGapPages);
        await gaps.Save().ConfigureAwait(false);
    }
}
