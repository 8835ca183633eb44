namespace Dynamo.Storage;

/// <summary>Decides when the writer merges <see cref="StagedTerms"/>, in milliseconds on a monotonic clock.</summary>
internal sealed class MergeSchedule(StagedTerms staged, SqliteOptions options, long openedAt)
{
    public const int RowsPerStep = 2048;

    /// <summary>The time limit of a step. Commits wait for it, and each row can cost a disk read.</summary>
    public static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(5);

    private const int BusyPauseFactor = 9, BusyMilliseconds = 1000;

    private long _knownBytes = staged.Bytes, _grownAt = openedAt, _pausedUntil, _busyUntil;

    /// <summary>Returns the time of the next step, or null if nothing is staged.</summary>
    public long? NextStep(long now)
    {
        if (staged.Bytes > _knownBytes) _grownAt = now;
        _knownBytes = staged.Bytes;
        return _knownBytes == 0 ? null
            : staged.Merge is not null || _knownBytes >= options.MaxStagedBytes ? _pausedUntil
            : Math.Max(_pausedUntil, _grownAt + (long)options.FlushAfterIdle.TotalMilliseconds);
    }

    public void OnWrite(long now) => _busyUntil = now + BusyMilliseconds;

    /// <summary>Pauses for at least as long as a step has taken, and longer while others write.</summary>
    /// <remarks>The pause shrinks as the log grows by another half, so that a merge keeps up with a backfill.</remarks>
    public void OnStep(long began, long now, bool succeeded)
    {
        var room = now < _busyUntil ? 3 - (2.0 * staged.Bytes / options.MaxStagedBytes) : 0;
        var pause = (now - began) * Math.Clamp(room * BusyPauseFactor, 1, BusyPauseFactor);
        _pausedUntil = now + (long)(succeeded ? pause : options.RetryInterval.TotalMilliseconds);
    }
}
