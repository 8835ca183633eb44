using System.Diagnostics;
using Dynamo.Core;

namespace Dynamo.Persistence;

/// <summary>The change log that orders a bucket's events, and the marker that names it.</summary>
/// <remarks>See docs/design/persistence-journal.md. The ID 0 stands for no log.</remarks>
internal sealed class JournalLog(ItemStore items)
{
    private const int CheckPauseMilliseconds = 10_000;

    private readonly string _bucket = Key.Of(items.Settings.Bucket, LogMarker.Key).Bucket;
    private readonly EntityQueue _queue = new();
    private volatile LogMarker? _current;
    private ulong _assumed;
    private long _openedAt, _checksResumeAt;
    private (ulong Log, long BeganAt) _drained;
    private ObsoleteLogs? _obsolete;

    public ObsoleteLogs Obsolete => LazyInitializer.EnsureInitialized(ref _obsolete, () => new(items, this));

    /// <summary>Returns the instruction to record a write of the bucket in a log.</summary>
    public static Capture CaptureOf(ulong log, ReadOnlyMemory<byte> note) =>
        new(IdOf(log)) { Note = new Value { Body = note } };

    /// <summary>Returns the current marker. Starts a log if the last one is lost or the settings need one.</summary>
    public Task<LogMarker?> Open(Deadline deadline)
    {
        var requested = Stopwatch.GetTimestamp();
        return _queue.Run<LogMarker?>(LogMarker.Key, async () =>
        {
            // Only a read that began after this call is recent enough to share.
            if (_openedAt > requested) return _current;
            var began = Stopwatch.GetTimestamp();
            _current = await ReadOrStart(deadline).ConfigureAwait(false);
            _openedAt = began;
            return _current;
        });
    }

    /// <summary>Returns the log in which to record the next write of a head.</summary>
    /// <remarks>
    /// An outdated result is corrected by the backfill. A head leaves a log only if the marker, read after that head,
    /// names another one, so it never returns to a log that has some of its events.
    /// </remarks>
    public async ValueTask<ulong> LogFor(Head head, Deadline deadline)
    {
        var known = _current?.Log ?? Volatile.Read(ref _assumed);
        var isSettled = head.Log == 0 ? known != 0 || !items.Settings.GlobalQueries : head.Log == known;
        if (isSettled) return known;
        try
        {
            var current = (await Open(deadline).ConfigureAwait(false))?.Log ?? 0;
            // Once the marker has been deleted, only the heads name its log.
            if (head.Log != current) Obsolete.Add(head.Log);
            return current;
        }
        catch (DynamoPersistenceException fault) when (
            fault.Fault == PersistenceFault.Unavailable && _current is null && !items.Settings.CausalOrder)
        {
            // A process that starts while the log is unavailable acts like one that has cached the marker earlier.
            var assumed = head.Log != 0 ? head.Log : (await ReadMarker(deadline).ConfigureAwait(false))?.Log ?? 0;
            Volatile.Write(ref _assumed, assumed);
            return assumed;
        }
    }

    /// <summary>Returns whether the marker names another log than the one in which a head was just created.</summary>
    /// <remarks>
    /// A backfill may have listed the keys before that head existed. The check is skipped while the marker is
    /// unavailable, so that one partition cannot stop all new entities; the result is then null.
    /// </remarks>
    public async Task<bool?> HasReplaced(ulong log, Deadline deadline)
    {
        if (Environment.TickCount64 < Volatile.Read(ref _checksResumeAt)) return null;
        try
        {
            var marker = await ReadMarker(items.NewFailFastDeadline(items.Settings.Timeout / 10)).ConfigureAwait(false);
            if ((marker?.Log ?? 0) == log) return false;
        }
        catch (DynamoPersistenceException fault) when (fault.Fault == PersistenceFault.Unavailable)
        {
            Volatile.Write(ref _checksResumeAt, Environment.TickCount64 + CheckPauseMilliseconds);
            return null;
        }

        await Open(deadline).ConfigureAwait(false);
        return true;
    }

    /// <summary>Returns the marker as it is stored, or null if there is none.</summary>
    public async Task<LogMarker?> ReadMarker(Deadline deadline) =>
        LogMarker.Of(await items.Read(LogMarker.Key, deadline).ConfigureAwait(false));

    /// <summary>Returns a log's retained pages, optionally once they have all acknowledged writes.</summary>
    public Task<LogExtent> ReadExtent(ulong log, bool drains, Deadline deadline) =>
        items.ReadLog<LogExtent>(new LogExtentRequest(_bucket, IdOf(log), drains), deadline);

    /// <summary>Waits until a log has all committed writes. Concurrent callers share a request.</summary>
    public Task Drain(ulong log, Deadline deadline)
    {
        var requested = Stopwatch.GetTimestamp();
        return _queue.Run(nameof(Drain), async () =>
        {
            if (_drained.Log == log && _drained.BeganAt > requested) return;
            var began = Stopwatch.GetTimestamp();
            await ReadExtent(log, drains: true, deadline).ConfigureAwait(false);
            _drained = (log, began);
        });
    }

    /// <summary>Raises a log's start, and deletes some of the pages before it.</summary>
    public Task<LogExtent> Trim(ulong log, LogOffset start) =>
        items.ReadLog<LogExtent>(new TrimLogRequest(_bucket, IdOf(log), [start]), items.NewDeadline());

    /// <summary>Ends a log for good, and deletes some of its pages.</summary>
    public Task<LogExtent> Delete(ulong log) =>
        items.ReadLog<LogExtent>(new TrimLogRequest(_bucket, IdOf(log), []), items.NewDeadline());

    /// <summary>Returns some consecutive pages.</summary>
    public Task<LogSlice> ReadPages(ulong log, long first, int maxPages) => items.ReadLog<LogSlice>(
        new ReadLogRequest(_bucket, IdOf(log), Shard: 0, first, maxPages), items.NewDeadline());

    /// <summary>Returns the key whose write an entry records.</summary>
    public string KeyOf(LogEntry entry) => entry.KeyIn(_bucket).NameText;

    private static LogId IdOf(ulong log) => new(log, Shards: 1);

    private async Task<LogMarker?> ReadOrStart(Deadline deadline)
    {
        while (true)
        {
            var marker = await ReadMarker(deadline).ConfigureAwait(false);
            if (marker is null ? !items.Settings.GlobalQueries : await IsIntact(marker, deadline).ConfigureAwait(false))
                return marker;
            var log = LogMarker.NewLog(marker?.Log ?? 0);
            var generation = (await ReadExtent(log, drains: false, deadline).ConfigureAwait(false)).Generation;
            var bytes = new LogMarker(log, generation, NextBackfill: 0).ToBytes();
            var capture = CaptureOf(log, default(EventNote).ToBytes());
            await items.TryReplace(LogMarker.Key, bytes, marker?.Version ?? "", deadline, capture)
                .ConfigureAwait(false);
            if (marker is not null && (await ReadMarker(deadline).ConfigureAwait(false))?.Log != marker.Log)
                Obsolete.Add(marker.Log);
        }
    }

    // The marker's own creation is a log's first entry, and trimming keeps a page. A copy of the bucket has the marker,
    // but a log that is empty or deleted.
    private async Task<bool> IsIntact(LogMarker marker, Deadline deadline)
    {
        var extent = await ReadExtent(marker.Log, drains: false, deadline).ConfigureAwait(false);
        if (extent.Ends[0].Page == 0 && extent.Generation == marker.Generation)
            extent = await ReadExtent(marker.Log, drains: true, deadline).ConfigureAwait(false);
        return extent.Ends[0].Page > extent.Starts[0].Page && extent.Generation == marker.Generation;
    }
}
