using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

/// <summary>Points a bucket command that has found nothing to the commands for tables, on standard error.</summary>
/// <remarks>A bucket may share its name with a table, so a hint changes neither output nor exit code.</remarks>
internal static class TableHint
{
    // The catalog needs a majority, and ordinary buckets must stay usable without one.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>Prints a hint if a table has the name of a bucket.</summary>
    public static async Task ForBucket(Terminal terminal, NodeClient node, string bucket, CancellationToken cancel)
    {
        if (!TableOptions.IsName(bucket) || await FirstFrom(node, bucket, cancel) != bucket) return;
        terminal.Error.WriteLine($"{bucket} is a table, and this command is for buckets. "
            + $"For the table's items, use: dynamo sql 'SELECT * FROM \"{bucket}\"' --limit 10");
    }

    /// <summary>Prints a hint if there is any table.</summary>
    public static async Task ForCluster(Terminal terminal, NodeClient node, CancellationToken cancel)
    {
        if (await FirstFrom(node, "", cancel) is not null)
            terminal.Error.WriteLine("The cluster has tables, which are not buckets. List them with 'dynamo tables'.");
    }

    private static async Task<string?> FirstFrom(NodeClient node, string start, CancellationToken cancel)
    {
        if (node.BucketType is not null) return null;
        using var timeout = TimeoutAfter(Timeout, cancel);
        try
        {
            return await node.Tables.Names(timeout.Token)
                .FirstOrDefaultAsync(name => string.CompareOrdinal(name, start) >= 0, timeout.Token);
        }
        catch (Exception error) when (error is CommandFailure or OperationCanceledException)
        {
            return null;
        }
    }
}
