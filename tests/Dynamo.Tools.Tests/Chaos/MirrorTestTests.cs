using Dynamo.Chaos.Watching;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Chaos.Tests;

/// <summary>The check behind <c>chaos --watch</c>, on an embedded cluster.</summary>
[Trait("Speed", "Slow")]
public sealed class MirrorTestTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("accounts")]
    public async Task A_mirror_equals_the_store_and_a_missed_write_is_found(string? consistentType)
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            Partitions = 8,
            HttpPort = 0,
            Settings = NodeSettings.Standard with { MaxClockSkew = TimeSpan.Zero },
        });
        await cluster.WhenConnected();
        if (consistentType is not null)
            await cluster.CreateBucketType(consistentType, new BucketProperties { Consistent = true });
        using var bucket = new WatchedBucket(
            [.. cluster.Nodes.Select(static node => node.Url)], new SocketsHttpHandler(), consistentType);
        using var test = new MirrorTest(bucket);
        await test.Start(seed: 1, default);
        await Fleet.Until(() => Task.FromResult(test.IsConclusive), "some kinds of writes are missing", default);
        await test.StopWriting();

        Assert.Empty(await test.Check(TimeSpan.FromSeconds(60), static _ => { }, default));

        // The check has stopped the mirror.
        Assert.True(await bucket.Put(0, "k1", number: 0, ttlSeconds: 0));
        var finding = Assert.Single(await test.Check(TimeSpan.Zero, static _ => { }, default));
        Assert.Contains("k1 is [value-0]", finding, StringComparison.Ordinal);
    }
}
