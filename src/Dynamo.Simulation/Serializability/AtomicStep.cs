using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Serializability;

/// <summary>Tests and writes that happen at one instant. Keys are indexes, and the value 0 means absent.</summary>
/// <param name="source">The operation to name if the step cannot be placed.</param>
/// <param name="tests">The requirements on the values before the step.</param>
/// <param name="writes">The values after the step.</param>
internal sealed class AtomicStep(MapOperation source, ValueTest[] tests, (int Key, long Value)[] writes)
{
    public MapOperation Source => source;

    public ValueTest[] Tests => tests;

    public (int Key, long Value)[] Writes => writes;

    public int[] Keys { get; } = [.. tests.Select(static test => test.Key).Union(writes.Select(static write => write.Key))];

    /// <summary>The earliest time of the step.</summary>
    public long Began { get; init; } = source.Began;

    /// <summary>The latest time of the step; null for an optional one, which happens at any later time or never.</summary>
    public long? Ended { get; init; } = source.Ended;

    /// <summary>Whether the step replaces a value that it expects, and therefore cannot happen twice.</summary>
    public bool IsCompareAndSet => Array.Exists(tests, test =>
        test is { Condition: RegisterCondition.Unchanged, MustHold: true }
        && Array.Exists(writes, write => write.Key == test.Key && write.Value != test.Expected));

    public bool Passes(long[] values)
    {
        foreach (var test in tests)
            if (test.Holds(values[test.Key]) != test.MustHold) return false;
        return true;
    }

    /// <summary>Returns a copy of the values with the step's writes applied.</summary>
    public long[] Apply(long[] values)
    {
        long[] result = [.. values];
        foreach (var (key, value) in writes) result[key] = value;
        return result;
    }
}

/// <summary>A condition on a key's value that must hold, or that must fail.</summary>
internal readonly record struct ValueTest(int Key, RegisterCondition Condition, long Expected, bool MustHold = true)
{
    public bool Holds(long value) => Condition switch
    {
        RegisterCondition.Absent => value == 0,
        RegisterCondition.Exists => value != 0,
        RegisterCondition.Unchanged => value == Expected,
        _ => true,
    };
}
