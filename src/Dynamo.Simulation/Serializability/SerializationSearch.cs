using System.Numerics;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Serializability;

/// <summary>Searches for one order of steps on several keys that respects real time and passes every test.</summary>
/// <remarks>
/// Like <see cref="LinearizationSearch"/>, it replays the history in time order, keeps every state that the keys can be
/// in, and takes a step only when a response requires it. The search is exact. It stays small because a step that
/// changes nothing is taken as soon as its tests pass, steps on unrelated keys are postponed, and an optional step is
/// forgotten once a value that it expects has been replaced.
/// </remarks>
/// <param name="keys">The names of the keys, by their index in the steps.</param>
/// <param name="maxStates">The most states to visit for one response.</param>
internal sealed class SerializationSearch(IReadOnlyList<string> keys, long maxStates)
{
    private const int FirstMaxStates = 16, StatesGrowth = 4;

    // The required steps in flight. A step's index is its bit in State.Taken, and null marks a free index.
    private readonly List<AtomicStep?> _inFlight = [];

    // The optional steps that have begun, each with its bit in the sets of used steps.
    private readonly List<(AtomicStep Step, BigInteger Bit)> _optional = [];

    // The values that have been written in every state. Once such a value is replaced, it never returns.
    private readonly HashSet<(int Key, long Value)> _written = [];
    private int _optionalBits;
    private bool _hasDroppedStates;

    /// <summary>Returns a message for the first response that no order explains, or null if there is none.</summary>
    /// <remarks>
    /// Unknown outcomes allow exponentially many states, of which a valid history rarely needs more than a few. An
    /// order that a limited search finds is valid, but its failure counts only if it has dropped no state.
    /// </remarks>
    public static string? Run(IReadOnlyList<string> keys, IReadOnlyList<AtomicStep> steps)
    {
        for (long limit = FirstMaxStates; ; limit *= StatesGrowth)
        {
            var search = new SerializationSearch(keys, limit);
            var violation = search.Run(steps);
            if (violation is null || !search._hasDroppedStates) return violation;
        }
    }

    private string? Run(IReadOnlyList<AtomicStep> steps)
    {
        var states = new StateSet();
        states.Add(new State(new long[keys.Count], BigInteger.Zero), BigInteger.Zero);

        // Requests sort before responses of the same time, so such operations count as concurrent.
        var events = steps.Select(static step => (At: step.Began, IsResponse: false, Step: step))
            .Concat(steps.Where(static step => step.Ended is not null).Select(static step => (step.Ended!.Value, true, step)))
            .OrderBy(static e => (e.Item1, e.Item2));
        foreach (var (_, isResponse, step) in events)
        {
            if (!isResponse)
            {
                Begin(step);
                continue;
            }

            var slot = _inFlight.IndexOf(step);
            var next = Take(states, slot);
            if (next.IsEmpty) return $"{step.Source} cannot be serialized. Before it ended, {Describe(states, step)}.";
            _inFlight[slot] = null;
            _written.UnionWith(step.Writes);
            _optional.RemoveAll(optional => IsObsolete(optional.Step, next));
            states = next;
        }

        return null;
    }

    private void Begin(AtomicStep step)
    {
        // A compare-and-set needs no bit, because it replaces the value that it expects.
        if (step.Ended is null) _optional.Add((step, step.IsCompareAndSet ? 0 : BigInteger.One << _optionalBits++));
        else if (_inFlight.IndexOf(null) is >= 0 and var free) _inFlight[free] = step;
        else _inFlight.Add(step);
    }

    // Returns the states that are reachable by taking steps until the one in this slot is among them.
    private StateSet Take(StateSet states, int slot)
    {
        var bit = BigInteger.One << slot;
        var (result, visited) = (new StateSet(), new StateSet());
        var queue = new PriorityQueue<(State State, BigInteger Used), int>(states.All.Select(WithCost));
        bool[]? related = null;
        while (visited.Added + result.Added < maxStates && queue.TryDequeue(out var item, out _))
        {
            var state = TakeReads(item.State);
            if (!(state.Taken & bit).IsZero)
            {
                result.Add(state with { Taken = state.Taken ^ bit }, item.Used);
            }
            else if (visited.Add(state, item.Used))
            {
                related ??= KeysRelatedTo(_inFlight[slot]!);
                queue.EnqueueRange(Successors(state, item.Used, related).Select(WithCost));
            }
        }

        _hasDroppedStates |= queue.Count > 0;
        return result;
    }

    // The states that assume the fewest optional steps come first, because they leave the most open.
    private static ((State, BigInteger) Item, int Cost) WithCost((State State, BigInteger Used) item) =>
        (item, (int)BigInteger.PopCount(item.Used));

    private State TakeReads(State state)
    {
        var taken = state.Taken;
        for (var slot = 0; slot < _inFlight.Count; slot++)
            if (_inFlight[slot] is { Writes: [] } read && read.Passes(state.Values)) taken |= BigInteger.One << slot;
        return state with { Taken = taken };
    }

    private IEnumerable<(State State, BigInteger Used)> Successors(State state, BigInteger used, bool[] related)
    {
        for (var slot = 0; slot < _inFlight.Count; slot++)
        {
            var bit = BigInteger.One << slot;
            if (_inFlight[slot] is { } step && (state.Taken & bit).IsZero && IsEnabled(step))
                yield return (new State(step.Apply(state.Values), state.Taken | bit), used);
        }

        foreach (var (step, bit) in _optional)
            if ((used & bit).IsZero && IsEnabled(step))
                yield return (state with { Values = step.Apply(state.Values) }, used | bit);

        bool IsEnabled(AtomicStep step) => step.Writes is [var first, ..] && related[first.Key] && step.Passes(state.Values);
    }

    // A step that is not connected to this one by a chain of shared keys commutes with that chain, so it can wait.
    private bool[] KeysRelatedTo(AtomicStep step)
    {
        var related = new bool[keys.Count];
        List<AtomicStep> others = [.. _inFlight.OfType<AtomicStep>(), .. _optional.Select(static optional => optional.Step)];
        for (var next = step; next is not null; next = others.Find(other => Array.Exists(other.Keys, key => related[key])))
        {
            others.Remove(next);
            foreach (var key in next.Keys) related[key] = true;
        }

        return related;
    }

    private bool IsObsolete(AtomicStep step, StateSet states) => Array.Exists(step.Tests, test =>
        test is { Condition: RegisterCondition.Unchanged, MustHold: true } && _written.Contains((test.Key, test.Expected))
        && !states.All.Any(item => item.State.Values[test.Key] == test.Expected));

    private string Describe(StateSet states, AtomicStep step) => "the values were " + string.Join(" or ", states.All
        .Select(item => $"[{string.Join(", ", step.Keys.Select(key => $"{keys[key]}={item.State.Values[key]}"))}]")
        .Distinct().Take(4));

    /// <summary>A possible state of the keys.</summary>
    /// <param name="Values">The value of each key, or 0 if it is absent. The array is never modified.</param>
    /// <param name="Taken">One bit for each required step in flight that has been taken.</param>
    private readonly record struct State(long[] Values, BigInteger Taken)
    {
        public bool Equals(State other) => Taken == other.Taken && Values.AsSpan().SequenceEqual(other.Values);

        public override int GetHashCode() =>
            Values.Aggregate(Taken.GetHashCode(), static (hash, value) => unchecked((hash * 31) + value.GetHashCode()));
    }

    /// <summary>A set of states, each with the minimal sets of optional steps that lead to it.</summary>
    private sealed class StateSet
    {
        private readonly Dictionary<State, List<BigInteger>> _states = [];

        /// <summary>The number of successful calls of <see cref="Add"/>.</summary>
        public long Added { get; private set; }

        public bool IsEmpty => _states.Count == 0;

        public IEnumerable<(State State, BigInteger Used)> All =>
            _states.SelectMany(static state => state.Value.Select(used => (state.Key, used)));

        /// <summary>Adds a state. Returns false if it was already reachable with a subset of these steps.</summary>
        public bool Add(State state, BigInteger used)
        {
            if (!_states.TryGetValue(state, out var alternatives)) _states.Add(state, alternatives = []);
            if (alternatives.Exists(other => (other & used) == other)) return false;
            alternatives.RemoveAll(other => (other & used) == used);
            alternatives.Add(used);
            Added++;
            return true;
        }
    }
}
