using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>A pass over all entities of a bucket, which adds the events that the log lacks.</summary>
/// <remarks>
/// Queries wait for a log's first pass. Later ones find what a writer has stored without noticing the marker, such as
/// the new entities of version 0.5.0. Passes may overlap, because each head records what the log has.
/// </remarks>
internal sealed class Backfill(ActorSystem system, ItemStore items, EventReader reader, JournalLog log)
{
    private const int ParallelEntities = 16, PausePerDuration = 100;
    private static readonly TimeSpan MinPause = TimeSpan.FromMinutes(1);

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
                if (_first.Log != marker.Log || _first.Task.IsCompleted) _first = (marker.Log, Run(marker.Log));
                return _first.Task;
            }

            if (_repeated.IsCompleted && Now >= Math.Max(marker.NextBackfill, _retryAt)) _repeated = Repeat(marker.Log);
            return Task.CompletedTask;
        }
    }

    private async Task Repeat(ulong id)
    {
        try
        {
            if (await Run(id).ConfigureAwait(false) is > 0 and var late)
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
    private async Task<int> Run(ulong id)
    {
        var (began, added) = (Stopwatch.GetTimestamp(), 0);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = ParallelEntities };
        await Parallel.ForEachAsync(await reader.ListHeads().ConfigureAwait(false), parallel, async (key, _) =>
        {
            var head = await reader.ReadStoredHead(key, items.NewDeadline()).ConfigureAwait(false);
            if (head.IsIn(id)) return;
            await _writer.AddToLog(EntityKeys.OfHead(key, head)).ConfigureAwait(false);
            Interlocked.Increment(ref added);
        }).ConfigureAwait(false);

        var next = Now + Math.Max(MinPause.Ticks, Stopwatch.GetElapsedTime(began).Ticks * PausePerDuration);
        var deadline = items.NewDeadline();
        while (await log.ReadMarker(deadline).ConfigureAwait(false) is { } marker && marker.Log == id)
        {
            var bytes = (marker with { NextBackfill = next }).ToBytes();
            var version = await items.TryReplace(LogMarker.Key, bytes, marker.Version, deadline).ConfigureAwait(false);
            if (version is not null) break;
        }

        return added;
    }
}
