using Akka.Actor;
using Dynamo.Core;
using Dynamo.Embedded;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;

namespace Dynamo.Client.Tests.Api;

/// <summary>The result of <see cref="BucketName.Of"/> is accepted wherever a bucket is named.</summary>
public sealed class TypedBucketNameTests(SharedCluster shared) : IClassFixture<SharedCluster>
{
    private static readonly string Bucket = BucketName.Of("shop", "b");

    [Fact]
    public void Keys_and_commands_accept_it()
    {
        DynamoCommand[] commands =
        [
            new Get(Bucket, "k"), new Put(Bucket, "k", "text"), new Put(Bucket, "k", new byte[1]),
            new Delete(Bucket, "k"), new Increment(Bucket, "k"),
        ];
        Assert.All(commands, static command => Assert.Equal(Key.Of("shop", "b", "k"), command.Key));
    }

    [Fact]
    public void Other_names_with_the_marker_are_still_invalid()
    {
        string[] names =
        [
            TypedBucket.OfType("shop"), TypedBucket.ActivationOf("shop"), TypedBucket.OfType("") + "b", Bucket[..3],
            Bucket[..1], Bucket + Bucket,
        ];
        Assert.All(names, static name => Assert.Throws<ArgumentException>(() => Key.Of(name, "k")));
    }

    [Fact]
    public async Task Data_types_low_level_calls_listings_and_the_cache_accept_it()
    {
        await using var client = shared.Cluster.Connect();
        await client.Admin.EnsureBucketTypeAsync("shop");
        await client.DataTypes.Set(Bucket, "set").AddAsync("milk");
        Assert.True(await client.DataTypes.Set("shop", "b", "set").ContainsAsync("milk"));
        Assert.IsType<Stored>((await client.Put(Bucket, "k", "tea"u8.ToArray())).Outcome);
        Assert.Equal("tea", (await client.Actor.Ask<DynamoReply>(new Get(Bucket, "k"))).Text);
        Assert.IsType<Found>(await shared.Cluster["node1"].Get(Bucket, "k"));
        Assert.Contains(Key.Of("shop", "b", "k"), await client.Keys(Bucket).ToListAsync());

        await using var services = new ServiceCollection().AddLogging().UseEmbeddedDynamo(shared.Cluster)
            .AddDynamoClient(new DynamoClientOptions { Contacts = [] }).AddDynamoDistributedCache(Bucket)
            .BuildServiceProvider();
        await services.GetRequiredService<IDistributedCache>().SetStringAsync("cached", "coffee");
        Assert.IsType<Found>((await client.Get(Key.Of("shop", "b", "cached"))).Outcome);
    }
}
