using System.Globalization;

namespace Dynamo.Client;

/// <summary>The options of a <see cref="DistributedLock"/>.</summary>
public sealed record LockOptions
{
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(1), MaxDuration = TimeSpan.FromHours(1);

    /// <summary>The time after which others may take a lock that is not renewed: 1 s to 1 h, by default 20 s.</summary>
    /// <remarks>The holder gives the lock up after three quarters of it, which leaves a quarter to stop work.</remarks>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The time between renewals, less than half of <see cref="Duration"/>; null for a tenth of it.</summary>
    public TimeSpan? RenewalInterval { get; init; }

    /// <summary>A description of the holder, stored for operators. The default is the host and process ID.</summary>
    /// <remarks>It grants nothing: two locks with the same owner exclude each other.</remarks>
    public string Owner { get; init; } =
        string.Create(CultureInfo.InvariantCulture, $"{Environment.MachineName}:{Environment.ProcessId}");

    /// <summary>The source of timers and elapsed time. Its wall-clock time is not used.</summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    internal TimeSpan EffectiveRenewalInterval => RenewalInterval ?? (Duration / 10);

    /// <summary>The time for which a write proves that the lock is held, counted from when it was sent.</summary>
    internal TimeSpan Validity => Duration * 0.75;

    /// <summary>The timeout of a request, which leaves time for another renewal if one gets no response.</summary>
    internal TimeSpan RequestTimeout => Duration / 4;

    /// <summary>The time that a cancelled acquisition waits for its write to be undone before it throws.</summary>
    internal TimeSpan UndoWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The source of jitter.</summary>
    internal Random Random { get; init; } = Random.Shared;

    /// <summary>Returns a random time between half of a delay and all of it.</summary>
    internal TimeSpan Jittered(TimeSpan delay) => delay * ((1 + Random.NextDouble()) / 2);

    internal static void Validate(LockOptions options)
    {
        if (options.Owner is null || options.TimeProvider is null)
            throw new ArgumentException("A lock's Owner and TimeProvider must not be null.", nameof(options));
        if (options.Duration < MinDuration || options.Duration > MaxDuration)
            throw new ArgumentException(
                $"The lock's duration is {options.Duration}; it must be 1 second to 1 hour.", nameof(options));
        var interval = options.EffectiveRenewalInterval;
        if (interval < TimeSpan.FromMilliseconds(1) || interval >= options.Duration / 2)
            throw new ArgumentException(
                $"The lock's renewal interval is {interval}; it must be at least 1 millisecond and less than half of "
                + $"the duration, {options.Duration}.", nameof(options));
    }
}
