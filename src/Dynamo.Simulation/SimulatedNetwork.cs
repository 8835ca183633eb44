using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Decides whether each message is dropped or duplicated, and when it arrives.</summary>
/// <remarks>Cuts are counted per connection, so faults can overlap and heal independently.</remarks>
internal sealed class SimulatedNetwork
{
    private const int DataCenters = 3;
    private readonly SimulationEnvironment _environment;
    private readonly Prng _random;
    private readonly int _maxNodes;
    private readonly int[] _cuts;
    private readonly bool[] _isSlow;
    private bool _healed;

    public SimulatedNetwork(SimulationEnvironment environment, Prng random)
    {
        _environment = environment;
        _random = random;
        // Includes the nodes that may join later.
        _maxNodes = environment.Nodes + environment.Newcomers;
        _cuts = new int[_maxNodes * _maxNodes];
        _isSlow = new bool[_maxNodes];
        for (var i = 0; i < environment.SlowNodes; i++) _isSlow[random.Below(environment.Nodes)] = true;
    }

    /// <summary>Returns whether messages from one node to another are blocked.</summary>
    public bool IsCut(int from, int to) => _cuts[(from * _maxNodes) + to] > 0;

    /// <summary>Whether no connection is cut.</summary>
    public bool IsFullyConnected => !_cuts.AsSpan().ContainsAnyExcept(0);

    /// <summary>Returns the factor by which a node's latencies are multiplied.</summary>
    public int Slowness(int node) => _isSlow[node] && !_healed ? _environment.Slowness : 1;

    /// <summary>Cuts a connection in one direction until <see cref="Reconnect"/> is called.</summary>
    public void Cut(int from, int to) => _cuts[(from * _maxNodes) + to]++;

    /// <summary>Undoes one <see cref="Cut"/>.</summary>
    public void Reconnect(int from, int to)
    {
        ref var cuts = ref _cuts[(from * _maxNodes) + to];
        if (cuts > 0) cuts--;
    }

    /// <summary>Ends all cuts, and stops dropping, duplicating and delaying messages.</summary>
    public void Heal()
    {
        _healed = true;
        Array.Clear(_cuts);
    }

    /// <summary>Returns how many copies of a message arrive (0 to 2), and their delays in microseconds.</summary>
    public (int Copies, long First, long Second) Route(int from, int to)
    {
        if (IsCut(from, to)) return (0, 0, 0);
        if (_healed) return (1, Delay(from, to), 0);
        if (_environment.Loss > 0 && _random.Chance(_environment.Loss)) return (0, 0, 0);
        var first = Delay(from, to) + StragglerDelay();
        return _environment.Doubling > 0 && _random.Chance(_environment.Doubling)
            ? (2, first, Delay(from, to) + StragglerDelay())
            : (1, first, 0);
    }

    private long Delay(int from, int to)
    {
        // The minimum of two samples favors short delays, with a tail long enough to reorder messages.
        var jitter = (int)_environment.Jitter.TotalMicroseconds * 3;
        var delay = (long)_environment.Latency.TotalMicroseconds + Math.Min(_random.Below(jitter), _random.Below(jitter));
        var wanDelay = from % DataCenters == to % DataCenters ? 0 : (long)_environment.RoundTrip.TotalMicroseconds / 2;
        return wanDelay + (delay * Math.Max(Slowness(from), Slowness(to)));
    }

    private long StragglerDelay() => _environment.Straggling > 0 && _random.Chance(_environment.Straggling)
        ? _random.Below((int)_environment.LongDelay.TotalMicroseconds)
        : 0;
}

/// <summary>Serializes and deserializes every message with the real wire codec.</summary>
/// <remarks>
/// Nodes therefore never share objects, an unserializable message fails the run, and a field that the codec omits
/// arrives as its default, where the checkers can see the effect.
/// </remarks>
internal sealed class SimulatedWire
{
    private readonly WireWriter _writer = new();

    /// <summary>
    /// Serializes a message; throws <see cref="InvalidOperationException"/> if it has no wire format.
    /// </summary>
    public byte[] Encode(Message message)
    {
        _writer.Clear();
        try
        {
            WireCodec.Write(_writer, message);
        }
        catch (ArgumentException fault)
        {
            throw new InvalidOperationException($"A {message.GetType().Name} cannot be sent: {fault.Message}", fault);
        }

        return _writer.ToArray();
    }

    /// <summary>Deserializes exactly one message, or throws <see cref="InvalidOperationException"/>.</summary>
    public static Message Decode(byte[] bytes)
    {
        var reader = new WireReader(bytes);
        var message = WireCodec.Read(ref reader);
        reader.End();
        return reader.Failed || message is null
            ? throw new InvalidOperationException($"A message could not be decoded: {reader.Error}")
            : message;
    }
}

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

/// <summary>A scheduled event.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Node">The index of the target node; -1 for none.</param>
/// <param name="From">The index of a message's sender.</param>
/// <param name="Incarnation">The target's process incarnation. A restarted node ignores events for earlier ones.</param>
/// <param name="Payload">The serialized message, the write id, or the action.</param>
internal readonly record struct SimulatedEvent(EventKind Kind, int Node, int From, int Incarnation, object? Payload);

/// <summary>The scheduled events, ordered by virtual time and then by insertion.</summary>
internal sealed class EventQueue
{
    private readonly PriorityQueue<SimulatedEvent, Priority> _queue = new(1024);
    private long _order;

    public int Count => _queue.Count;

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
