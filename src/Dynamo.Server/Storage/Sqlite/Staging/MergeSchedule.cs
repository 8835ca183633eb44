namespace Dynamo.Storage;

/// <summary>Decides when the writer merges <see cref="StagedTerms"/>, in milliseconds on a monotonic clock.</summary>
internal sealed class MergeSchedule(StagedTerms staged, SqliteOptions options, long openedAt)
{
    public const int RowsPerStep = 2048;

    /// <summary>The time limit of a step. Commits wait for it, and each row can cost a disk read.</summary>
    public static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(5);

    private long _knownBytes = staged.Bytes, _grownAt = openedAt, _pausedUntil;

    /// <summary>Returns the time of the next step, or null if nothing is staged.</summary>
    public long? NextStep(long now)
    {
        if (staged.Bytes > _knownBytes) _grownAt = now;
        _knownBytes = staged.Bytes;
        return _knownBytes == 0 ? null
            : staged.IsMerging || _knownBytes >= options.MaxStagedBytes ? _pausedUntil
            : _grownAt + (long)options.FlushAfterIdle.TotalMilliseconds;
    }

    /// <summary>Leaves the disk to others for as long as a step has taken.</summary>
    public void OnStep(long began, long now, bool succeeded) =>
        _pausedUntil = now + (succeeded ? now - began : (long)options.RetryInterval.TotalMilliseconds);
}
