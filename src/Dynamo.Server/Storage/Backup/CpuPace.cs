using System.Diagnostics;
using Dynamo.Core.Admission;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>Limits the cores that the threads which copy, hash and check backups use together. Thread-safe.</summary>
/// <remarks>Waiting for the disk counts as work, so the same limit spares the disk.</remarks>
/// <param name="cores">The source of the limit, which must be above 0.</param>
internal sealed class CpuPace(Func<double> cores)
{
    private const double MinCores = 0.25, ShareOfSpareCores = 1.0 / 3, NegligibleCores = 0.5;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(5);

    private readonly Lock _lock = new();
    private readonly TimeBudget _budget = new(maxPause: TimeSpan.FromSeconds(1));

    /// <summary>Returns a pace that yields to the other processes on this host, which may be nodes.</summary>
    public static CpuPace BesideOtherProcesses()
    {
        var spare = new IdleCores { IncludesOwn = true };
        return new CpuPace(() => LimitFor(spare.Read(), Environment.ProcessorCount));
    }

    /// <summary>Returns the limit for a process that may use some cores, of which others leave a part spare.</summary>
    public static double LimitFor(double spare, int cores) =>
        cores - spare < NegligibleCores ? double.PositiveInfinity : Math.Max(MinCores, spare * ShareOfSpareCores);

    /// <summary>Returns an action for one thread to call often. It blocks for a pause, and never throws.</summary>
    /// <param name="cancel">Ends the pauses, but not the work.</param>
    public Action Begin(CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        return () =>
        {
            if (Stopwatch.GetElapsedTime(began) is var worked && worked < Step) return;
            TimeSpan pause;
            lock (_lock) pause = _budget.PauseAfter(worked, cores(), Stopwatch.GetElapsedTime(0));
            cancel.WaitHandle.WaitOne(pause);
            began = Stopwatch.GetTimestamp();
        };
    }
}
