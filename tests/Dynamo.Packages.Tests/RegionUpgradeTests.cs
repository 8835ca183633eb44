using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Chaos.Tables;
using Xunit.Abstractions;

namespace Dynamo.Packages.Tests;

/// <summary>Two regions with a global table. Both are upgraded; then one is finalized and one rolled back.</summary>
[Collection(PackageFixture.Collection)]
public sealed class RegionUpgradeTests(PackageFixture outside, ITestOutputHelper output) : IDisposable
{
    // The SDK signs for neither of these, so no call is forwarded.
    private static readonly string[] Names = ["eu-west-1", "eu-west-2"];

    private readonly UpgradedCluster[] _regions =
        [.. Names.Select(_ => new UpgradedCluster(outside.Folder, output, size: 1, servesTables: true))];

    private int _changes;

    public void Dispose() => Array.ForEach(_regions, static region => region.Dispose());

    [ReleaseFact]
    public async Task Items_and_settings_replicate_in_both_directions_at_each_step()
    {
        var oldProgram = await Release.Latest.NodeProgram();
        using var sdk = new SdkConnections(new(), _regions.SelectMany(static region => region.DynamoDbUrls));
        await Task.WhenAll(Start(0, oldProgram), Start(1, oldProgram));
        await Call(sdk, 1, static client => client.ListTablesAsync());
        await Call(sdk, 0, static client => client.CreateTableAsync(ChaosTable.Create()));
        await Call(sdk, 0, static client => client.UpdateTableAsync(new UpdateTableRequest
        {
            TableName = ChaosTable.Name,
            ReplicaUpdates = [new() { Create = new() { RegionName = Names[1] } }],
        }));

        using var stop = new CancellationTokenSource();
        var writers = Task.WhenAll(Write(sdk, 0, stop.Token), Write(sdk, 1, stop.Token));
        await Step(Start(0, outside.NodeProgram));
        await Step(Start(1, outside.NodeProgram));
        await Step(outside.Run(outside.Tool, "upgrade", "finalize", "--confirm", "--url", $"{_regions[0].Url(0, "/")}"));
        await Step(Start(1, oldProgram));
        await stop.CancelAsync();
        await Step(writers);

        var written = (await writers).Sum();
        foreach (var region in (int[])[0, 1])
        {
            await _regions[region].AwaitLevel(Release.LatestLevel + 1 - region, 0);
            Assert.Equal(_changes + written, (await Scan(sdk, region)).Count);
        }

        async Task Step(Task action)
        {
            await action;
            await Replicate(sdk, from: 0);
            await Replicate(sdk, from: 1);
        }
    }

    // Returns the number of items, all of which have the writer 0.
    private static async Task<int> Write(SdkConnections sdk, int region, CancellationToken stop)
    {
        var count = 0;
        for (; !stop.IsCancellationRequested; count++)
        {
            var item = ChaosTable.ItemOf($"load{region}-{count}", 0);
            await Call(sdk, region, client => client.PutItemAsync(ChaosTable.Name, item, CancellationToken.None));
            await Task.Delay(200, CancellationToken.None);
        }

        return count;
    }

    private static Task<List<Dictionary<string, AttributeValue>>> Scan(SdkConnections sdk, int region) =>
        TableCalls.Scan(sdk, ChaosTable.Name, index: null, region);

    private static async Task<T> Call<T>(SdkConnections sdk, int region, Func<IAmazonDynamoDB, Task<T>> request)
        where T : class
    {
        T? response = null;
        await Eventually(async () => (response = (await sdk.Send(region, request)).Response) is not null);
        return response!;
    }

    private async Task Replicate(SdkConnections sdk, int from)
    {
        var change = ++_changes;
        var item = ChaosTable.ItemOf($"item{change}", change);
        await Call(sdk, from, client => client.PutItemAsync(ChaosTable.Name, item));
        await Call(sdk, from, client => client.UpdateTableAsync(new UpdateTableRequest
        {
            TableName = ChaosTable.Name,
            OnDemandThroughput = new() { MaxReadRequestUnits = change },
        }));
        await outside.Run(outside.Tool, "replica", "wait", "--url", _regions[from].Url(0, "/").ToString());

        var peer = await Call(sdk, 1 - from, static client => client.DescribeTableAsync(ChaosTable.Name));
        var items = await Scan(sdk, 1 - from);
        Assert.Equal(change, peer.Table.OnDemandThroughput.MaxReadRequestUnits);
        Assert.Equal(change, items.Count(static stored => ChaosTable.NumberOf(stored, ChaosTable.Writer) > 0));
    }

    private Task Start(int region, string program)
    {
        _regions[region].Start(
            0, program, $"dynamo.dynamodb.region={Names[region]}",
            $"dynamo.dynamodb.peers.{Names[1 - region]}.endpoints=[\"{_regions[1 - region].DynamoDbUrls.Single()}\"]");
        return Eventually($"{Names[region]} is up", _regions[region].IsFullyConnected);
    }
}
