namespace Dynamo.DynamoDb;

/// <summary>A limit on the bytes that calls hold at once, with a FIFO queue. It is thread-safe.</summary>
/// <remarks>A call that is larger than the limit runs alone.</remarks>
internal sealed class ByteBudget(long limit, TimeProvider time)
{
    /// <summary>The size up to which a call is not counted. The limit on the number of calls bounds those.</summary>
    public const int Negligible = 64 << 10;

    private readonly Lock _lock = new();
    private readonly LinkedList<(long Bytes, TaskCompletionSource<bool> Decided)> _waiting = [];
    private long _used;

    /// <summary>The error for a call that does not fit.</summary>
    public static ApiException Rejection() => ApiException.Throttling(
        "The node has no memory left for large requests. The request had no effect. Retry with backoff, "
        + "use smaller batches, or give the nodes more memory.");

    /// <summary>Waits until the bytes fit, and counts them. Returns false if the time is up first.</summary>
    public async ValueTask<bool> Reserve(long bytes, TimeSpan timeout)
    {
        LinkedListNode<(long Bytes, TaskCompletionSource<bool> Decided)> place;
        lock (_lock)
        {
            if (_waiting.Count == 0 && TryGrow(0, bytes)) return true;
            place = _waiting.AddLast((bytes, new TaskCompletionSource<bool>()));
        }

        using var timer = time.CreateTimer(_ => Expire(place), null, timeout, Timeout.InfiniteTimeSpan);
        return await place.Value.Decided.Task.ConfigureAwait(false);
    }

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

    /// <summary>Counts bytes that are already allocated, even beyond the limit.</summary>
    public void Charge(long bytes)
    {
        lock (_lock) _used += bytes;
    }

    public void Release(long bytes)
    {
        if (bytes == 0) return;
        lock (_lock)
        {
            _used -= bytes;
            AdmitWaiting();
        }
    }

    private void Expire(LinkedListNode<(long Bytes, TaskCompletionSource<bool> Decided)> place)
    {
        lock (_lock)
        {
            if (place.List is null) return;
            Decide(place, isAdmitted: false);
            AdmitWaiting();
        }
    }

    private void AdmitWaiting()
    {
        while (_waiting.First is { } first && TryGrow(0, first.Value.Bytes)) Decide(first, isAdmitted: true);
    }

    private void Decide(LinkedListNode<(long Bytes, TaskCompletionSource<bool> Decided)> place, bool isAdmitted)
    {
        _waiting.Remove(place);
        TableRuntime.Current.Post(() => place.Value.Decided.SetResult(isAdmitted));
    }
}
