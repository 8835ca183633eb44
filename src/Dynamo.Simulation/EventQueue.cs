namespace Dynamo.Simulation;

/// <summary>The scheduled events, ordered by virtual time and then by insertion.</summary>
internal sealed class EventQueue
{
    private readonly PriorityQueue<SimulatedEvent, Priority> _queue = new(1024);
    private long _order;

    /// <summary>The time of the next event; <see cref="long.MaxValue"/> if there is none.</summary>
    public long Next => _queue.TryPeek(out _, out var when) ? when.At : long.MaxValue;

    /// <summary>Schedules an event at a time in virtual microseconds.</summary>
    public void Add(long at, in SimulatedEvent scheduled) => _queue.Enqueue(scheduled, new Priority(at, ++_order));

    /// <summary>Attempts to dequeue the next event that is due by <paramref name="until"/>.</summary>
    public bool TryTake(long until, out SimulatedEvent scheduled, out long at)
    {
        at = 0;
        if (!_queue.TryPeek(out scheduled, out var when) || when.At > until) return false;
        _queue.Dequeue();
        at = when.At;
        return true;
    }

    private readonly record struct Priority(long At, long Order) : IComparable<Priority>
    {
        public int CompareTo(Priority other) => At != other.At ? At.CompareTo(other.At) : Order.CompareTo(other.Order);
    }
}

/// <summary>A scheduled event.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Node">The index of the target node; -1 for none.</param>
/// <param name="From">The index of a message's sender.</param>
/// <param name="Incarnation">The target's process incarnation. A restarted node ignores events for earlier ones.</param>
/// <param name="Payload">The serialized message, the write id, or the action.</param>
internal readonly record struct SimulatedEvent(EventKind Kind, int Node, int From, int Incarnation, object? Payload);

/// <summary>The kind of a simulated event. The numeric values feed the trace hash.</summary>
internal enum EventKind
{
    /// <summary>A message arrives.</summary>
    Deliver,

    /// <summary>A state machine's deadline expires.</summary>
    Wake,

    /// <summary>The disk has finished a sync.</summary>
    Synced,

    /// <summary>A write is reported before it is durable, which only a mutant does.</summary>
    ReportedEarly,

    /// <summary>A scheduled action runs, such as a client's next step or a fault.</summary>
    Call,

    /// <summary>The node finishes processing a message, in runs that model processing time.</summary>
    Handle,
}
