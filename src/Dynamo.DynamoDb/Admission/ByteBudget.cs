namespace Dynamo.DynamoDb;

/// <summary>A limit on the bytes that calls hold at once. It is thread-safe.</summary>
/// <remarks>A call that is larger than the limit runs alone.</remarks>
internal sealed class ByteBudget(long limit)
{
    /// <summary>The size up to which a call is not counted. The limit on the number of calls bounds those.</summary>
    public const int Negligible = 64 << 10;

    private readonly Lock _lock = new();
    private long _used;

    /// <summary>The error for a call that does not fit.</summary>
    public static ApiException Rejection() => ApiException.Throttling(
        "The node has no memory left for large requests. The request had no effect. Retry with backoff, "
        + "use smaller batches, or give the nodes more memory.");

    /// <summary>Raises the bytes that a call holds, unless they do not fit.</summary>
    public bool TryGrow(long held, long wanted)
    {
        lock (_lock)
        {
            if (_used > held && _used - held + wanted > limit) return false;
            _used += wanted - held;
            return true;
        }
    }

    public void Release(long bytes)
    {
        if (bytes == 0) return;
        lock (_lock) _used -= bytes;
    }
}
