using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Dynamo.Tests;

/// <summary>Waits for conditions in tests. This file is compiled into every test project.</summary>
internal static class Wait
{
    /// <summary>The default limit, which is generous because test projects compete for the CPU.</summary>
    public static readonly TimeSpan DefaultLimit = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Polls a condition until it holds.</summary>
    /// <param name="description">The condition in words, completing "waiting until".</param>
    /// <param name="condition">The condition.</param>
    /// <param name="limit">The time to wait; <see cref="DefaultLimit"/> if null.</param>
    /// <exception cref="TimeoutException">The condition did not hold in time.</exception>
    public static Task Eventually(string description, Func<bool> condition, TimeSpan? limit = null) =>
        Eventually(description, () => Task.FromResult(condition()), limit);

    /// <summary>Polls a condition whose source code describes it well enough.</summary>
    public static Task Eventually(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string code = "") =>
        Eventually(code, condition);

    /// <inheritdoc cref="Eventually(Func{bool}, string)"/>
    public static Task Eventually(
        Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string code = "") =>
        Eventually(code, condition);

    /// <inheritdoc cref="Eventually(string, Func{bool}, TimeSpan?)"/>
    public static async Task Eventually(string description, Func<Task<bool>> condition, TimeSpan? limit = null)
    {
        var allowed = limit ?? DefaultLimit;
        var started = Stopwatch.GetTimestamp();
        using var deadline = new CancellationTokenSource(allowed);
        try
        {
            while (!await condition().WaitAsync(deadline.Token))
            {
                var interval = Stopwatch.GetElapsedTime(started).Ticks / 10;
                interval = Math.Clamp(interval, MinInterval.Ticks, MaxInterval.Ticks);
                await Task.Delay(TimeSpan.FromTicks(interval), deadline.Token);
            }
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            throw TimedOut(description, allowed);
        }
    }

    /// <summary>Polls a condition on the calling thread, for synchronous tests.</summary>
    /// <exception cref="TimeoutException">The condition did not hold in time.</exception>
    public static void BlockUntil(
        Func<bool> condition, TimeSpan limit, [CallerArgumentExpression(nameof(condition))] string code = "")
    {
        if (!SpinWait.SpinUntil(condition, limit)) throw TimedOut(code, limit);
    }

    private static TimeoutException TimedOut(string description, TimeSpan limit) =>
        new($"Timed out after {limit.TotalSeconds:0} s waiting until {description}.");
}
