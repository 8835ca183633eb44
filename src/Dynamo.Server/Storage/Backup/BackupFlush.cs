using System.Diagnostics;
using Dynamo.Core.Admission;

namespace Dynamo.Storage;

/// <summary>Flushes most of a store's redo log before a backup, in steps that yield to clients.</summary>
/// <remarks>
/// The backup itself must flush the rest at full speed, because commits bypass the log until it is empty. A full log
/// would then put a flush step before every commit for many seconds.
/// </remarks>
internal static class BackupFlush
{
    /// <summary>The number of rows that a backup can flush without delaying clients noticeably.</summary>
    public const int FewRows = 512;

    private const int RowsPerIdleStep = 512, RowsPerBusyStep = 64;

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(2), CheckpointPoll = TimeSpan.FromMilliseconds(5);

    /// <summary>Flushes for about two seconds, and returns the number of rows that are still in the redo log.</summary>
    /// <exception cref="StoreFailedException">The store cannot be flushed.</exception>
    public static async Task<int> Run(Writer writer, Func<double> backgroundShare)
    {
        var (began, store) = (Stopwatch.GetTimestamp(), writer.Transactions);
        while (true)
        {
            // At a lower share, the flush would not gain on the writes that lower it.
            var share = Math.Max(backgroundShare(), BackgroundPace.WhileAsked);
            var (rows, pause) = (0, TimeSpan.Zero);
            if (await writer.RunOnThreadAsync(Step).ConfigureAwait(false) is { } error)
                throw new StoreFailedException(error);
            if (rows <= FewRows) return rows;
            await Task.Delay(pause < Duration ? pause : Duration).ConfigureAwait(false);
            if (Stopwatch.GetElapsedTime(began) >= Duration) return rows;

            string? Step()
            {
                // A checkpoint that cannot catch up leaves its sync to the writer.
                (rows, pause) = (store.LoggedRows, CheckpointPoll);
                if (rows <= FewRows || (share < 1 && store.Checkpointer.IsRunning)) return null;
                var started = Stopwatch.GetTimestamp();
                var failure = store.FlushStep(share < 1 ? RowsPerBusyStep : RowsPerIdleStep, out _);
                (rows, pause) = (store.LoggedRows, Stopwatch.GetElapsedTime(started) * ((1 / share) - 1));
                return failure;
            }
        }
    }
}
