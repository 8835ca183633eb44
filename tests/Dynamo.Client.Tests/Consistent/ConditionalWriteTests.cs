using Akka.Actor;
using Dynamo.Core;
using Dynamo.Embedded;
using static Dynamo.Client.Tests.Consistent.ConsistentCluster;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>Consistent buckets through the client, its actor and the members of an embedded cluster.</summary>
public sealed class ConditionalWriteTests(ConsistentCluster shared) : IClassFixture<ConsistentCluster>
{
    private static readonly Value Text = new() { Body = "1"u8.ToArray() };

    [Fact]
    public async Task Exactly_one_of_concurrent_creates_succeeds()
    {
        await using var first = shared.Cluster.Connect("node1");
        await using var second = shared.Cluster.Connect("node2");
        var results = await Task.WhenAll(
            Enumerable.Range(0, 10).Select(i => (i % 2 == 0 ? first : second).TryCreateAsync(Bucket("names"), "a", i)));
        var winner = Assert.Single(results, static result => result.IsApplied);
        Assert.Equal(Array.IndexOf(results, winner), await first.ReadAsync<int>(Bucket("names"), "a"));
    }

    [Fact]
    public async Task A_replace_or_delete_needs_the_current_version()
    {
        await using var client = shared.Cluster.Connect();
        var bucket = Bucket("versions");
        var absent = await client.ReadEntryAsync<int>(bucket, "k");
        var created = await client.TryReplaceAsync(bucket, "k", 1, absent.Version);
        Assert.False((await client.TryReplaceAsync(bucket, "k", 9, absent.Version)).IsApplied);
        var replaced = await client.TryReplaceAsync(bucket, "k", 2, created.Version!);
        Assert.False((await client.TryReplaceAsync(bucket, "k", 9, created.Version!)).IsApplied);
        Assert.False((await client.TryDeleteAsync(bucket, "k", created.Version!)).IsApplied);
        var entry = await client.ReadEntryAsync<int>(bucket, "k");
        Assert.Equal(2, entry.Value);
        Assert.True((await client.TryDeleteAsync(bucket, "k", entry.Version)).IsApplied);
        var again = await client.TryCreateAsync(bucket, "k", 3);
        Assert.True(created.Revision > 0 && replaced.Revision > created.Revision && again.Revision > replaced.Revision);
        await Assert.ThrowsAsync<ArgumentException>(() => client.TryDeleteAsync(bucket, "k", "not a version!"));
    }

    [Fact]
    public async Task Writes_and_deletes_overwrite()
    {
        await using var client = shared.Cluster.Connect(static o => o with { CoordinateGets = true });
        var bucket = Bucket("overwritten");
        await client.WriteAsync(bucket, "k", 1);
        await client.WriteAsync(bucket, "k", 2);
        Assert.Equal(2, await client.ReadAsync<int>(bucket, "k"));
        Assert.True(Assert.Single(await client.WriteManyAsync<int>(bucket, [new("k", 3)])).IsSuccess);
        Assert.Equal(3, await client.ReadAsync<int>(bucket, "k"));
        await client.DeleteAsync(bucket, "k");
        await client.DeleteAsync(bucket, "k");
        Assert.False((await client.ReadEntryAsync<int>(bucket, "k")).Exists);
    }

    [Fact]
    public async Task Concurrent_updates_are_each_applied_once_without_a_merge_function()
    {
        await using var first = shared.Cluster.Connect("node1");
        await using var second = shared.Cluster.Connect("node3");
        var counts = await Task.WhenAll(Enumerable.Range(0, 40)
            .Select(i => (i % 2 == 0 ? first : second).UpdateAsync<int>(Bucket("counts"), "k", static n => n + 1)));
        Assert.Equal(Enumerable.Range(1, 40), counts.Order());
    }

    [Fact]
    public async Task An_update_and_a_reindex_keep_the_expiry_time_and_metadata()
    {
        await using var client = shared.Cluster.Connect();
        var (bucket, key) = (Bucket("kept"), Key.Of(ConsistentCluster.Type, "kept", "k"));
        var tagged = new Value { Body = Text.Body, Metadata = Value.NoMetadata.Add("owner", "ann") };
        await client.WriteIf(key, tagged, WriteCondition.Absent, options: new() { Ttl = TimeSpan.FromHours(5) });
        await client.UpdateAsync<int>(bucket, "k", static n => n + 1);
        await using var indexing = shared.Cluster.Connect(
            static o => o.Index<int>(ConsistentCluster.Type, "kept", "text", n => $"{n}"));
        Assert.Equal(1, (await indexing.ReindexAsync<int>(bucket)).Rewritten);
        var stored = Assert.Single(Assert.IsType<Found>(await shared.Cluster["node1"].Get(key)).Siblings);
        Assert.Equal("ann", stored.Value!.Metadata["owner"]);
        Assert.Equal(5, Math.Round(TimeSpan.FromMicroseconds(stored.ExpiresAt - stored.Timestamp).TotalHours));
    }

    [Theory]
    [InlineData(TypedBucket.Default)]
    [InlineData(OrdinaryType)]
    public async Task An_ordinary_bucket_rejects_conditions_and_still_needs_a_merge_function(string type)
    {
        await using var client = shared.Cluster.Connect();
        var bucket = BucketName.Of(type, "b");
        var error = await Assert.ThrowsAsync<DynamoException>(() => client.TryCreateAsync(bucket, "k", 1));
        Assert.Contains("consistent=true", error.Message);
        Assert.False(error.MayTakeEffect);
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.UpdateAsync<int>(bucket, "k", static n => n));
    }

    [Fact]
    public async Task Commands_and_members_take_conditions()
    {
        await using var client = shared.Cluster.Connect();
        var (key, member) = (Key.Of(ConsistentCluster.Type, "commands", "k"), shared.Cluster["node2"]);
        var create = new Put(key, Text) { Condition = WriteCondition.Absent };
        var created = await Ask(create);
        Assert.Equal(new ConditionFailed(KeyExists: true), (await Ask(create)).Outcome);
        Assert.IsType<ConditionFailed>(Assert.Single(await client.PutMany([create])).Outcome);
        Assert.IsType<BadRequest>((await Ask(new Put(key, Text))).Outcome);
        Assert.IsType<BadRequest>((await Ask(create with { Condition = (WriteCondition)9 })).Outcome);
        var replaced = Assert.IsType<Stored>(
            await member.WriteIf(key, Text, WriteCondition.Unchanged, created.Context));
        var delete = new Delete(key) { Condition = WriteCondition.Unchanged, Context = created.Context };
        Assert.IsType<ConditionFailed>((await Ask(delete)).Outcome);
        Assert.IsType<Stored>((await Ask(delete with { Context = replaced.Context })).Outcome);
        Assert.IsType<NotFound>(await member.Get(key));

        Task<DynamoReply> Ask(DynamoCommand command) => client.Actor.Ask<DynamoReply>(command, client.Timeout);
    }
}
