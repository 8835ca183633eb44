using System.Collections.Concurrent;
using System.Globalization;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>Deletes the logs that the marker no longer names, in the background.</summary>
/// <remarks>An item marks each unfinished deletion, because soon no head names that log either.</remarks>
internal sealed class ObsoleteLogs(ItemStore items, JournalLog log)
{
    public const string Failure = "An old log may still occupy space, which a later backfill frees.";

    private const string Prefix = "obsolete-";

    private readonly ConcurrentDictionary<ulong, bool> _started = [];

    /// <summary>Starts to delete a log, unless this process already has.</summary>
    public void Add(ulong id)
    {
        if (id != 0 && _started.TryAdd(id, true)) _ = TryDelete(id);
    }

    /// <summary>Continues the deletions that any process has left unfinished.</summary>
    public async Task Resume()
    {
        var marks = new RangeQuery(LogMarker.Partition) { From = Prefix, To = Prefix + 'g' };
        await foreach (var mark in items.ReadRange(marks).ConfigureAwait(false))
        {
            var id = SortedKey.Split(mark.Key).SortKey[Prefix.Length..];
            Add(ulong.Parse(id, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
        }
    }

    private async Task TryDelete(ulong id)
    {
        if (!await items.LogFailure(Delete(id), Failure).ConfigureAwait(false)) _started.TryRemove(id, out _);
    }

    private async Task Delete(ulong id)
    {
        var key = SortedKey.Of(LogMarker.Partition, $"{Prefix}{id:x16}");
        await items.Create(key, NoteList.Placeholder(), items.NewDeadline()).ConfigureAwait(false);

        // A copy of the bucket names logs that have no pages here, and a later copy can bring back any marker.
        var extent = await log.ReadExtent(id, drains: false, items.NewDeadline()).ConfigureAwait(false);
        var isDone = extent.Ends[0].Page == 0
            || (await log.ReadMarker(items.NewDeadline()).ConfigureAwait(false))?.Log == id;
        while (!isDone) isDone = (await log.Delete(id).ConfigureAwait(false)).IsPurged;

        if (await items.Read(key, items.NewDeadline()).ConfigureAwait(false) is { Bytes: not null } mark)
            await items.Delete(mark, items.NewDeadline()).ConfigureAwait(false);
    }
}
