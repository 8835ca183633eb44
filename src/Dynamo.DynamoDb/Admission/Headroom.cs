namespace Dynamo.DynamoDb;

/// <summary>The share of its time that background work may use without delaying clients. It is thread-safe.</summary>
/// <remarks>
/// It follows the latency of small requests, by additive increase and multiplicative decrease. The sweep's own requests
/// count too: they pass the same queues as those of other nodes' clients.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="target">The latency above which a request counts as delayed.</param>
internal sealed class Headroom(TimeProvider time, TimeSpan target)
{
    private const double Floor = 0.05, Step = 0.1, MaxDelayed = 0.1;

    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private long _windowStart = time.GetTimestamp();
    private int _requests, _delayed;
    private double _share = 1;

    /// <summary>The share, from 0.05 to 1.</summary>
    public double Share => Volatile.Read(ref _share);

    /// <summary>Returns whether a request that took this long counts as delayed.</summary>
    public bool IsDelay(TimeSpan took) => took > target;

    /// <summary>Records a request's time, without the round trips to distant nodes.</summary>
    public void OnRequest(TimeSpan took)
    {
        lock (_lock)
        {
            _requests++;
            if (IsDelay(took)) _delayed++;
            if (time.GetElapsedTime(_windowStart) < Window) return;
            _share = Math.Clamp(_delayed > _requests * MaxDelayed ? _share / 2 : _share + Step, Floor, 1);
            _windowStart = time.GetTimestamp();
            _requests = _delayed = 0;
        }
    }

    /// <summary>Records a call that admission control has queued or rejected.</summary>
    public void OnOverload() => OnRequest(TimeSpan.MaxValue);
}
