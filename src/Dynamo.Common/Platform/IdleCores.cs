using System.Diagnostics;
using System.Globalization;

namespace Dynamo.Platform;

/// <summary>Measures the number of CPU cores that this process could use in addition. Thread-safe.</summary>
/// <remarks>
/// The process's own usage is compared with its CPU limit, which may be a container's. On Linux, the result is also
/// limited to the idle time of the host, which other processes share.
/// </remarks>
internal sealed class IdleCores
{
    // USER_HZ, the unit of /proc/stat.
    private const double TicksPerSecond = 100;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private Sample? _previous;
    private double _cores;

    /// <summary>Whether the cores that this process uses count as idle, so that only other processes matter.</summary>
    public bool IncludesOwn { get; init; }

    /// <summary>Returns the average of the last second or two, or 0 if no call was made in that time.</summary>
    public double Read()
    {
        using var scope = _lock.EnterScope();
#pragma warning disable RS0030 // CPU time is compared with real time.
        var now = Stopwatch.GetElapsedTime(0);
#pragma warning restore RS0030
        if (now - _previous?.At < Interval) return _cores;
        var sample = new Sample(now, Environment.CpuUsage.TotalTime, ReadHostIdleTime());
        if (IncludesOwn) sample = new Sample(now, TimeSpan.Zero, sample.HostIdle + sample.Used);
        _cores = _previous is { } previous && now - previous.At < Interval * 2
            ? Between(previous, sample, Environment.ProcessorCount)
            : 0;
        _previous = sample;
        return _cores;
    }

    /// <summary>Returns the idle cores between two samples of a process that may use a number of cores.</summary>
    public static double Between(Sample first, Sample second, int limit)
    {
        var elapsed = second.At - first.At;
        var unused = limit - ((second.Used - first.Used) / elapsed);
        return Math.Max(0, Math.Min(unused, (second.HostIdle - first.HostIdle) / elapsed ?? unused));
    }

    /// <summary>Returns the idle time in the first line of <c>/proc/stat</c>, or null if it has none.</summary>
    /// <remarks>It includes iowait: a core is free while its last thread waits for the disk.</remarks>
    public static TimeSpan? ParseIdleTime(string? line) =>
        line?.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["cpu", _, _, _, var idle, var io, ..]
        && long.TryParse(idle, CultureInfo.InvariantCulture, out var ticks)
        && long.TryParse(io, CultureInfo.InvariantCulture, out var waiting)
            ? TimeSpan.FromSeconds((ticks + waiting) / TicksPerSecond)
            : null;

    private static TimeSpan? ReadHostIdleTime()
    {
        try
        {
            return OperatingSystem.IsLinux() ? ParseIdleTime(File.ReadLines("/proc/stat").FirstOrDefault()) : null;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The CPU time that the process has used, and that the host has left idle, up to a moment.</summary>
    public readonly record struct Sample(TimeSpan At, TimeSpan Used, TimeSpan? HostIdle);
}
