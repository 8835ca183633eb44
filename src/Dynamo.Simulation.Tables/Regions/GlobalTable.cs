using System.Text.Json;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>The calls that the operator of a run makes on its global table.</summary>
internal static class GlobalTable
{
    public const string Name = "orders";

    public static Requests Table { get; } = new(Name);

    /// <summary>Creates a replica, and waits until it is active.</summary>
    public static async Task AddReplica(this TableCluster region, TableCluster target)
    {
        await region.Until(async () =>
            (await region.Call("UpdateTable", ReplicaUpdate("Create", target))).IsOk
            || await target.Status() is not null);
        await region.Until(async () => await target.Status() == "ACTIVE");
    }

    /// <summary>Deletes a replica, and waits until its table is gone.</summary>
    public static async Task DeleteReplica(this TableCluster region, TableCluster target)
    {
        await region.Insist("UpdateTable", ReplicaUpdate("Delete", target));
        await region.Until(async () => await target.Status() is null);
    }

    public static Task RemoveByForce(this TableCluster region, TableCluster lost) =>
        region.Insist("RemoveReplica", new { TableName = Name, RegionName = lost.Region.Name });

    /// <summary>Works like <c>dynamo replica wait</c>, and returns the regions that it has verified.</summary>
    public static async Task<List<string>> AwaitPeers(this TableCluster region)
    {
        JsonElement? barrier = null;
        await region.Until(async () =>
        {
            barrier = (await region.Insist("AwaitReplicas", new { TableName = Name, Barrier = barrier }))
                .Body.Find("Result");
            return barrier!.Value.List("pending").Count == 0;
        });
        return barrier!.Value.List("regions").ConvertAll(static name => name.GetString()!);
    }

    public static async Task<JsonElement> DescribeReplicas(this TableCluster region) =>
        (await region.Insist("DescribeReplicas", Table.Table())).Body.GetProperty("Result");

    /// <summary>Returns the values of a scan or a query by key.</summary>
    public static async Task<SortedDictionary<string, long>> Read(this TableCluster region, PageQuery query)
    {
        var (_, items) = await query.ReadAll((operation, page) => region.Insist(operation, page));
        return new(items.ToDictionary(Requests.NameOf, static item => Requests.ValueOf(item)), StringComparer.Ordinal);
    }

    /// <summary>Runs a function inside a node of a region. It never ends if that node crashes.</summary>
    /// <returns>Its result, or the default value after an error.</returns>
    public static Task<T?> Inside<T>(this TableCluster region, Func<LocalReplica, TableDefinition, Task<T>> run)
    {
        var result = new TaskCompletionSource<T?>();
        var node = region.Pick([.. region.Simulator.Members]);
        if (node.Layer is not TableProcess { Service: var service }) return Task.FromResult<T?>(default);
        region.Runtime.Post(node, () => region.Watch(Run()));
        return result.Task;

        async Task Run()
        {
            T? value = default;
            try
            {
                if (await service.Catalog.Read(Name) is { Replicas: not null } table)
                    value = await run(new LocalReplica(service, table), table);
            }
            catch (ApiException)
            {
                // The caller retries, or has only meant to inject a fault.
            }

            region.Runtime.Post(node: null, () => result.SetResult(value));
        }
    }

    public static async Task<string?> Status(this TableCluster region) =>
        (await region.Insist("DescribeTable", Table.Table(), ApiResponse.NotFound)).Body.Text("Table", "TableStatus");

    public static object ReplicaUpdate(string action, TableCluster target, string table = Name) => new
    {
        TableName = table,
        ReplicaUpdates =
            new[] { new Dictionary<string, object> { [action] = new { RegionName = target.Region.Name } } },
    };
}
