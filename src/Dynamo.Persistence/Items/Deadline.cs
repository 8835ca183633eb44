using System.Diagnostics;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>The time limit of one operation, which may make many requests and retry them.</summary>
internal sealed class Deadline(TimeSpan limit)
{
    // A request to an unresponsive node must leave time for another attempt.
    private static readonly TimeSpan MaxAttempt = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MinAttempt = TimeSpan.FromMilliseconds(1);
    private const int FirstBackoffMilliseconds = 20, MaxDoublings = 5;

    private readonly long _started = Stopwatch.GetTimestamp();
    private volatile DynamoException? _lastFault;
    private int _failures;

    /// <summary>The remaining time, which may be zero.</summary>
    public TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (limit - Stopwatch.GetElapsedTime(_started)).Ticks));

    /// <summary>Returns the remaining time.</summary>
    /// <exception cref="DynamoPersistenceException">No time remains.</exception>
    public TimeSpan Remaining() => Left is var left && left >= MinAttempt ? left : throw Expired("");

    /// <summary>Returns the timeout for the next request.</summary>
    /// <inheritdoc cref="Remaining" path="/exception"/>
    public TimeSpan NextAttempt() => Remaining() is var left && left < MaxAttempt ? left : MaxAttempt;

    /// <summary>Waits before a request that has failed is retried.</summary>
    /// <inheritdoc cref="Remaining" path="/exception"/>
    public Task BackOff(DynamoException fault)
    {
        _lastFault = fault;
        var ceiling = FirstBackoffMilliseconds << Math.Min(Interlocked.Increment(ref _failures) - 1, MaxDoublings);
        return Task.Delay((int)Math.Min(Random.Shared.Next(ceiling) + 1, Remaining().TotalMilliseconds));
    }

    /// <summary>Returns the exception that reports the timeout.</summary>
    public DynamoPersistenceException Expired(string detail) => new(
        PersistenceFault.Unavailable,
        ($"The Dynamo cluster did not complete the operation within {limit.TotalSeconds:0.#} s; a write may still take "
            + $"effect. Check 'dynamo status'. {detail}{_lastFault?.Message}").TrimEnd(),
        _lastFault);
}
