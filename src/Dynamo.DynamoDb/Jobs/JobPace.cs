using Dynamo.Http;

namespace Dynamo.DynamoDb;

/// <summary>Throttles a step while clients are active, and times its checkpoints.</summary>
/// <remarks>
/// A pause is proportional to the time that the page took, so a job slows down under load. All jobs but the periodic
/// passes share the node's <see cref="Headroom"/>.
/// </remarks>
/// <param name="store">The store, which reports whether clients are active.</param>
/// <param name="pauseRatio">The longest pause of a job that runs alone, as a multiple of the page's time.</param>
/// <param name="workers">The number of pages that the job works on at once, each with its own pace.</param>
/// <param name="isBackfill">Whether the job is a pass that an index waits for, beside which jobs yield later.</param>
internal sealed class JobPace(TableStore store, int pauseRatio, int workers = 1, bool isBackfill = false)
{
    /// <summary>The ratio for work on one node that a user is waiting for: at least 25% of its time.</summary>
    public const int Prompt = 3;

    /// <summary>The ratio for such work that all nodes share.</summary>
    public const int Shared = 15;

    /// <summary>The ratio for periodic passes, which work for 5% of their time even if more is free.</summary>
    public const int Routine = 19;

    // It is well below the lifetime of a claim.
    private static readonly TimeSpan CheckpointEvery = TimeSpan.FromSeconds(2);

    private readonly PacedWorker _worker = new(1.0 / (pauseRatio + 1), workers, isBackfill);
    private long _pageStartedAt = store.Time.GetTimestamp(), _checkpointAt = store.Time.GetTimestamp();

    /// <summary>The total time of the pages, without the pauses.</summary>
    /// <remarks>Each counts for at most one timeout, so that a suspended process does not pass for work.</remarks>
    public TimeSpan Worked { get; private set; }

    /// <summary>Pauses after a page. Returns whether it is time to store the progress.</summary>
    public async Task<bool> EndPage(CancellationToken cancel)
    {
        await Pause(pauseRatio, cancel);
        if (store.Time.GetElapsedTime(_checkpointAt) < CheckpointEvery) return false;
        _checkpointAt = _pageStartedAt;
        return true;
    }

    /// <summary>Pauses after the last page, at the ratio <see cref="Routine"/>.</summary>
    public Task EndTask(CancellationToken cancel) => Pause(Routine, cancel);

    private async Task Pause(int ratio, CancellationToken cancel)
    {
        var page = store.Time.GetElapsedTime(_pageStartedAt);
        Worked += page < TableStore.Timeout ? page : TableStore.Timeout;
        var pause = !store.AreClientsActive ? TimeSpan.Zero
            : ratio == Routine || store.Headroom is not { } headroom ? page * ratio
            : headroom.PauseAfter(_worker, page, store.Node is IBackupPort { IsBackingUp: true });
        await RetryLoop.Pause(store.Time, pause < Headroom.MaxPause ? pause : Headroom.MaxPause, cancel);
        _pageStartedAt = store.Time.GetTimestamp();
    }
}
