namespace Dynamo.Core;

/// <summary>The rate that a node's replicas share for passes over their rows: tree builds, expiry and drops.</summary>
/// <remarks>Replicas call it from several threads. A lost update only lets one page start early.</remarks>
/// <param name="rate">The source of the node's <see cref="BackgroundPace.TransferRate"/>.</param>
internal sealed class ScanBudget(Func<double> rate)
{
    private long _spentUntil;

    public double BytesPerSecond => rate();

    /// <summary>Accounts for a page, and returns the earliest time for the caller's next one.</summary>
    public Instant Charge(int rows, long bytes, Instant now)
    {
        var cost = TimeSpan.FromSeconds(Math.Max(bytes, (long)rows * TransferThrottle.MinRowBytes) / rate());
        var next = new Instant(Math.Max(Volatile.Read(ref _spentUntil), now.Microseconds)) + cost;
        Volatile.Write(ref _spentUntil, next.Microseconds);
        return next;
    }
}
