using System.Text.Json;

namespace Dynamo.DynamoDb.Tests;

public sealed class BackupRetryTests : SharedClusterTest
{
    [Fact]
    public async Task The_attempts_of_one_SDK_call_create_one_backup()
    {
        var client = StreamClient.Of(Cluster);
        var (table, _) = await client.CreateTable();

        var arn = Assert.Single(
            (await Task.WhenAll(Enumerable.Range(0, 3).Select(node => Attempt(table, "first", node)))).Distinct());
        await Eventually("the backup is available", async () =>
            (await client.Call("DescribeBackup", $"'BackupArn':'{arn}'"))
                .Text("BackupDescription.BackupDetails.BackupStatus") == "AVAILABLE");

        Assert.Equal(arn, await Attempt(table, "first", node: 0));
        Assert.NotEqual(arn, await Attempt(table, "second", node: 0));
        Assert.Equal(2, (await client.Call("ListBackups", $"'TableName':'{table}'")).List("BackupSummaries").Count);
    }

    private async Task<string> Attempt(string table, string invocationId, int node)
    {
        using var request = TestCluster.Request(
            Cluster.Embedded.Nodes[node].DynamoDbUrl,
            "CreateBackup",
            $$"""{"TableName":"{{table}}","BackupName":"nightly"}""");
        request.Headers.Add("amz-sdk-invocation-id", invocationId);
        using var response = await TestCluster.Http.SendAsync(request);
        return JsonElement.Parse(await response.Content.ReadAsStringAsync()).Text("BackupDetails.BackupArn");
    }
}
