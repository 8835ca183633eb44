using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Api;

/// <summary>An update keeps an object's expiry time exactly, whatever its latency and the client's clock.</summary>
public sealed class KeptExpiryTests(SharedCluster shared) : IClassFixture<SharedCluster>
{
    private static readonly WriteOptions OneHour = new() { Ttl = TimeSpan.FromHours(1) };

    // With one owner, two of the nodes reserve no version and request the dot from it.
    [Theory]
    [InlineData("update", 3, false)]
    [InlineData("update", 1, false)]
    [InlineData("write-back", 3, false)]
    [InlineData("write-back", 1, false)]
    [InlineData("update", 3, true)]
    [InlineData("update", 1, true)]
    [InlineData("transaction", 3, true)]
    [InlineData("transaction", 1, true)]
    public async Task The_expiry_time_is_unchanged(string call, int nVal, bool isConsistent)
    {
        var type = $"{call}-{nVal}-{isConsistent}";
        var properties = new BucketProperties { NVal = nVal, Consistent = isConsistent, Ttl = TimeSpan.FromDays(1) };
        await shared.Cluster.CreateBucketType(type, properties);
        foreach (var node in shared.Cluster.Nodes)
        {
            var key = Key.Of(type, "b", "k");
            var (bucket, name) = (key.Bucket, key.NameText);
            await using var client = shared.Cluster.Connect(
                node.Name.Name, o => o.Merge<string[]>(type, "b", SharedCluster.Union) with { Time = new SlowClock() });
            await client.WriteAsync<string[]>(bucket, name, ["milk"], OneHour);
            if (call == "write-back")
                await client.Put(key, new Value { Body = "[]"u8.ToArray() }, options: OneHour.ToPutOptions());
            var before = await client.ReadEntryAsync<string[]>(bucket, name);

            await (call switch
            {
                "update" => client.UpdateAsync<string[]>(bucket, name, static _ => ["salt"]),
                "write-back" => client.Get(key, writeBack: true),
                _ => client.TransactAsync([(bucket, name)], tx => tx.Write<string[]>(bucket, name, ["salt"])),
            });

            var after = await client.ReadEntryAsync<string[]>(bucket, name);
            Assert.NotEqual(before.Version, after.Version);
            Assert.Equal(before.ExpiresAt!.Value, after.ExpiresAt);
        }
    }

    [Theory]
    [InlineData(Expiry.ExactLevel - 1, 0)]
    [InlineData(Expiry.ExactLevel, 7)]
    public void Until_an_upgrade_is_finalized_a_write_carries_only_the_TTL(int level, long expiresAt)
    {
        var (key, value) = (Key.Of("accounts", "b", "k"), new Value());
        var options = new PutOptions { Ttl = OneHour.Ttl, ExpiresAt = 7 };
        var driver = new RouterDriver().AtLevel(level);

        driver.Request(RouterDriver.Write(context: true) with { Options = options }, "put");
        driver.Request(new ConsistentWriteRequest(key, value, WriteCondition.None, options), "consistent");
        driver.Request(
            new CommitRequest([new(key, ActionKind.Put, Value: value) { Ttl = OneHour.Ttl, ExpiresAt = 7 }]));

        Assert.Equal(Enumerable.Repeat((OneHour.Ttl, expiresAt), 3), driver.Sent.Select(static s => s.Request switch
        {
            PutRequest put => (put.Options.Ttl, put.Options.ExpiresAt),
            ConsistentWriteRequest write => (write.Options.Ttl, write.Options.ExpiresAt),
            CommitRequest { Actions: [var action] } => (action.Ttl, action.ExpiresAt),
            _ => default,
        }));
    }

    [Theory]
    [InlineData(-2, true)]
    [InlineData(0, false)]
    [InlineData(6, true)]
    public void An_expiry_time_that_would_look_like_the_TTL_of_the_bucket_is_not_used(int offsetSeconds, bool isKept)
    {
        var (bucket, now) = (new BucketProperties { Ttl = OneHour.Ttl }, new Instant(1));
        var at = (now + OneHour.Ttl!.Value + TimeSpan.FromSeconds(offsetSeconds)).Microseconds;

        Assert.Equal(isKept ? at : 0, Expiry.KeptBy(at, bucket, now));
    }

    private sealed class SlowClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => System.GetUtcNow() - TimeSpan.FromSeconds(20);
    }
}
