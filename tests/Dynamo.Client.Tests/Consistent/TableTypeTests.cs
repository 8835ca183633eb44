using Akka.Actor;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>The client and actor messages can read the bucket type of the DynamoDB tables, but not change it.</summary>
public sealed class TableTypeTests(ConsistentCluster shared) : IClassFixture<ConsistentCluster>, IAsyncLifetime
{
    private const string ReadOnly = "read-only in other APIs";
    private static readonly Key Token = Key.Of(TableType.Name, "tokens", "k");
    private static readonly Value Text = new() { Body = "1"u8.ToArray() };

    public async Task InitializeAsync() =>
        Assert.IsType<CurrentProperties>(await shared.Cluster["node1"].Port.Execute(TableType.Creation));

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task The_client_cannot_write_or_set_properties()
    {
        await using var client = shared.Cluster.Connect();
        var bucket = BucketName.Of(TableType.Name, "tokens");

        Assert.Contains(ReadOnly, await ErrorOf(client.WriteAsync(bucket, "k", 1)));
        Assert.Contains(ReadOnly, await ErrorOf(client.DeleteAsync(bucket, "k")));
        var captured = new RawBytes(Text.Body) { Capture = new Capture(new LogId(1, Shards: 1)) };
        Assert.Contains(ReadOnly, await ErrorOf(
            client.TryCreateAsync(BucketName.Sorted(TableType.Name, "items"), "p/k", captured)));
        Assert.Contains("cannot be changed", await ErrorOf(
            client.Admin.SetBucketPropertiesAsync(bucket, static old => old with { Ttl = TimeSpan.FromMinutes(1) })));
        Assert.False((await client.ReadEntryAsync<int>(bucket, "k")).Exists);

        static async Task<string> ErrorOf(Task call) => (await Assert.ThrowsAnyAsync<Exception>(() => call)).Message;
    }

    [Fact]
    public async Task Actor_messages_cannot_write_or_commit()
    {
        await using var client = shared.Cluster.Connect();
        DynamoCommand[] commands =
        [
            new Put(Token, Text) { Condition = WriteCondition.None },
            new Delete(Token) { Condition = WriteCondition.None },
            new Commit(new TransactionAction(Token, ActionKind.Put, Value: Text)),
        ];
        foreach (var command in commands)
        {
            var reply = await client.Actor.Ask<DynamoReply>(command, client.Timeout);
            Assert.Contains(ReadOnly, Assert.IsType<BadRequest>(reply.Outcome).Reason);
        }
    }
}
