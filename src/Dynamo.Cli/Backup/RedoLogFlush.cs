using Dynamo.Cli.Http;

namespace Dynamo.Cli.Backup;

/// <summary>Has nodes flush their redo logs at a pace that yields to clients, before they are backed up.</summary>
/// <remarks>A backup flushes whatever is left, so it does not depend on this.</remarks>
internal static class RedoLogFlush
{
    // A round takes two seconds. Under heavy writes, the logs fill as fast as they are flushed.
    private const int MaxRounds = 150, MaxRoundsWithoutProgress = 5;

    private static readonly TimeSpan RoundTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Returns once all logs are nearly empty at the same time, or have stopped shrinking.</summary>
    public static async Task Run(IReadOnlyList<NodeClient> nodes, CancellationToken cancel)
    {
        var (fewestRows, lastProgress) = (long.MaxValue, 0);
        for (var round = 0; round < MaxRounds && round - lastProgress <= MaxRoundsWithoutProgress; round++)
        {
            var left = await Task.WhenAll(nodes.Select(node => TryFlush(node, cancel)));
            nodes = [.. nodes.Where((_, i) => left[i] is not null)];
            var rows = left.Sum() ?? 0;
            if (rows == 0) return;
            if (rows < fewestRows) (fewestRows, lastProgress) = (rows, round);
        }
    }

    // Returns the rows that are left unless they are few, or null after a failure.
    private static async Task<long?> TryFlush(NodeClient node, CancellationToken cancel)
    {
        try
        {
            var response = await SnapshotSession.Send(node, "flush", RoundTimeout, cancel);
            return (bool?)response["ok"] == true ? 0 : (long?)response["rows"];
        }
        catch (CommandFailure)
        {
            // Releases before 0.11.0 reject the step. The backup reports any other failure itself.
            return null;
        }
    }
}
