namespace Dynamo.Node;

/// <summary>The period in which a stopping node fails its health checks, but still serves. It is thread-safe.</summary>
/// <remarks>A load balancer needs a few checks to notice, and keeps sending requests until then.</remarks>
internal sealed class ShutdownDelay(TimeSpan delay, TimeProvider time)
{
    private const long Never = long.MinValue;

    // Without a check for this long beyond the delay, no load balancer is assumed to use the node.
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private long _healthyAt = Never;
    private volatile Task? _wait;

    /// <summary>Whether the node is stopping.</summary>
    public bool HasBegun => _wait is not null;

    /// <summary>Notes that a health check has found the node ready.</summary>
    public void OnReportedReady() => Volatile.Write(ref _healthyAt, time.GetTimestamp());

    /// <summary>Begins the period, and returns its end. It is empty unless a load balancer uses the node.</summary>
    public Task Begin()
    {
        var healthyAt = Volatile.Read(ref _healthyAt);
        var isPolled = healthyAt != Never && time.GetElapsedTime(healthyAt) < MaxPollInterval + delay;
        lock (_lock) return _wait ??= isPolled ? Task.Delay(delay, time) : Task.CompletedTask;
    }
}
