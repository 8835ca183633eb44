using System.Text.Json.Nodes;
using Dynamo.DynamoDb;
using Dynamo.Telemetry;

namespace Dynamo.Cli.Http;

/// <summary>Calls the operations on the replicas of global tables, through a node's HTTP port.</summary>
internal sealed class ReplicaClient(NodeClient node)
{
    private const int ParallelTables = 16;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Returns the given tables, or all if none is given.</summary>
    public async Task<string[]> Tables(string[]? named, CancellationToken cancel) => named is [_, ..]
        ? [.. named.Distinct()]
        : [.. (await node.Json("/admin/tables", cancel))["tables"]!.AsArray().Select(static t => (string)t!["name"]!)];

    /// <summary>Returns the state of a table's replication, or null if it has no replica.</summary>
    public Task<ReplicationSummary?> Describe(string table, CancellationToken cancel) =>
        Call<ReplicationSummary>("DescribeReplicas", table, [], cancel);

    /// <summary>Removes a table's replica in a region by force. Returns whether there was one.</summary>
    public Task<bool> Remove(string table, string region, CancellationToken cancel) =>
        Call<bool>("RemoveReplica", table, new() { ["RegionName"] = region }, cancel);

    /// <summary>Makes a detached replica independent. Returns whether it was detached.</summary>
    public Task<bool> Promote(string table, bool acceptsPartial, CancellationToken cancel) =>
        Call<bool>("PromoteReplica", table, new() { ["AcceptPartial"] = acceptsPartial }, cancel);

    /// <summary>Returns the clients that have recently used the node under the name of another region.</summary>
    public async Task<MisdirectedClient[]> MisdirectedClients(CancellationToken cancel) =>
        await Call<MisdirectedClient[]>("ListMisdirectedClients", "", [], cancel) ?? [];

    /// <summary>Waits until the peers of some tables have every earlier write, or until the timeout.</summary>
    public async Task<TableBarrier[]> Wait(
        string[] tables, TimeSpan timeout, WaitProgress progress, CancellationToken cancel)
    {
        var (results, began) = (new TableBarrier[tables.Length], Time.GetTimestamp());
        var options = new ParallelOptions { MaxDegreeOfParallelism = ParallelTables, CancellationToken = cancel };
        await Parallel.ForAsync(0, tables.Length, options, async (i, token) =>
            results[i] = await Wait(tables[i], () => Time.GetElapsedTime(began) >= timeout, progress, token));
        return results;
    }

    private async Task<TableBarrier> Wait(
        string table, Func<bool> isLate, WaitProgress progress, CancellationToken cancel)
    {
        for (ReplicaBarrier? barrier = null; ; await Task.Delay(PollInterval, Time, cancel))
        {
            try
            {
                var previous = barrier;
                barrier = await Call<ReplicaBarrier>(
                    "AwaitReplicas", table,
                    new() { ["Barrier"] = JsonNode.Parse(TableCodec.Serialize(barrier)) }, cancel);
                if (previous?.Regions.Except(barrier?.Regions ?? []).FirstOrDefault() is { } removed)
                    return new(table, previous.Regions, [$"The replica in {removed} was removed during the wait."]);
                if (barrier is null) return new(table, [], []);
                if (barrier.Pending.IsEmpty || isLate()) return new(table, barrier.Regions, barrier.Pending);
                progress.Report($"{table}: {string.Join(' ', barrier.Pending)}");
            }
            catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unavailable or ExitCode.Failure)
            {
                if (failure.ExitCode == ExitCode.Failure || isLate()) return new(table, [], [failure.Message]);
            }
        }
    }

    private async Task<T?> Call<T>(string operation, string table, JsonObject request, CancellationToken cancel)
    {
        request["TableName"] = table;
        try
        {
            return await node.Tables.Administer<T>(operation, request, cancel);
        }
        catch (CommandFailure failure) when (failure.ErrorCode == "UnknownOperationException")
        {
            // A node that lacks these operations cannot have a global table.
            return default;
        }
    }
}

/// <summary>The result of waiting for the peers of one table. Both lists are empty if it has no replica.</summary>
/// <param name="Table">The table's name.</param>
/// <param name="Regions">The regions of its peers.</param>
/// <param name="Pending">The reasons why the table is not verified.</param>
internal sealed record TableBarrier(string Table, IReadOnlyList<string> Regions, IReadOnlyList<string> Pending);
