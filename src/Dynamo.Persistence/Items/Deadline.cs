using System.Diagnostics;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Persistence;

/// <summary>The time limit of one operation, which may make many requests and retry them.</summary>
/// <param name="limit">The time limit.</param>
/// <param name="failsFast">Whether the operation ends as soon as the key is known to have no majority.</param>
/// <param name="connectionError">Returns the reason why the client reaches no node, or null.</param>
internal sealed class Deadline(TimeSpan limit, bool failsFast, Func<string?> connectionError)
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

    /// <summary>Returns the timeout for the next conditional write, which doubles with each failure.</summary>
    /// <remarks>
    /// The client hedges reads, but cannot resend a write. By default two attempts end within three seconds, because
    /// sharding restarts a shard whose write takes five (<c>updating-state-timeout</c>).
    /// </remarks>
    /// <inheritdoc cref="Remaining" path="/exception"/>
    public TimeSpan NextWriteAttempt()
    {
        var first = Math.Max(limit.Ticks / 20, TimeSpan.TicksPerSecond);
        return TimeSpan.FromTicks(Math.Min(first << Math.Min(_failures, MaxDoublings), NextAttempt().Ticks));
    }

    /// <summary>Waits before a retry, unless the operation fails fast and the key has no majority.</summary>
    /// <param name="fault">The request's failure.</param>
    /// <param name="sent">The timestamp at which it was sent.</param>
    /// <param name="timeout">Its timeout.</param>
    /// <exception cref="DynamoPersistenceException">The operation has failed.</exception>
    public Task BackOff(DynamoException fault, long sent, TimeSpan timeout)
    {
        // A node that can reach a majority keeps trying for most of the timeout before it returns the same outcome.
        var lacksMajority = fault.Outcome is Unavailable { MayTakeEffect: false }
            && Stopwatch.GetElapsedTime(sent) < timeout / 3;
        return failsFast && lacksMajority
            ? throw new DynamoPersistenceException(
                PersistenceFault.Unavailable,
                "A majority of the key's owners is down or unreachable; a write may still take effect. Check "
                + $"'dynamo status'. {fault.Message}", fault)
            : BackOff(fault);
    }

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
            + $"effect. Check 'dynamo status'. {connectionError() ?? detail + _lastFault?.Message}").TrimEnd(),
        _lastFault);
}
