using System.Collections.Concurrent;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Http;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb.Tests;

public sealed class CallAuditTests : IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _log = [];
    private TestCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await TestCluster.StartAsync(options => options with
    {
        Nodes = 1,
        DynamoDbAccessKeys = [new("test", Right.Administer) { Secret = "test", Tables = ["table-*"] }],
        Log = logged => _log.Enqueue(EventText.Line(LogFormat.Text, default, logged)),
    });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task An_administrative_call_is_logged_with_what_it_changes()
    {
        var client = _cluster.Clients[0];
        var all = new Amazon.DynamoDBv2.Model.Projection { ProjectionType = "ALL" };
        var table = await _cluster.CreateTable("S", request => request.GlobalSecondaryIndexes =
            [new() { IndexName = "by-sk", KeySchema = [new("sk", "HASH")], Projection = all }]);

        await Update(new() { GlobalSecondaryIndexUpdates = [new() { Delete = new() { IndexName = "by-sk" } }] });
        await Expect("outcome=ok caller=key:test", "GlobalSecondaryIndexUpdates.Delete.IndexName=by-sk");
        await Update(new() { DeletionProtectionEnabled = false });
        await Expect("action=UpdateTable", "DeletionProtectionEnabled=false");
        await Update(new() { TableClass = TableClass.STANDARD_INFREQUENT_ACCESS });
        await Expect("action=UpdateTable", "TableClass=STANDARD_INFREQUENT_ACCESS");
        foreach (var enabled in (string[])["true", "false"])
        {
            await client.UpdateContinuousBackupsAsync(new()
            {
                TableName = table,
                PointInTimeRecoverySpecification = new() { PointInTimeRecoveryEnabled = bool.Parse(enabled) },
            });
            await Expect($"target={table}", $"PointInTimeRecoveryEnabled={enabled}");
        }

        Task Update(UpdateTableRequest request)
        {
            request.TableName = table;
            return client.UpdateTableAsync(request);
        }
    }

    [Fact]
    public async Task The_denied_statements_of_a_successful_batch_are_logged_with_their_tables()
    {
        string[] tables = [await _cluster.CreateTable(), "salaries", "invoices"];
        var statements = tables.Select(
            static table => new BatchStatementRequest { Statement = $"SELECT * FROM \"{table}\" WHERE pk = 'a'" });

        var batch = await _cluster.Clients[0].BatchExecuteStatementAsync(new() { Statements = [.. statements] });

        Assert.Equal([null, "AccessDenied", "AccessDenied"], batch.Responses.Select(static r => r.Error?.Code.Value));
        await Expect("access_denied", "target=salaries,invoices outcome=AccessDeniedException caller=key:test");
    }

    private Task Expect(params string[] parts) =>
        Eventually($"{parts[^1]} is logged", () => _log.Any(line => parts.All(line.Contains)));
}
