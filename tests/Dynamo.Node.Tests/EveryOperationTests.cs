using System.Text.RegularExpressions;
using Dynamo.DynamoDb;
using Dynamo.DynamoDb.Tests;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Runs every operation of the DynamoDB port, and the jobs that they start, in two regions.</summary>
/// <remarks>The nodes are processes, because the native build could lack code or JSON metadata for any one.</remarks>
[Trait("Speed", "Slow")]
public sealed partial class EveryOperationTests : IAsyncLifetime
{
    private const string Item = "{'pk':{'S':'a'},'color':{'S':'red'},'e':{'L':[{'N':'1'},{'N':'2'}]}}";
    private const string Recovery = "'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':true}";
    private const string Stream = "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_AND_OLD_IMAGES'}";
    private const string AccessKeys =
        $$"""dynamo.dynamodb.access-keys=[{ {{NodeApi.AccessKey}}, may = administer, s3-prefixes = ["s3://data"] }]""";

    private readonly MockServices _mocks = new();
    private readonly NodeApi _us, _eu;

    public EveryOperationTests(ITestOutputHelper output)
    {
        _us = new(new(output, 1) { Environment = _mocks.Environment }, output);
        _eu = new(new(output, 1) { Environment = _mocks.Environment }, output);
    }

    public Task InitializeAsync() => _mocks.Start();

    public Task DisposeAsync() =>
        Task.WhenAll(_us.DisposeAsync().AsTask(), _eu.DisposeAsync().AsTask(), _mocks.DisposeAsync().AsTask());

    [S3ServerFact]
    public async Task Every_operation_succeeds_and_its_background_job_finishes()
    {
        using var s3 = await S3Server.StartAsync("data", "backups");
        await Task.WhenAll(
            _us.Start([
                .. s3.NodeSettings, $"dynamo.offsite.location=\"{Offsite}\"", Peer("eu-west-1", _eu),
                "dynamo.dynamodb.trigger-targets=[loopback]", AccessKeys]),
            _eu.Start(
                $"dynamo.s3.endpoint=\"{_mocks.Url}\"", "dynamo.s3.credential-chain=on", Peer("us-east-1", _us),
                "dynamo.dynamodb.region=eu-west-1", "dynamo.dynamodb.partition-indexes-from=1", AccessKeys));

        // Only a table that is older than the timeline gets a base.
        await Create(_us, "orders");
        await _us.Call("StartOffsite");

        // These mostly wait for background jobs.
        await Task.WhenAll(
            Backfill(_us), Backfill(_eu), Expire(), BackUpAndRestore(), ReadStream(), Trigger(), Replicate(),
            Export(), Import(s3), AssumeRole(), RestoreOffsite());
        await WriteItems();
        foreach (var operation in await Unused()) await _us.CallSamples(operation, "orders");

        Assert.Empty(await Unused());
    }

    private static string Peer(string region, NodeApi node) => $$"""
        dynamo.dynamodb.peers.{{region}}={ endpoints = ["{{node.DynamoDbUrl}}"], access-key { {{NodeApi.AccessKey}} } }
        """;

    // Returns the member that names the table.
    private static async Task<string> Create(NodeApi node, string name)
    {
        await node.CallSamples("CreateTable", name);
        await node.Call("PutItem", $"'TableName':'{name}','Item':{Item}");
        return $"'TableName':'{name}'";
    }

    private static async Task WhenFilled(NodeApi node, string name)
    {
        await node.Call("DescribeTable", $"'TableName':'{name}'", until: "'TableStatus':'ACTIVE'");
        await node.Call("Scan", $"'TableName':'{name}'", until: "'red'");
    }

    private static async Task Backfill(NodeApi node)
    {
        var table = await Create(node, "indexed");
        await node.Call("UpdateTable", table + """
            ,'AttributeDefinitions':[{'AttributeName':'color','AttributeType':'S'}],
            'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'colors','Projection':{'ProjectionType':'ALL'},
              'KeySchema':[{'AttributeName':'color','KeyType':'HASH'}]}}]
            """);
        await node.Call("DescribeTable", table, until: "'IndexStatus':'ACTIVE'");
        await node.Call("Scan", $"{table},'IndexName':'colors'", until: "'red'");
        await node.Call("UpdateTable", table + """
            ,'VectorIndexUpdates':[{'Create':{'IndexName':'EUCLIDEAN','VectorAttribute':{'AttributeName':'e'},
              'Dimensions':2,'DistanceFunction':'EUCLIDEAN','Projection':{'ProjectionType':'ALL'}}}]
            """);
        await node.CallWith("SearchVectors", SampleRequests.Of("SearchVectors", "indexed").First(), until: "'red'");
        await node.Call("DeleteTable", table);
        await node.Call("ListTables", until: "^(?!.*indexed)");
    }

    // The metrics count the calls that the regions send to each other.
    private async Task<List<string>> Unused()
    {
        var metrics = await _us.Get("/metrics") + await _eu.Get("/metrics");
        return [.. ApiOperations.Served.Select(static operation => operation.Name).Except(_us.Called).Except(_eu.Called)
            .Where(name => !Regex.IsMatch(metrics, $"operation=\"{name}\".*outcome=\"ok\""))];
    }

    // The conditions of the sample statements depend on whether the item exists.
    private async Task WriteItems()
    {
        await _us.Call("UpdateContributorInsights", "'TableName':'orders','ContributorInsightsAction':'ENABLE'");
        foreach (var operation in (string[])["ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"])
        {
            foreach (var json in SampleRequests.Of(operation, "orders"))
            {
                await _us.CallSamples(json.Contains("INSERT") ? "DeleteItem" : "PutItem", "orders");
                await _us.CallWith(operation, json);
            }
        }

        await _us.Get("/admin/top", until: "orders");
    }

    private async Task Expire()
    {
        var table = await Create(_eu, "expiring");
        await _eu.Call("PutItem", $$"""
            {{table}},'Item':{'pk':{'S':'a'},'t':{'N':'{{DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 3600}}'} }
            """);
        await _eu.CallSamples("UpdateTimeToLive", "expiring");
        await _eu.Call("Scan", table, until: "'Count':0");
    }

    private async Task BackUpAndRestore()
    {
        var table = await Create(_eu, "saved");
        await _eu.Call("UpdateContinuousBackups", $"{table},{Recovery}");
        var created = await _eu.Call("CreateBackup", $"{table},'BackupName':'nightly'");
        var backup = $"'BackupArn':'{created["BackupDetails"]!["BackupArn"]}'";
        await _eu.Call("DescribeBackup", backup, until: "AVAILABLE");
        await _eu.Call("ListBackups", until: "nightly");
        await _eu.Call("RestoreTableFromBackup", $"{backup},'TargetTableName':'restored'");
        await _eu.Call(
            "RestoreTableToPointInTime",
            "'SourceTableName':'saved','TargetTableName':'rewound','UseLatestRestorableTime':true");
        await WhenFilled(_eu, "restored");
        await WhenFilled(_eu, "rewound");
        await _eu.Call("DeleteBackup", backup);
    }

    private async Task ReadStream()
    {
        var table = await Create(_eu, "streamed");
        await _eu.Call("UpdateTable", $"{table},{Stream}");
        await _eu.CallSamples("DeleteItem", "streamed");
        var stream = $"'StreamArn':'{(await _eu.Call("ListStreams", table))["Streams"]![0]!["StreamArn"]}'";
        var shards = (await _eu.Call("DescribeStream", stream))["StreamDescription"]!["Shards"]!.AsArray();
        await Eventually("a shard has the record", async () =>
        {
            foreach (var shard in shards)
            {
                var start = await _eu.Call(
                    "GetShardIterator", $"{stream},'ShardId':'{shard!["ShardId"]}','ShardIteratorType':'TRIM_HORIZON'");
                var iterator = $"'ShardIterator':'{start["ShardIterator"]}','Limit':10";
                await _eu.Call("Console.SkipToRecentRecords", iterator);
                if ($"{await _eu.Call("GetRecords", iterator)}".Contains("REMOVE")) return true;
            }

            return false;
        });
    }

    private async Task Trigger()
    {
        var table = await Create(_us, "watched");
        var trigger = $"{table},'TriggerName':'hook'";
        await _us.Call("CreateTrigger", $"{trigger},'Url':'{_mocks.Url}/trigger'");
        await Put("delivered");
        await Eventually(() => _mocks.Requests.Any(static request => request.Contains("delivered")));
        await Put(MockServices.Poison);
        var blocked = (await _us.Call("ListTriggers", until: @"'blocked_at':\['"))["Result"]![0]!["blocked_at"]![0];
        await Report("'triggers':.*hook");
        await _us.Call("SkipTriggerRecord", $"{trigger},'SequenceNumber':'{blocked}'");
        await _us.Call("PauseTrigger", trigger);
        var letters = await Create(_us, "letters");
        await _us.Call("UpdateTrigger", $"{trigger},'MaxAttempts':1,'DeadLetterTable':'letters'");
        await _us.Call("ResumeTrigger", trigger);
        await Put($"more {MockServices.Poison}");
        await _us.Call("Scan", letters, until: "hook");
        await _us.Call("DeleteTrigger", trigger);

        Task Put(string key) => _us.Call("PutItem", $"{table},'Item':{{'pk':{{'S':'{key}'}}}}");
    }

    private async Task Replicate()
    {
        var table = await Create(_us, "global");
        await _us.Call("UpdateTable", table + ",'ReplicaUpdates':[{'Create':{'RegionName':'eu-west-1'}}]");
        await WhenFilled(_eu, "global");
        await _eu.Call("PutItem", table + ",'Item':{'pk':{'S':'european'}}");
        await _us.Call("Scan", table, until: "european");
        var barrier = (await _us.Call("AwaitReplicas", table))["Result"]!.ToJsonString();
        await _us.Call("AwaitReplicas", $"{table},'Barrier':{barrier}", until: @"'pending':\[]");
        await _us.CallSamples("PutItem", "global");
        await Eventually(async () => !(await Unused()).Contains("Announce"));

        // A call that is signed for the other region is forwarded or reported, depending on the operation.
        foreach (var operation in (string[])["DescribeContinuousBackups", "GetItem"])
            await _us.CallWith(operation, SampleRequests.Of(operation, "global").First(), region: "eu-west-1");
        await _us.Call("ListMisdirectedClients");
        await _us.Call("DescribeReplicas", table, until: "eu-west-1");
        await Report("'replication':.*eu-west-1");
        await _us.Call("RemoveReplica", $"{table},'RegionName':'eu-west-1'");
        await _eu.Call("PromoteReplica", table, until: "true");
    }

    private async Task Report(string pattern)
    {
        await _us.Get("/admin/tables", until: pattern);
        foreach (var path in (string[])["/admin/node", "/admin/safety", "/metrics"]) await _us.Get(path);
    }
}
