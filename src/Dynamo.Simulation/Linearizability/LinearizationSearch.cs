using System.Numerics;

namespace Dynamo.Simulation.Linearizability;

/// <summary>Searches for an order of one key's operations that respects real time and explains every response.</summary>
/// <remarks>
/// It replays requests and responses in time order and keeps every state that the register can be in, linearizing an
/// operation only when a response requires it (Lowe, "Testing for linearizability", 2017). Three facts keep the set of
/// states small: versions fix the order of the applied puts; an operation that changes nothing can be linearized as
/// soon as the register matches it; and writes that no client saw are interchangeable (<see cref="UnknownWrites"/>).
/// </remarks>
/// <param name="puts">The puts that are known to have been applied, in the order of their versions.</param>
/// <param name="clockSkew">The microseconds by which a value may expire early or late.</param>
internal sealed class LinearizationSearch(IReadOnlyList<RegisterOperation> puts, long clockSkew)
{
    // The operations in flight. An operation's index is its bit in State.Linearized, and null marks a free index.
    private readonly List<RegisterOperation?> _inFlight = [];
    private readonly UnknownWrites _unknown = new();
    private long _now;

    /// <summary>Returns a message for the first response that no order explains, or null if there is none.</summary>
    public string? Run(IEnumerable<RegisterOperation> operations)
    {
        var states = new StateSet();
        states.Add(new State(0, RegisterContent.Absent, BigInteger.Zero), UnknownWrites.NoneUsed);
        foreach (var (at, isResponse, operation) in EventsOf(operations))
        {
            _now = at;
            if (!isResponse)
            {
                Begin(operation);
                continue;
            }

            var slot = _inFlight.FindIndex(other => ReferenceEquals(other, operation));
            var next = Linearize(states, BigInteger.One << slot);
            if (next.IsEmpty) return $"{operation} cannot be linearized. Before it ended, {Describe(states)}.";
            _inFlight[slot] = null;
            states = next;
        }

        return null;
    }

    // Requests sort before responses of the same time, so such operations count as concurrent.
    private static IEnumerable<(long At, bool IsResponse, RegisterOperation Operation)> EventsOf(
        IEnumerable<RegisterOperation> operations)
    {
        var events = new List<(long At, bool IsResponse, RegisterOperation Operation)>();
        foreach (var operation in operations)
        {
            events.Add((operation.Began, false, operation));
            if (operation.Outcome != RegisterOutcome.Unknown) events.Add((operation.Ended, true, operation));
        }

        return events.OrderBy(static e => (e.At, e.IsResponse));
    }

    private void Begin(RegisterOperation operation)
    {
        if (operation.Outcome == RegisterOutcome.Unknown) _unknown.Add(operation);
        else if (_inFlight.IndexOf(null) is >= 0 and var free) _inFlight[free] = operation;
        else _inFlight.Add(operation);
    }

    // Returns the states that are reachable by linearizing operations until the one with this bit is among them.
    private StateSet Linearize(StateSet states, BigInteger bit)
    {
        var (result, visited) = (new StateSet(), new StateSet());
        var queue = new Queue<(State State, int[] Used)>(states.All);
        while (queue.TryDequeue(out var item))
        {
            var state = LinearizeReads(item.State);
            if (!(state.Linearized & bit).IsZero)
                result.Add(state with { Linearized = state.Linearized ^ bit }, item.Used);
            else if (visited.Add(state, item.Used) is { } used)
                foreach (var successor in Successors(state, used)) queue.Enqueue(successor);
        }

        return result;
    }

    private State LinearizeReads(State state)
    {
        var linearized = state.Linearized;
        for (var slot = 0; slot < _inFlight.Count; slot++)
        {
            if (_inFlight[slot] is not { } operation || MustHaveExpired(state, operation)) continue;
            var matches = operation.Action == RegisterAction.Get
                ? operation.Value == ValueOf(state)
                : operation.Outcome == RegisterOutcome.ConditionFailed && !Holds(operation, state);
            if (matches) linearized |= BigInteger.One << slot;
        }

        return state with { Linearized = linearized };
    }

    private IEnumerable<(State State, int[] Used)> Successors(State state, int[] used)
    {
        for (var slot = 0; slot < _inFlight.Count; slot++)
        {
            if (_inFlight[slot] is not { Action: not RegisterAction.Get, Outcome: RegisterOutcome.Ok } write) continue;
            var linearized = state.Linearized | (BigInteger.One << slot);
            if (linearized == state.Linearized || !Holds(write, state) || MustHaveExpired(state, write)) continue;
            if (write.Action == RegisterAction.Delete)
                yield return (new State(state.Puts, RegisterContent.Absent, linearized), used);
            else if (puts[state.Puts].Id == write.Id)
                yield return (new State(state.Puts + 1, RegisterContent.LastPut, linearized), used);
        }

        if (MayExpire(state)) yield return (state with { Content = RegisterContent.Absent }, used);
        foreach (var (content, nowUsed) in _unknown.Effects(ValueOf(state), used))
            yield return (state with { Content = content }, nowUsed);
    }

    private bool Holds(RegisterOperation write, State state) => write.Condition switch
    {
        RegisterCondition.Absent => state.Content == RegisterContent.Absent,
        RegisterCondition.Exists => state.Content != RegisterContent.Absent,
        RegisterCondition.Unchanged => ValueOf(state) == write.Expected,
        _ => true,
    };

    // Returns 0 if the key is absent, and -1 for a value that no client saw.
    private long ValueOf(State state) => LastPut(state)?.Id ?? (state.Content == RegisterContent.Absent ? 0 : -1);

    private RegisterOperation? LastPut(State state) =>
        state.Content == RegisterContent.LastPut ? puts[state.Puts - 1] : null;

    private bool MayExpire(State state) => state.Content == RegisterContent.UnseenWithTtl
        || (LastPut(state) is { Ttl: > 0 } put && _now >= put.Began + put.Ttl - clockSkew);

    private bool MustHaveExpired(State state, RegisterOperation operation) =>
        LastPut(state) is { Ttl: > 0 } put && operation.Began > put.Ended + put.Ttl + clockSkew;

    private string Describe(StateSet states)
    {
        var contents = states.All.Select(item => item.State switch
        {
            { Content: RegisterContent.LastPut } state => $"held the value of {LastPut(state)}",
            { Content: RegisterContent.Absent } => "was absent",
            _ => "held the value of a put with an unknown outcome",
        });
        return $"the key {string.Join(" or ", contents.Distinct())}";
    }

    /// <summary>A possible state of the register.</summary>
    /// <param name="Puts">The number of applied puts that have been linearized.</param>
    /// <param name="Content">The register's content.</param>
    /// <param name="Linearized">One bit for each operation in flight that has been linearized.</param>
    private readonly record struct State(int Puts, RegisterContent Content, BigInteger Linearized);

    /// <summary>A set of states, each with the cheapest combinations of unknown writes that lead to it.</summary>
    private sealed class StateSet
    {
        private readonly Dictionary<State, List<int[]>> _states = [];

        public bool IsEmpty => _states.Count == 0;

        public IEnumerable<(State State, int[] Used)> All =>
            _states.SelectMany(static state => state.Value.Select(used => (state.Key, used)));

        /// <summary>Adds a state, and returns its counts; null if it was reachable with no more unknown writes.</summary>
        public int[]? Add(State state, int[] used)
        {
            if (!_states.TryGetValue(state, out var alternatives)) _states.Add(state, alternatives = []);
            return UnknownWrites.AddAlternative(alternatives, used);
        }
    }
}

/// <summary>The content of a register, as far as responses can distinguish it.</summary>
internal enum RegisterContent
{
    Absent,

    /// <summary>The value of the applied put that was linearized last.</summary>
    LastPut,

    /// <summary>The value of a put with an unknown outcome, which no client read.</summary>
    Unseen,

    /// <summary>An unseen value with a TTL. It may expire at any time.</summary>
    UnseenWithTtl,
}
