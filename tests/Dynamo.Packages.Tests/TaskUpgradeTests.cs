using System.Net.Http.Json;
using System.Text.Json;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Chaos.Tables;
using Xunit.Abstractions;
using static Dynamo.Packages.Tests.TableCalls;

namespace Dynamo.Packages.Tests;

/// <summary>Background tasks of a table that the latest release begins, and this version has to finish.</summary>
[Collection(PackageFixture.Collection)]
public sealed class TaskUpgradeTests(PackageFixture outside, ITestOutputHelper output) : IDisposable
{
    // The table is large enough for its tasks to be split. The messages are those of their first batches.
    private const int Nodes = 3, Items = 20_000, MessagesBeforeUpgrade = 500;
    private const string Restored = "restored";

    // Only the node that is upgraded last runs the sweep, so no other can finish the tasks early.
    private readonly UpgradedCluster _cluster =
        new(outside.Folder, output, Nodes, servesTables: true) { TableNodes = 1 };

    public void Dispose() => _cluster.Dispose();

    [ReleaseFact]
    public Task A_backfill_and_a_restore_finish_after_a_rolling_upgrade() => Run(staysMixed: false);

    [ReleaseFact]
    public Task A_backfill_and_a_restore_finish_while_both_versions_run_jobs() => Run(staysMixed: true);

    private async Task Run(bool staysMixed)
    {
        var oldProgram = await Release.Latest.NodeProgram();
        for (var node = 0; node < Nodes; node++) _cluster.Start(node, oldProgram);
        await Eventually("the old nodes reach each other", _cluster.IsFullyConnected);
        using var sdk = new SdkConnections(new SocketsHttpHandler(), _cluster.DynamoDbUrls);
        var items = await Fill(sdk, Items);
        await RestoreCheck.Enable(sdk, ChaosTable.Name, CancellationToken.None);
        for (var node = 1; node < Nodes; node++) await Upgrade(node);

        var before = await CountMessages();
        var restore = new RestoreTableToPointInTimeRequest
        {
            SourceTableName = ChaosTable.Name,
            TargetTableName = Restored,
            UseLatestRestorableTime = true,
        };
        await Call(sdk, client => client.RestoreTableToPointInTimeAsync(restore));
        await Call(sdk, client => client.UpdateTableAsync(ChaosTable.AddIndex()));
        await Eventually("the tasks have begun", async () => await CountMessages() - before > MessagesBeforeUpgrade);
        Assert.Equal((false, false), await AreFinished(sdk));
        if (staysMixed)
        {
            _cluster.Kill(0);
            _cluster.TableNodes = 2;
            _cluster.Start(1, oldProgram);
        }

        await Upgrade(0);

        await Eventually("both tasks have finished", async () => await AreFinished(sdk) is (true, true));
        Assert.Null(ChaosTable.Compare(items, await Scan(sdk, ChaosTable.Name, ChaosTable.Added)));
        Assert.Null(ChaosTable.Compare(items, await Scan(sdk, Restored, index: null)));
        Assert.Null(ChaosTable.Compare(items, await Scan(sdk, Restored, ChaosTable.Global)));
    }

    private static async Task<(bool Backfill, bool Restore)> AreFinished(SdkConnections sdk)
    {
        var source = await Call(sdk, static client => client.DescribeTableAsync(ChaosTable.Name));
        var target = await Call(sdk, static client => client.DescribeTableAsync(Restored));
        return (source.Table.GlobalSecondaryIndexes.TrueForAll(static index => index.IndexStatus == IndexStatus.ACTIVE),
            target.Table.TableStatus == TableStatus.ACTIVE);
    }

    // The old process is killed, because it would go on with its tasks during a graceful stop.
    private async Task Upgrade(int node)
    {
        _cluster.Start(node, outside.NodeProgram);
        await Eventually($"node{node + 1} is back", _cluster.IsFullyConnected);
        await outside.Run(outside.Tool, "wait", "safe-to-stop", "--url", _cluster.Url(node, "/").ToString());
    }

    private async Task<long> CountMessages() =>
        (await _cluster.Http.GetFromJsonAsync<JsonElement>(_cluster.Url(0, "/stats")))
            .GetProperty("link_request_messages_sent_total").GetInt64();
}
