using System.Net;
using System.Security.Cryptography;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;
using Dynamo.Cli.Tests.Copy;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary>A table whose history fills small disks, and the remedy of the manual.</summary>
[Trait("Speed", "Slow")]
public sealed class FullDiskTests : TableCopyFixture
{
    private const int Items = 3, MaxWrites = 1500, PaddingBytes = 100_000;
    private readonly List<string> _mounts = [];
    private readonly string[] _acknowledged = new string[Items];
    private int _writes;

    public override Task DisposeAsync()
    {
        foreach (var mount in _mounts) TmpfsFactAttribute.Run("umount", "-l", mount);
        return base.DisposeAsync();
    }

    [TmpfsFact]
    public Task A_single_node_keeps_serving_reads_deletes_and_the_remedy() => FillAndRecover(128);

    [TmpfsFact]
    public Task Three_nodes_that_fill_together_do_so_too() => FillAndRecover(128, 128, 128);

    [TmpfsFact]
    public Task A_coordinator_with_space_does_not_fill_the_other_owners() => FillAndRecover(512, 128, 128);

    private static async Task SetRecovery(AmazonDynamoDBClient sdk, bool isEnabled) =>
        await sdk.UpdateContinuousBackupsAsync(new UpdateContinuousBackupsRequest
        {
            TableName = Orders,
            PointInTimeRecoverySpecification = new() { PointInTimeRecoveryEnabled = isEnabled },
        });

    private async Task FillAndRecover(params int[] diskMegabytes)
    {
        await using var cluster = await StartOnDisks(diskMegabytes);
        using var sdk = new AmazonDynamoDBClient(new BasicAWSCredentials("test", "test"), new AmazonDynamoDBConfig
        {
            ServiceURL = cluster.DynamoDbUrl,
            AuthenticationRegion = "us-east-1",
            MaxErrorRetry = 0,
        });
        await CreateFilled(cluster);
        await SetRecovery(sdk, isEnabled: true);

        AmazonDynamoDBException? rejection = null;
        while (_writes < MaxWrites) rejection = await TryPut(sdk) ?? rejection;

        Assert.NotNull(rejection);
        Assert.Contains("has reached its disk reserve", (await ToolRun.Of("status", "--url", cluster["node1"].Url)).Text);
        foreach (var node in cluster.Nodes) cluster.Kill(node.Name.Name);
        foreach (var node in cluster.Nodes) cluster.Restart(node.Name.Name);
        await cluster.WhenConnected();
        for (var i = 0; i < Items; i++)
            Assert.Equal(_acknowledged[i], (await Sdk(cluster).GetItemAsync(Orders, KeyOf(i), true)).Item["state"].S);
        await Sdk(cluster).DeleteItemAsync(Orders, KeyOf(0));
        await SetRecovery(Sdk(cluster), isEnabled: false);

        // The files do not shrink, so these writes need the space that the history had.
        for (var i = Items; i < 200; i++)
            await Eventually("writes are accepted", async () => await TryPut(sdk, i) is null);
        foreach (var node in cluster.Nodes) Assert.Null((await node.Port.Status()).StorageError);
    }

    private async Task<AmazonDynamoDBException?> TryPut(AmazonDynamoDBClient sdk, int? number = null)
    {
        var write = _writes++;
        var item = KeyOf(number ?? write % Items);
        item["state"] = new($"{write}");
        // History is compressed, so only random bytes fill the disk.
        item["padding"] = new() { B = new MemoryStream(RandomNumberGenerator.GetBytes(PaddingBytes)) };
        try
        {
            await sdk.PutItemAsync(Orders, item);
            if (number is null) _acknowledged[write % Items] = $"{write}";
            return null;
        }
        catch (AmazonDynamoDBException error)
        {
            Assert.True(error.Message.Contains("low on disk space", StringComparison.Ordinal), error.Message);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, error.StatusCode);
            return error;
        }
    }

    private Task<EmbeddedCluster> StartOnDisks(int[] megabytes)
    {
        foreach (var (i, size) in megabytes.Index())
        {
            var folder = Directory.CreateDirectory(Path.Combine(PathOf("data"), $"node{i + 1}")).FullName;
            Assert.True(TmpfsFactAttribute.Run("mount", "-t", "tmpfs", "-o", $"size={size}m", "dynamo-test", folder));
            _mounts.Add(folder);
        }

        return EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            Nodes = megabytes.Length,
            Partitions = 8,
            HttpPort = 0,
            DynamoDbPort = 0,
            DataFolder = PathOf("data"),
        });
    }
}
