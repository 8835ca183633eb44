using System.Collections.Concurrent;
using System.Globalization;
using Amazon.DynamoDBv2;
using static Dynamo.DynamoDb.Tests.ItemTableTest;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Clients that add to one item through three nodes, judged by the responses that they receive.</summary>
[Trait("Speed", "Slow")]
public sealed class HotItemUnderFaultsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dynamo-hot-item-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task No_increment_is_lost_or_applied_twice_during_faults_and_ring_changes()
    {
        await using var cluster = await TestCluster.StartAsync(
            options => options with { Partitions = 8, DataFolder = _folder.FullName });
        var (table, nodes) = (await cluster.CreateTable(), cluster.Embedded);
        var returned = new ConcurrentQueue<int>();
        var unknown = 0;
        using var stop = new CancellationTokenSource();
        var clients = Task.WhenAll(Enumerable.Range(0, 18).Select(i => Count(cluster.Clients[i % 3])));
        try
        {
            await Progress();
            foreach (var name in (string[])["node1", "node2", "node3"])
            {
                nodes.Kill(name);
                await Progress();
                nodes.Restart(name);
                await nodes.WhenConnected();
                await Progress();
            }

            nodes.Partition(["node1"], ["node2", "node3"]);
            await Progress();
            nodes.Heal();
            await nodes.WhenConnected();
            await nodes.Join("node4");
            await nodes.WhenSettled().WaitAsync(DefaultLimit);
            await nodes.Leave("node3");
            await nodes.WhenSettled().WaitAsync(DefaultLimit);
            await Progress();
        }
        finally
        {
            await stop.CancelAsync();
            await clients;
        }

        var total = int.Parse((await ReadN(cluster.Clients[0], table, "a"))!, CultureInfo.InvariantCulture);
        Assert.Distinct(returned);
        Assert.InRange(total, returned.Max(), returned.Count + unknown);

        Task Progress()
        {
            var target = returned.Count + 100;
            return Eventually("increments succeed", () => returned.Count >= target);
        }

        async Task Count(IAmazonDynamoDB client)
        {
            while (!stop.IsCancellationRequested)
                await Eventually("a call ends", async () => await TryAdd(client) || stop.IsCancellationRequested);
        }

        async Task<bool> TryAdd(IAmazonDynamoDB client)
        {
            var request = Increment(table, "a");
            request.ReturnValues = ReturnValue.ALL_NEW;
            try
            {
                var response = await client.UpdateItemAsync(request);
                returned.Enqueue(int.Parse(response.Attributes["n"].N, CultureInfo.InvariantCulture));
                return true;
            }
            catch (Exception error) when (error is AmazonDynamoDBException or HttpRequestException or IOException)
            {
                var hasNoEffect = error is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
                    or AmazonDynamoDBException { ErrorCode: "ServiceUnavailable" or "ThrottlingException" };
                if (!hasNoEffect) Interlocked.Increment(ref unknown);
                return false;
            }
        }
    }
}
