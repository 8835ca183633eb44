namespace Dynamo.DynamoDb;

/// <summary>The observations of a handler that a trigger's shards on one node share. It is thread-safe.</summary>
internal sealed class HandlerState(TimeProvider time)
{
    private readonly Lock _lock = new();
    private long _resumeAt = long.MinValue, _succeededAt = long.MinValue;

    /// <summary>Whether a <c>Retry-After</c> still forbids calls.</summary>
    public bool IsThrottled => time.GetTimestamp() < Volatile.Read(ref _resumeAt);

    /// <summary>Returns whether a call that started after a timestamp has succeeded.</summary>
    public bool HasSucceededSince(long timestamp) => Volatile.Read(ref _succeededAt) > timestamp;

    /// <summary>Records the result of a call that started at a timestamp.</summary>
    public void OnResult(long startedAt, BatchResult result)
    {
        var resumeAt = time.GetTimestamp() + (long)(result.RetryAfter.TotalSeconds * time.TimestampFrequency);
        lock (_lock)
        {
            if (result.Fault == BatchFault.None) _succeededAt = Math.Max(_succeededAt, startedAt);
            else if (result.RetryAfter > TimeSpan.Zero) _resumeAt = Math.Max(_resumeAt, resumeAt);
        }
    }
}
