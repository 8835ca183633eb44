using System.Collections.Concurrent;
using System.Net.Http.Json;
using Akka.Actor;
using Dynamo.Chaos.Tables;
using Dynamo.Client;
using Dynamo.Core;
using Xunit.Abstractions;

namespace Dynamo.Packages.Tests;

/// <summary>An upgrade, its rollback and a finalized one, under load on a table, its stream, keys and a watch.</summary>
[Collection(PackageFixture.Collection)]
public sealed partial class LatestReleaseUpgradeTests(PackageFixture outside, ITestOutputHelper output) : IDisposable
{
    private const int Nodes = 5;
    private static readonly string Bucket = BucketName.Of("accounts", "upgrade");
    private readonly UpgradedCluster _cluster = new(outside.Folder, output, Nodes, servesTables: true);
    private readonly ConcurrentDictionary<string, byte> _created = new(), _watched = new();
    private readonly List<long> _revisions = [];
    private int _unknownIncrements;

    public void Dispose() => _cluster.Dispose();

    [ReleaseFact]
    public async Task No_write_is_lost_no_transaction_is_torn_and_a_watch_misses_no_key()
    {
        var oldProgram = await Release.Latest.NodeProgram();
        CreateKeyAndStorage();
        await StartOldNodes();
        await Eventually("every node has the bucket type", CreateType);
        using var tables = new TableLoad(_cluster.DynamoDbUrls);
        await tables.CreateTable();
        using var sdk = new SdkConnections(new SocketsHttpHandler(), _cluster.DynamoDbUrls);
        await RestoreCheck.Enable(sdk, ChaosTable.Name, CancellationToken.None);
        await Command("offsite", "start");
        using var system = ActorSystem.Create("shop", "akka.loglevel = ERROR");
        await using var client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = _cluster.Contacts });
        using CancellationTokenSource stopWrites = new(), stopWatch = new();
        var (watch, writes) = (Watch(client, stopWatch.Token), Write(client, tables, stopWrites.Token));
        var tableWrites = tables.Run(stopWrites.Token);

        await WaitForWrites();
        await tables.PauseConsumer();
        await Roll(outside.NodeProgram, transactions: 5);

        // The full load saturates two cores, which would slow down the remaining restarts.
        tables.Pause = TimeSpan.FromSeconds(1);
        Assert.Contains("Nodes can return to", await Command("upgrade", "status"), StringComparison.Ordinal);
        var backedUp = tables.AcknowledgedOrders;
        var restorePoint = await BackUp(sdk);
        var offsitePoint = DateTime.UtcNow;

        await Roll(oldProgram, transactions: 1);
        await RestoreTable(sdk, "by-old", restorePoint);
        var restored = await tables.VerifyCopy("by-old", backedUp);
        Assert.Equal(restored, await tables.VerifyCopy("by-new", backedUp));
        await Command("offsite", "wait");
        await OldCommand("offsite", "verify", "--from", Offsite, "--offsite-key-file", KeyFile);
        foreach (var table in (string[])[ChaosTable.Name, "by-new"])
        {
            await OldCommand(
                "offsite", "restore", "--from", Offsite, "--time", $"{offsitePoint:O}", "--table", table,
                "--as", $"{table}-offsite", "--url", $"{_cluster.Url(0, "/")}");
            await tables.VerifyCopy($"{table}-offsite", backedUp);
        }

        await Roll(outside.NodeProgram, transactions: 1);
        await FinalizeDespiteFailures();
        await WaitForWrites();
        await stopWrites.CancelAsync();
        await Task.WhenAll(writes, tableWrites);

        await tables.VerifyStream(output.WriteLine);
        await tables.Verify();
        foreach (var key in _created.Keys) Assert.Equal(key, await client.ReadAsync<string>(Bucket, key));
        var count = await client.ReadAsync<int>(Bucket, "counter");
        Assert.InRange(count, _revisions.Count, _revisions.Count + _unknownIncrements);
        Assert.Equal(_revisions.Distinct().Order(), _revisions);
        await Eventually("the watch has seen every key", () => watch.IsCompleted || _created.Keys.All(_watched.ContainsKey));
        await stopWatch.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);

        await RollBackByCopy();
        await tables.Verify();
        await RestoreWithOldRelease();
        await tables.VerifyCopy(ChaosTable.Name, backedUp);

        // Every other node is killed, so that each version also recovers the other's redo log.
        async Task Roll(string program, int transactions)
        {
            foreach (var node in AllNodes)
            {
                if (node % 2 == 0 && !OperatingSystem.IsWindows()) Assert.Equal(0, await _cluster.Terminate(node));
                Start(node, program);
                await Eventually($"node{node + 1} is back", _cluster.IsFullyConnected);
                await WaitForWrites(transactions);
            }

            await _cluster.AwaitLevel(OldLevel, AllNodes);
        }

        async Task WaitForWrites(int transactions = 5)
        {
            var (target, before) = (_created.Count + (4 * transactions), tables.Acknowledged);
            await Eventually("more writes are acknowledged", () => writes.IsCompleted || _created.Count >= target);
            await Eventually(
                "every node commits more transactions",
                () => tableWrites.IsCompleted
                    || tables.Acknowledged.Zip(before, (now, then) => now - then).Min() >= transactions);
        }
    }

    private async Task<bool> CreateType()
    {
        var type = new { type = "accounts", props = new { consistent = true, watch = true } };
        using var created = await _cluster.Http.PostAsJsonAsync(_cluster.Url(0, "/admin/types/create"), type);
        for (var node = 0; node < Nodes; node++)
        {
            using var properties = await _cluster.Http.GetAsync(_cluster.Url(node, "/types/accounts/props"));
            if (!(await properties.Content.ReadAsStringAsync()).Contains("\"watch\":true", StringComparison.Ordinal))
                return false;
        }

        return true;
    }

    private async Task Write(DynamoClient client, TableLoad tables, CancellationToken stop)
    {
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            var isIncrementing = false;
            try
            {
                var key = $"key{i}";
                if ((await client.TryCreateAsync(Bucket, key, key, cancellationToken: CancellationToken.None)).IsApplied)
                    _created.TryAdd(key, 0);
                var counter = await client.ReadEntryAsync<int>(Bucket, "counter", cancellationToken: CancellationToken.None);
                isIncrementing = true;
                var result = await client.TryReplaceAsync(
                    Bucket, "counter", counter.Value + 1, counter.Version, cancellationToken: CancellationToken.None);
                if (result.IsApplied) _revisions.Add(result.Revision);
            }
            catch (DynamoException)
            {
                if (isIncrementing) _unknownIncrements++;
            }

            await Task.Delay(tables.Pause / 2, CancellationToken.None);
        }
    }

    // A reset, which the killed node may cause, tells the watcher to reload everything that exists by then.
    private async Task Watch(DynamoClient client, CancellationToken stop)
    {
        await foreach (var change in client.WatchAsync(Bucket, cancellationToken: stop))
        {
            if (change.Kind == WatchEventKind.Changed) _watched.TryAdd(change.Key, 0);
            else foreach (var key in await ListKeys()) _watched.TryAdd(key, 0);
        }
    }

    private async Task<string[]> ListKeys()
    {
        Dictionary<string, string[]>? listing = null;
        var attempts = 0;
        await Eventually("the keys can be listed", async () =>
        {
            try
            {
                var url = _cluster.Url(attempts++ % Nodes, "/types/accounts/buckets/upgrade/keys?keys=true");
                listing = await _cluster.Http.GetFromJsonAsync<Dictionary<string, string[]>>(url);
                return true;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        });
        return listing!["keys"];
    }
}
