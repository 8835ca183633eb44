using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Off-site backups of real nodes.</summary>
[Trait("Speed", "Slow")]
public sealed class OffsiteDisasterTests(ITestOutputHelper output)
{
    private const string Location = "s3://backups/shop";
    private static readonly string[] Tables = ["checking", "savings"];

    private readonly ConcurrentDictionary<int, DateTimeOffset> _acknowledged = [];
    private int _transfers;

    [S3ServerFact]
    public async Task One_new_node_restores_whole_transfers_after_three_are_killed_and_erased()
    {
        using var s3 = await S3Server.StartAsync("backups");
        string[] settings = [.. s3.NodeSettings, $"dynamo.offsite.location=\"{Location}\""];
        DateTimeOffset protectedFrom, killedAt;
        await using (var lost = new NodeProcesses(output, nodes: 3, more: 0, settings))
        {
            for (var i = 0; i < 3; i++) lost.Start(i);
            await lost.WhenSettled();
            await Offsite(lost, "start");
            foreach (var table in Tables)
            {
                await Eventually(async () => (await Call(lost.Url(0), "CreateTable", $$"""
                    'TableName':'{{table}}','BillingMode':'PAY_PER_REQUEST',
                    'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}],
                    'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'N'}]
                    """)).GetRawText().Contains("already exists"));
            }

            var clients = Task.WhenAll(lost.Urls([0, 1, 2]).Select(Transfer));
            await Eventually(() => _acknowledged.Count >= 20);
            protectedFrom = DateTimeOffset.UtcNow;
            await Offsite(lost, "wait");
            killedAt = DateTimeOffset.UtcNow;
            await Task.WhenAll(lost.Alive.ToArray().Select(lost.Kill));
            await clients;
        }

        await using var rebuilt = new NodeProcesses(output, nodes: 1, more: 0, settings);
        rebuilt.Start(0);
        await rebuilt.WhenSettled();
        var result = JsonElement.Parse(
            (await Offsite(rebuilt, "restore", "--from", Location, "--json")).Split('\n')[0]);
        var time = result.GetProperty("time").GetDateTimeOffset();
        output.WriteLine($"{_acknowledged.Count} transfers; the restore point was {killedAt - time} old.");
        Assert.InRange(time, protectedFrom, killedAt);
        var (checking, savings) = (await Read(rebuilt, Tables[0]), await Read(rebuilt, Tables[1]));
        Assert.Equal(0, checking.Balance + savings.Balance);
        Assert.Equal(checking.Transfers, savings.Transfers);
        Assert.Empty(_acknowledged.Where(at => at.Value < time).Select(static at => at.Key).Except(savings.Transfers));
    }

    [Fact]
    public async Task A_copy_on_other_addresses_does_not_continue_the_timeline_of_a_stopped_cluster()
    {
        var root = Directory.CreateTempSubdirectory("dynamo-offsite-");
        string[] settings =
        [
            $"dynamo.storage.folder={root.CreateSubdirectory("data")}",
            $"dynamo.offsite.location={root.CreateSubdirectory("offsite")}",
        ];
        await Run("StartOffsite", "started_at");
        await Run("CheckOffsite", "may be a copy");
        root.Delete(recursive: true);

        async Task Run(string operation, string expected)
        {
            await using var node = await TableNode.Start(settings);
            await Eventually(expected, async () =>
            {
                using var body = new StringContent("{}");
                body.Headers.Add("X-Amz-Target", $"DynamoAkkaReplication_1.{operation}");
                using var response = await TableNode.Http.PostAsync(new Uri(node.Node.DynamoDbUrl), body);
                return (await response.Content.ReadAsStringAsync()).Contains(expected);
            });
        }
    }

    private static async Task<string> Offsite(NodeProcesses nodes, params string[] line)
    {
        var run = await ProgramRun.Of(ProgramRun.Cli, ["offsite", .. line, "--url", nodes.Url(0)]);
        Assert.True(run.ExitCode == 0, run.Output);
        return run.Output;
    }

    private static async Task<JsonElement> Call(string url, string operation, string members)
    {
        using var request = TableNode.Request($"{url}/admin/dynamodb", operation, $"{{{members.Replace('\'', '"')}}}");
        request.Content!.Headers.ContentType = new("application/x-amz-json-1.0");
        using var response = await TableNode.Http.SendAsync(request);
        return JsonElement.Parse(await response.Content.ReadAsStringAsync());
    }

    private static async Task<(int Balance, int[] Transfers)> Read(NodeProcesses nodes, string table)
    {
        var items = (await Call(nodes.Url(0), "Scan", $"'TableName':'{table}'")).GetProperty("Items").EnumerateArray();
        var ids = items.SelectMany(static item => item.GetProperty("ids").GetProperty("NS").EnumerateArray());
        return (items.Sum(static item => Parse(item.GetProperty("balance").GetProperty("N"))),
            [.. ids.Select(Parse).Order()]);

        static int Parse(JsonElement number) => int.Parse(number.GetString()!, CultureInfo.InvariantCulture);
    }

    private async Task Transfer(string url)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        try
        {
            while (await pace.WaitForNextTickAsync())
            {
                var id = Interlocked.Increment(ref _transfers);
                var updates = Tables.Select((table, i) => $$"""
                    {'Update':{'TableName':'{{table}}','Key':{'pk':{'N':'{{id % (10 + i)}}'} },
                    'UpdateExpression':'ADD balance :amount, ids :id','ExpressionAttributeValues':
                    {':amount':{'N':'{{(i == 0 ? "-" : "")}}{{id}}'},':id':{'NS':['{{id}}']} } } }
                    """);
                var response = await Call(url, "TransactWriteItems", $"'TransactItems':[{string.Join(',', updates)}]");
                if (!response.TryGetProperty("__type", out _)) _acknowledged[id] = DateTimeOffset.UtcNow;
            }
        }
        catch (HttpRequestException)
        {
            // The node has been killed.
        }
    }
}
