using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>Checks in the background that the log has the events of the entities that this process uses.</summary>
/// <remarks>Backfills are rare, so this finds sooner what a crash or an unavailable marker has left out.</remarks>
internal sealed class LogRepair(ItemStore items, JournalLog log, Func<EntityKeys, Task> addToLog)
{
    // All heads that arrive within this time share one read of the marker.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Dictionary<string, Head> _queued = [];
    private bool _isRunning;

    /// <summary>Queues a head for comparison with the marker.</summary>
    public void Check(string id, Head head)
    {
        lock (_gate)
        {
            _queued[id] = head with { Tail = default };
            if (_isRunning) return;
            _isRunning = true;
        }

        _ = Task.Run(Run);
    }

    private async Task Run()
    {
        while (!items.IsStopped && Take() is { Count: > 0 } heads)
        {
            LogMarker? marker = null;
            var isRead = await Try(async () => marker = await ReadMarker(heads).ConfigureAwait(false))
                .ConfigureAwait(false);
            foreach (var (id, head) in heads)
            {
                if (isRead && !Lacks(marker, head)) continue;
                if (isRead && await Try(() => addToLog(new EntityKeys(id))).ConfigureAwait(false)) continue;
                lock (_gate) _queued.TryAdd(id, head);
            }

            await Task.Delay(Pause).ConfigureAwait(false);
        }
    }

    // Until the first backfill has ended, a second one is still to come.
    private static bool Lacks(LogMarker? marker, Head head) =>
        marker is { NextBackfill: not 0 } && !head.IsIn(marker.Log);

    // The entity's own operations report any lasting fault, so a failure here only leads to another attempt.
    private static async Task<bool> Try(Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
            return true;
        }
        catch (Exception fault) when (fault is DynamoPersistenceException or DynamoException or ObjectDisposedException)
        {
            return false;
        }
    }

    // Opening the log tells the writer which log to use, but writes can wait for it, so it is done only when needed.
    private async Task<LogMarker?> ReadMarker(Dictionary<string, Head> heads)
    {
        var marker = await log.ReadMarker(items.NewFailFastDeadline()).ConfigureAwait(false);
        return heads.Values.Any(head => Lacks(marker, head))
            ? await log.Open(items.NewFailFastDeadline()).ConfigureAwait(false)
            : marker;
    }

    private Dictionary<string, Head> Take()
    {
        lock (_gate)
        {
            var heads = _queued;
            _queued = [];
            _isRunning = heads.Count > 0;
            return heads;
        }
    }
}
