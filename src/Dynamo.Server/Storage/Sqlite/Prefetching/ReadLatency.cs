using System.Diagnostics;

namespace Dynamo.Storage;

/// <summary>Detects whether reads wait for the disk, or find their pages in the operating system's cache.</summary>
/// <remarks>Threads update it without a lock, because a lost sample does no harm.</remarks>
internal sealed class ReadLatency
{
    // A step is also slow if its thread is preempted, which happens to a few in a hundred on a busy machine.
    private const int Window = 128, StepsPerPreemption = 64, MaxSlowSteps = 32;
    private const float ColdFrom = 1f / 8;

    // A step on cached pages takes 1 to 30 microseconds.
    private static readonly long SlowTicks = Stopwatch.Frequency * 150 / 1_000_000;

    private volatile float _slowStepsPerRead;

    public bool IsCold => Override ?? _slowStepsPerRead >= ColdFrom;

    /// <summary>For tests: replaces the measurement.</summary>
    public bool? Override { get; set; }

    /// <summary>For tests: called on the thread of each read of the database or the redo log.</summary>
    public Action? OnRead { get; set; }

    /// <summary>Returns whether a step that began at a <see cref="Stopwatch"/> timestamp has been slow.</summary>
    public static bool IsSlow(long began) => Stopwatch.GetTimestamp() - began > SlowTicks;

    /// <summary>Records a read, in which each row of a statement is one step.</summary>
    public void Record(int steps, int slowSteps)
    {
        OnRead?.Invoke();
        var sample = Math.Clamp(slowSteps - (steps / StepsPerPreemption), 0, MaxSlowSteps);
        var average = _slowStepsPerRead;
        if (sample > 0 || average > ColdFrom / Window) _slowStepsPerRead = average + ((sample - average) / Window);
    }
}

/// <summary>Counts the steps of one connection's current read.</summary>
internal sealed class StepTimer
{
    // Reading the clock twice takes a tenth of a warm step, so a long read times only a sample of its later steps.
    private const int FirstSteps = 16, SampleEvery = 8;

    private int _allSteps, _steps, _slowSteps;

    public int Step(StatementHandle statement)
    {
        if (_allSteps++ >= FirstSteps && _allSteps % SampleEvery != 0) return statement.Step();
        var began = Stopwatch.GetTimestamp();
        var code = statement.Step();
        _steps++;
        if (ReadLatency.IsSlow(began)) _slowSteps++;
        return code;
    }

    public void EndRead(ReadLatency latency)
    {
        latency.Record(_steps, _slowSteps);
        _allSteps = 0;
        _steps = 0;
        _slowSteps = 0;
    }
}
