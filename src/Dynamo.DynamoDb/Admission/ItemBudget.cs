namespace Dynamo.DynamoDb;

/// <summary>Limits the bytes of the items of running calls, and of unsent responses. It is thread-safe.</summary>
/// <remarks>docs/design/overload.md gives the reasons for its rules.</remarks>
internal sealed class ItemBudget(long limit, TimeProvider time)
{
    // The multiple of the limit at which unsent responses hold back even the calls on small items.
    private const int MaxUnsentFactor = 4;

    private readonly Lock _lock = new();
    private readonly LinkedList<(Reservation Call, TaskCompletionSource<bool> Decided)> _waiting = [];
    private readonly Dictionary<string, long> _usedByTable = new(StringComparer.Ordinal);
    private long _used, _unsent;
    private bool _hasQueue;

    /// <summary>Whether unsent responses hold back calls.</summary>
    public bool IsCongested => Volatile.Read(ref _unsent) >= limit;

    /// <summary>Waits until a call fits, and counts it. Returns false if the time is up first.</summary>
    public async ValueTask<bool> Reserve(Reservation call, TimeSpan timeout)
    {
        LinkedListNode<(Reservation Call, TaskCompletionSource<bool> Decided)> place;
        lock (_lock)
        {
            if (TryAdmit(call)) return true;
            place = _waiting.AddLast((call, new TaskCompletionSource<bool>()));
        }

        using var timer = time.CreateTimer(_ => Expire(place), null, timeout, Timeout.InfiniteTimeSpan);
        return await place.Value.Decided.Task.ConfigureAwait(false);
    }

    public void Release(Reservation call)
    {
        lock (_lock)
        {
            _used -= BytesOf(call);
            if ((_usedByTable[call.Table] -= BytesOf(call)) == 0) _usedByTable.Remove(call.Table);
            AdmitWaiting();
        }
    }

    /// <summary>Counts a response, even beyond the limit, because it is already allocated.</summary>
    public void OnSending(int bytes)
    {
        lock (_lock) _unsent += bytes;
    }

    public void OnSent(int bytes)
    {
        lock (_lock)
        {
            _unsent -= bytes;
            AdmitWaiting();
        }
    }

    private long BytesOf(Reservation call) => Math.Min(call.Bytes, limit);

    private bool TryAdmit(Reservation call)
    {
        if (_unsent >= (call.IsBulky ? limit : MaxUnsentFactor * limit)) return false;
        var (bytes, held) = (BytesOf(call), _usedByTable.GetValueOrDefault(call.Table));

        // A table's only call passes the queue and may exceed the limit, so that a stalled table blocks no other.
        var fits = held == 0 ? _used + bytes <= limit + (limit / 2) : !_hasQueue && _used + bytes <= limit;
        _hasQueue |= !fits;
        if (!fits) return false;
        _used += bytes;
        _usedByTable[call.Table] = held + bytes;
        return true;
    }

    private void Expire(LinkedListNode<(Reservation Call, TaskCompletionSource<bool> Decided)> place)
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
        _hasQueue = false;
        for (var next = _waiting.First; next is { } place;)
        {
            next = place.Next;
            if (TryAdmit(place.Value.Call)) Decide(place, isAdmitted: true);
        }
    }

    private void Decide(LinkedListNode<(Reservation Call, TaskCompletionSource<bool> Decided)> place, bool isAdmitted)
    {
        _waiting.Remove(place);
        TableRuntime.Current.Post(() => place.Value.Decided.SetResult(isAdmitted));
    }

    /// <summary>The memory that one call is expected to need.</summary>
    /// <param name="Table">The name of the call's first table.</param>
    /// <param name="Bytes">The expected size of its items.</param>
    /// <param name="IsBulky">Whether it has several items, and a table that is known to have large ones.</param>
    public readonly record struct Reservation(string Table, int Bytes, bool IsBulky);
}
