namespace Dynamo.DynamoDb;

/// <summary>A node's admission control for calls on items, which runs a <see cref="FairQueue"/>. Thread-safe.</summary>
/// <param name="node">The node.</param>
/// <param name="time">The clock.</param>
/// <param name="settings">The node's settings.</param>
/// <param name="maxCalls">The most calls that the endpoint serves at once.</param>
/// <param name="memoryBytes">The memory that the process may use.</param>
internal sealed class TableAdmission(
    INodePort node, TimeProvider time, NodeSettings settings, int maxCalls, long memoryBytes = long.MaxValue)
{
    // An item in flight has several copies, and the node is also a voter for the calls of other nodes.
    private const int MemoryShares = 24;

    // A conditional write takes a read, a prepare and an accept.
    private const int RoundTrips = 3;
    private const int MaxCostOfSmallCall = 4;
    private const int MaxPromptRejectionsPerSecond = 200;

    // A search is rejected only after its vector has been parsed.
    private const int RejectionsPerSearch = 10;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan RejectionDelay = TimeSpan.FromMilliseconds(700);

    private readonly Lock _lock = new();
    private readonly long _startedAt = time.GetTimestamp();

    // The waiting calls of a busy table must leave room at the endpoint for those of other tables.
    private readonly FairQueue _queue = new(settings, maxCalls - (maxCalls / 8));
    private ClusterView? _view;
    private int _reachable;
    private bool _isTicking;
    private (long Second, int Count) _rejections;

    // A write queues in both of its phases.
    public Headroom Headroom { get; } = new(time, settings.QueueTarget);

    /// <summary>The budget for the items that calls read or write, and for their responses.</summary>
    public ItemBudget ItemBytes { get; } = new(memoryBytes / MemoryShares, time);

    /// <summary>The budget for request bodies. It is separate, because calls hold those while they wait.</summary>
    public ByteBudget BodyBytes { get; } = new(2 * (memoryBytes / MemoryShares));

    public TimeSpan Now => time.GetElapsedTime(_startedAt);

    /// <summary>Returns the part of a write's latency that distant nodes explain.</summary>
    public static TimeSpan DistanceOf(INodePort node)
    {
        var farthest = TimeSpan.Zero;
        if (node.View() is not { Ways.IsEmpty: false } view) return farthest;
        foreach (var (_, distance) in view.Ways)
            if (distance > farthest) farthest = distance;
        return farthest * RoundTrips;
    }

    /// <summary>Returns the error for a call that was not admitted.</summary>
    public static ApiException Rejection(string table) => ApiException.Throttling(
        $"The table {table} receives more requests than the cluster can serve. The request had no effect. "
        + "Retry with backoff, or add nodes.");

    /// <summary>Waits for a call's turn. Returns the ticket for <see cref="Leave"/>, or null if throttled.</summary>
    public async ValueTask<Ticket?> Enter(string table, int cost)
    {
        Ticket ticket;
        lock (_lock)
        {
            WatchMembers();
            ticket = _queue.Enter(table, cost, Now);
            if (ticket.State == TicketState.Waiting) ticket.Decided = new TaskCompletionSource();
            ResumeDecided();
            if (_queue.HasWaiting && !_isTicking) _ = TickWhileCallsWait();
        }

        if (ticket.State != TicketState.Admitted) Headroom.OnOverload();
        if (ticket.Decided is { } decided) await decided.Task.ConfigureAwait(false);
        if (ticket.State == TicketState.Admitted) return ticket;
        node.Telemetry()?.RecordThrottled(table);
        return null;
    }

    /// <summary>Waits for room in <see cref="ItemBytes"/>. Returns false if the call is throttled.</summary>
    public async ValueTask<bool> Reserve(ItemBudget.Reservation call)
    {
        if (await ItemBytes.Reserve(call, settings.RequestTimeout / 5).ConfigureAwait(false)) return true;
        node.Telemetry()?.RecordThrottled(call.Table);
        return false;
    }

    /// <summary>Ends an admitted call.</summary>
    public void Leave(Ticket ticket, bool hasSucceeded)
    {
        var distance = DistanceOf(node);
        if (hasSucceeded && ticket.Cost <= MaxCostOfSmallCall) OnSmallCall(Now - ticket.Since - distance);
        lock (_lock)
        {
            _queue.Leave(ticket, hasSucceeded, distance, Now);
            ResumeDecided();
        }
    }

    /// <summary>Completes when a throttling error may be sent, which is at once unless there are very many.</summary>
    /// <remarks>Clients that retry without backoff would otherwise spend the node's CPU on rejections.</remarks>
    public Task PaceRejection(bool isSearch = false)
    {
        lock (_lock)
        {
            var second = (long)Now.TotalSeconds;
            var earlier = second == _rejections.Second ? _rejections.Count : 0;
            _rejections = (second, earlier + (isSearch ? RejectionsPerSearch : 1));
            if (_rejections.Count <= MaxPromptRejectionsPerSecond) return Task.CompletedTask;
        }

        return Task.Delay(RejectionDelay, time);
    }

    private void OnSmallCall(TimeSpan took)
    {
        Headroom.OnRequest(took);
        if (took > 2 * settings.QueueTarget) node.TableMailbox()?.Clients.OnDelayedCall(node.View());
    }

    private void WatchMembers()
    {
        if (node.View() is not { } view) return;
        var reachable = view == _view ? _reachable : view.Everybody.Count(view.IsReachable);

        // The first disruption is this node's own start. A ring change is one for as long as it lasts.
        if (reachable != _reachable || view.Other is not null) _queue.OnDisruption(_view is null ? TimeSpan.Zero : Now);
        _view = view;
        _reachable = reachable;
    }

    private void ResumeDecided()
    {
        while (_queue.TakeDecided() is { } ticket) TableRuntime.Current.Post(ticket.Decided!.SetResult);
    }

    private async Task TickWhileCallsWait()
    {
        _isTicking = true;
        while (true)
        {
            await Task.Delay(Tick, time).ConfigureAwait(false);
            lock (_lock)
            {
                _queue.Advance(Now);
                ResumeDecided();
                _isTicking = _queue.HasWaiting;
                if (!_isTicking) return;
            }
        }
    }
}
