using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Checkers;

/// <summary>The effect of one fault on clients.</summary>
/// <param name="Window">The fault.</param>
/// <param name="Operations">Operations in flight during the fault that could have been served.</param>
/// <param name="Silenced">Operations sent to nodes that the fault made unavailable.</param>
/// <param name="Failed">Those of <paramref name="Operations"/> that failed.</param>
/// <param name="Unexcused">Failures that the failure detection time does not explain.</param>
/// <param name="Unavailable">From the fault's beginning to the beginning of the last operation that failed before it healed.</param>
internal sealed record FaultFigures(
    FaultWindow Window, int Operations, int Silenced, int Failed, IReadOnlyList<HistoryLine> Unexcused, TimeSpan Unavailable);

/// <summary>Decides from a history which operations failed though they could have been served.</summary>
/// <remarks>
/// An operation can be served if the node that receives it can reach a quorum. Failures are tolerated during the
/// failure detection time at the start of a fault, and while the fault heals.
/// </remarks>
internal static class Availability
{
    /// <summary>Returns the effect of each fault, and the operations that failed while no fault was active.</summary>
    /// <param name="history">Every operation.</param>
    /// <param name="windows">Every fault, in order; no two at a time.</param>
    /// <param name="detection">The failure detection time.</param>
    public static (IReadOnlyList<FaultFigures> Faults, IReadOnlyList<HistoryLine> FailedInCalm) Judge(
        IReadOnlyCollection<HistoryLine> history, IReadOnlyList<FaultWindow> windows, TimeSpan detection)
    {
        var micros = detection.Ticks / TimeSpan.TicksPerMicrosecond;
        var inFaults = new HashSet<HistoryLine>(ReferenceEqualityComparer.Instance);
        var figures = new List<FaultFigures>();
        foreach (var window in windows)
        {
            int operations = 0, silenced = 0, failed = 0;
            var last = window.Began;
            var unexcused = new List<HistoryLine>();
            foreach (var line in history)
            {
                if (line.Ended < window.Began || line.Began > window.Healed) continue;
                inFaults.Add(line);
                if (line.Node is { } node ? window.Silenced.Contains(node) : window.AllNodesUnavailable)
                {
                    silenced++;
                    continue;
                }

                operations++;
                if (line.Succeeded) continue;
                failed++;
                if (line.Began < window.Healing) last = Math.Max(last, line.Began);
                if (!IsExcused(line, window, micros)) unexcused.Add(line);
            }

            figures.Add(new FaultFigures(
                window, operations, silenced, failed, unexcused, TimeSpan.FromMicroseconds(last - window.Began)));
        }

        return (figures, [.. history.Where(line => !line.Succeeded && !inFaults.Contains(line))]);
    }

    // Tolerates operations that began within the detection time or overlapped the injection or the healing.
    private static bool IsExcused(HistoryLine line, FaultWindow window, long detection) =>
        line.Began <= window.Began + detection
        || (line.Began <= window.Happened + detection && line.Ended >= window.Happened)
        || line.Ended >= window.Healing;
}
