using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>A pass over all entities of a bucket, which adds the events that the log lacks.</summary>
/// <remarks>
/// Queries wait for a log's first pass. Later ones find what a writer has stored but not logged, and are rare while
/// they find nothing. Passes may overlap, because each head records what the log has.
/// </remarks>
internal sealed class Backfill(ActorSystem system, ItemStore items, EventReader reader, JournalLog log)
{
    private const int ParallelEntities = 16, PausePerDuration = 100, IdlePausePerDuration = 1000;
    private static readonly TimeSpan MinPause = TimeSpan.FromMinutes(1), MinIdlePause = TimeSpan.FromHours(1);

    private readonly EventWriter _writer = new(items, reader, log);
    private readonly Lock _gate = new();
    private (ulong Log, Task Task) _first = (0, Task.CompletedTask);
    private Task _repeated = Task.CompletedTask;
    private long _retryAt;

    private long Now => system.Scheduler.Now.UtcTicks;

    /// <summary>Runs a log's first pass unless it has ended, or starts a later one in the background if due.</summary>
    public Task RunIfDue(LogMarker marker)
    {
        lock (_gate)
        {
            if (marker.NextBackfill == 0)
            {
                if (_first.Log != marker.Log || _first.Task.IsCompleted)
                    _first = (marker.Log, Run(marker, CancellationToken.None));
                return _first.Task;
            }

            var dueAt = marker.NextBackfill == LogMarker.Unscheduled ? 0 : marker.NextBackfill;
            if (_repeated.IsCompleted && Now >= Math.Max(dueAt, _retryAt)) _repeated = Repeat(marker);
            return Task.CompletedTask;
        }
    }

    /// <summary>Runs a pass over the current log, whether or not one is due.</summary>
    public async Task RunNow(CancellationToken cancel) =>
        await Run((await log.Open(items.NewDeadline()).ConfigureAwait(false))!, cancel).ConfigureAwait(false);

    private async Task Repeat(LogMarker marker)
    {
        try
        {
            if (await Run(marker, CancellationToken.None).ConfigureAwait(false) is > 0 and var late)
                system.Log.Warning(
                    "Queries of the bucket '{0}' return the events of {1} entities late. If this recurs, upgrade every "
                    + "application that writes to it.", items.Settings.BucketLabel, late);
        }
        catch (Exception fault) when (fault is DynamoPersistenceException or DynamoException or ObjectDisposedException)
        {
            _retryAt = Now + MinPause.Ticks;
            if (!system.WhenTerminated.IsCompleted)
                system.Log.Warning(
                    "A backfill of the bucket '{0}' has failed, and will be repeated. {1}", items.Settings.BucketLabel,
                    fault.Message);
        }
    }

    // Returns the number of entities that had events to add.
    private async Task<int> Run(LogMarker marker, CancellationToken cancel)
    {
        var (id, isFirst, began, added) = (marker.Log, marker.NextBackfill == 0, Stopwatch.GetTimestamp(), 0);
        var pages = new NotePages(items, log, marker);
        var (_, page) = await pages.ReadRange(drains: false).ConfigureAwait(false);
        var keepsOrder = isFirst && await MayReserve().ConfigureAwait(false);
        ConcurrentQueue<string> reserved = [];
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = ParallelEntities, CancellationToken = cancel };
        await Parallel.ForEachAsync(await reader.ListHeads().ConfigureAwait(false), parallel, async (key, _) =>
        {
            var head = await reader.ReadStoredHead(key, items.NewDeadline()).ConfigureAwait(false);
            if (head.IsIn(id) || head.ReservationIn(id) is { IsImport: true }) return;
            var keys = EntityKeys.OfHead(key, head);
            if (keepsOrder) head = await _writer.Reserve(keys, id, page).ConfigureAwait(false);
            if (head.ReservationIn(id) is null) head = await _writer.AddToLog(keys).ConfigureAwait(false);
            if (head.ReservationIn(id) is { IsImport: false }) reserved.Enqueue(key);
            Interlocked.Increment(ref added);
        }).ConfigureAwait(false);
        await new OrderedBackfill(items, reader, _writer, pages).Run(reserved, cancel).ConfigureAwait(false);

        var took = Stopwatch.GetElapsedTime(began).Ticks;
        var pause = isFirst || added > 0
            ? Math.Max(MinPause.Ticks, took * PausePerDuration)
            : Math.Max(MinIdlePause.Ticks, took * IdlePausePerDuration);
        await Schedule(id, Now + pause).ConfigureAwait(false);
        await items.LogFailure(log.Obsolete.Resume(), ObsoleteLogs.Failure).ConfigureAwait(false);
        return added;
    }

    // Version 0.6.0 cannot read an ordered backfill, so it needs a sign that the applications have been upgraded.
    private async Task<bool> MayReserve() => items.Settings.CausalOrder
        || (await items.Read(NoteList.Key, items.NewDeadline()).ConfigureAwait(false)).Bytes is not null;

    private async Task Schedule(ulong id, long next)
    {
        var deadline = items.NewDeadline();
        while (await log.ReadMarker(deadline).ConfigureAwait(false) is { } marker && marker.Log == id)
        {
            var bytes = (marker with { NextBackfill = next }).ToBytes();
            var version = await items.TryReplace(LogMarker.Key, bytes, marker.Version, deadline).ConfigureAwait(false);
            if (version is not null) break;
        }
    }
}
