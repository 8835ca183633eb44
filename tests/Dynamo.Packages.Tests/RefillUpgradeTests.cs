using System.Net.Http.Json;
using System.Text.Json;
using Dynamo.Chaos.Tables;
using Xunit.Abstractions;

namespace Dynamo.Packages.Tests;

/// <summary>Disks that are replaced while a cluster has nodes of the latest release and of this version.</summary>
[Collection(PackageFixture.Collection)]
public sealed class RefillUpgradeTests(PackageFixture outside, ITestOutputHelper output) : IDisposable
{
    // Each partition has more than one page of items.
    private const int Nodes = 3, Items = 2_500, Keys = 200;
    private const string Partitions = "dynamo.cluster.partitions=8";

    private readonly UpgradedCluster _cluster =
        new(outside.Folder, output, Nodes, servesTables: true) { TableNodes = 1 };

    public void Dispose() => _cluster.Dispose();

    [ReleaseFact]
    public async Task Each_version_refills_the_tables_and_buckets_of_the_other()
    {
        var oldProgram = await Release.Latest.NodeProgram();
        for (var node = 0; node < Nodes; node++) _cluster.Start(node, oldProgram, Partitions);
        await Eventually("the old nodes reach each other", _cluster.IsFullyConnected);
        using var sdk = new SdkConnections(new SocketsHttpHandler(), _cluster.DynamoDbUrls);
        var items = await TableCalls.Fill(sdk, Items);
        for (var key = 0; key < Keys; key++)
        {
            using var put = await _cluster.Http.PutAsJsonAsync(_cluster.Url(0, $"/buckets/b/keys/{key}?w=3"), key);
            put.EnsureSuccessStatusCode();
        }

        // The first has only old sources, and the last only new ones. No original disk remains.
        await ReplaceDisk(2, outside.NodeProgram);
        await ReplaceDisk(1, outside.NodeProgram);
        await ReplaceDisk(0, oldProgram);

        Assert.Null(ChaosTable.Compare(items, await TableCalls.Scan(sdk, ChaosTable.Name, index: null)));
        Assert.Null(ChaosTable.Compare(items, await TableCalls.Scan(sdk, ChaosTable.Name, ChaosTable.Global)));
        for (var key = 0; key < Keys; key++)
            Assert.Equal(key, await _cluster.Http.GetFromJsonAsync<int>(_cluster.Url(0, $"/buckets/b/keys/{key}")));
    }

    private async Task ReplaceDisk(int node, string program)
    {
        await Eventually("it is safe to stop a node", IsSafeToStop);
        _cluster.Wipe(node);
        _cluster.Start(node, program, Partitions);
        await Eventually($"node{node + 1} is back", _cluster.IsFullyConnected);
        await Eventually($"node{node + 1} is refilled", IsSafeToStop);
        Assert.InRange((await Get("/admin/node")).GetProperty("keys").GetInt32(), Items + Keys, int.MaxValue);

        async Task<bool> IsSafeToStop() => (await Get("/admin/safety")).GetProperty("safe_to_stop").GetBoolean();

        Task<JsonElement> Get(string path) => _cluster.Http.GetFromJsonAsync<JsonElement>(_cluster.Url(node, path));
    }
}
