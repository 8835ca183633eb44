namespace Dynamo.DynamoDb;

/// <summary>Lets one of a node's requests at a time change an item, in the order of their arrival.</summary>
/// <remarks>
/// It only saves failed attempts: every change is still a compare-and-set, because other nodes have their own queues.
/// It is thread-safe.
/// </remarks>
internal sealed class ItemQueue(TimeProvider time)
{
    // The node nearest to an item's proposer wins every race for as long as it has requests. It therefore pauses for
    // the length of one turn after this many, so that the other nodes are not starved.
    private const int TurnsBetweenPauses = 16;
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();

    // A key is present while a request has its turn. Its value is null until a second request arrives.
    private readonly Dictionary<Key, Waiters?> _busy = [];

    /// <summary>Waits for an item's turn. Returns false on timeout; else call <see cref="Leave(Key)"/>.</summary>
    public async ValueTask<bool> Enter(Key key, TimeSpan timeout) =>
        await Enter(key, timeout, write: null).ConfigureAwait(false) == Turn.Granted;

    /// <summary>Waits for an item's turn, or until the request that has it takes the given write.</summary>
    public ValueTask<Turn> Enter(Key key, TimeSpan timeout, PendingWrite? write)
    {
        TaskCompletionSource<TimeSpan?> turn;
        lock (_lock)
        {
            if (_busy.TryAdd(key, null)) return new ValueTask<Turn>(Turn.Granted);
            turn = new TaskCompletionSource<TimeSpan?>();
            var waiters = _busy[key] ??= new Waiters { TurnBeganAt = time.GetTimestamp() };
            waiters.Queue.Enqueue((turn, write));
        }

        return new ValueTask<Turn>(Wait(turn, timeout));
    }

    /// <summary>Fills a list with waiting writes, stopping at a transaction. The caller must have the turn.</summary>
    public void TakeWrites(Key key, List<PendingWrite> writes, int maxWrites)
    {
        lock (_lock)
        {
            if (_busy[key]?.Queue is not { } queue) return;
            while (writes.Count < maxWrites && queue.TryPeek(out var next) && next.Write is { } write)
                if (queue.Dequeue().Turn.TrySetResult(null)) writes.Add(write);
        }
    }

    /// <summary>Returns the item that the previous turn has stored, or null. The caller must have the turn.</summary>
    public ItemRow? LastStored(Key key)
    {
        lock (_lock) return _busy[key]?.LastStored;
    }

    /// <summary>Passes an item's turn to the request that has waited longest.</summary>
    public void Leave(Key key) => Leave(key, value: null, stored: null);

    /// <summary>Passes an item's turn on, together with the value that it has stored, or null.</summary>
    public void Leave(Key key, Value? value, Stored? stored)
    {
        lock (_lock)
        {
            if (_busy[key] is { } waiters)
            {
                var pause = ++waiters.Turns % TurnsBetweenPauses == 0 ? PauseAfter(waiters.TurnBeganAt) : TimeSpan.Zero;
                waiters.LastStored = pause != TimeSpan.Zero || value is null ? null
                    : new ItemRow(value, stored!.Context) { Version = stored.Version };
                waiters.TurnBeganAt = time.GetTimestamp();
                while (waiters.Queue.TryDequeue(out var next))
                    if (next.Turn.TrySetResult(pause)) return;
            }

            _busy.Remove(key);
        }
    }

    private TimeSpan PauseAfter(long turnBeganAt) =>
        TimeSpan.FromTicks(Math.Clamp(time.GetElapsedTime(turnBeganAt).Ticks, MinPause.Ticks, MaxPause.Ticks));

    private async Task<Turn> Wait(TaskCompletionSource<TimeSpan?> turn, TimeSpan timeout)
    {
        await ((Task)turn.Task).WaitAsync(timeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Turns are passed on under the lock.
        await TableRuntime.Yield();

        // A turn that arrives together with the timeout is taken, because nothing else would pass it on.
        if (turn.TrySetCanceled()) return Turn.TimedOut;
        if (await turn.Task.ConfigureAwait(false) is not { } pause) return Turn.Combined;
        await Task.Delay(pause, time).ConfigureAwait(false);
        return Turn.Granted;
    }

    private sealed class Waiters
    {
        /// <summary>The waiting requests. Each gets the pause that it must make, or null if it is combined.</summary>
        public Queue<(TaskCompletionSource<TimeSpan?> Turn, PendingWrite? Write)> Queue { get; } = new();

        public int Turns { get; set; }

        public ItemRow? LastStored { get; set; }

        public long TurnBeganAt { get; set; }
    }
}

/// <summary>The result of waiting in an <see cref="ItemQueue"/>.</summary>
internal enum Turn
{
    /// <summary>The request has the turn, and must call <see cref="ItemQueue.Leave(Key)"/>.</summary>
    Granted,

    /// <summary>The request that has the turn has taken the write, and reports its result.</summary>
    Combined,

    TimedOut,
}
