using System.Diagnostics;
using Dynamo.Chaos.Beds;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>The schedule of a load, in <see cref="Stopwatch"/> timestamps.</summary>
internal sealed class LoadTimes(LoadPlan plan)
{
    private static readonly TimeSpan Doze = TimeSpan.FromMilliseconds(1), LongestWait = TimeSpan.FromMilliseconds(100);
    private long _start, _measuredFrom;

    /// <summary>The time after which no operation starts.</summary>
    public long End { get; private set; }

    /// <summary>The time since the start.</summary>
    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_start);

    /// <summary>Starts the schedule now.</summary>
    public void Start()
    {
        _start = Stopwatch.GetTimestamp();
        _measuredFrom = _start + Ticks(plan.WarmUp);
        End = _measuredFrom + Ticks(plan.Length);
    }

    /// <summary>Returns whether an operation that began at this time is measured.</summary>
    public bool IsMeasured(long began) => began >= _measuredFrom && began < End;

    /// <summary>Returns whether an operation that began at this time is reported separately.</summary>
    public bool IsApart(long began) => plan.Apart is var (from, to) && began >= _measuredFrom + Ticks(from) && began < _measuredFrom + Ticks(to);

    /// <summary>Returns the scheduled start of an open-loop operation.</summary>
    public long DueAt(long number) => _start + (long)(number * ((double)Stopwatch.Frequency / plan.Rate));

    /// <summary>
    /// Calls <paramref name="due"/> when operations are due, at most about once per millisecond, until the load ends or
    /// is stopped. Runs on a dedicated thread.
    /// </summary>
    /// <remarks>The tick granularity adds an average of 0.5 ms to the measured latency.</remarks>
    public void Tick(Action due, CancellationToken stopped)
    {
        for (var next = 0L; DueAt(next) < End;)
        {
            if (Stopwatch.GetTimestamp() is var now && DueAt(next) > now)
            {
                if (OperatingSystem.IsLinux() && plan.Rate <= 1000) Kernel.Sleep(Shorter(Stopwatch.GetElapsedTime(now, DueAt(next)), LongestWait));
                else stopped.WaitHandle.WaitOne(Doze);
                if (stopped.IsCancellationRequested) return;
                continue;
            }

            next = 1 + (long)((now - _start) / ((double)Stopwatch.Frequency / plan.Rate));
            due();
        }

        // Keep ticking so that the load notices when it has ended.
        while (Stopwatch.GetTimestamp() < End)
            if (stopped.WaitHandle.WaitOne(Doze)) return;
        due();
    }

    private static TimeSpan Shorter(TimeSpan x, TimeSpan y) => x < y ? x : y;

    private static long Ticks(TimeSpan span) => (long)(span.TotalSeconds * Stopwatch.Frequency);
}
