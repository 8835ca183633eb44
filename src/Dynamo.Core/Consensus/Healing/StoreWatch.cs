namespace Dynamo.Core;

/// <summary>Decides from the results of a node's writes whether its store can keep a vote.</summary>
/// <remarks>It only compares counters, because any access to a stalled disk could block the caller too.</remarks>
internal sealed class StoreWatch(NodeSettings settings)
{
    private readonly TimeSpan _stallLimit = HealingTimes.StallLimit(settings);
    private readonly TimeSpan _failureHold = HealingTimes.FailureHold(settings);

    // The counts when the current wait for writes began.
    private WriteCounts _awaited;
    private TimeSpan _waited, _holdLeft;
    private long _failed;

    /// <summary>Whether a write has been pending for longer than the limit.</summary>
    public bool IsStalled => _waited > _stallLimit;

    /// <summary>Whether a write has failed recently. The node must then keep writing, to notice a recovery.</summary>
    public bool IsFailing => _holdLeft > TimeSpan.Zero;

    public bool IsFit => !IsStalled && !IsFailing && settings.UnsyncedSetting is null;

    /// <summary>The time for which the store has been fit in this process.</summary>
    public TimeSpan FitFor { get; private set; }

    public void OnTime(TimeSpan step, WriteCounts counts)
    {
        // A pending write may be the one that tests the store, so the hold runs only once it has ended.
        if (counts.Ended >= _awaited.Started)
        {
            _awaited = counts;
            _waited = TimeSpan.Zero;
            if (IsFailing) _holdLeft -= step;
        }
        else
        {
            _waited += step;
        }

        if (counts.Failed != _failed) _holdLeft = _failureHold;
        _failed = counts.Failed;
        FitFor = IsFit ? FitFor + step : TimeSpan.Zero;
    }
}
