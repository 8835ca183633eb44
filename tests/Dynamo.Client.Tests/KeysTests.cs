using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Paged listing of keys and buckets against a real cluster.</summary>
public sealed class KeysTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    // More keys than fit in one page, because each is close to the maximum key length.
    private const int Many = 90;

    [Fact]
    public async Task Every_key_is_listed_once_including_binary_keys_and_across_pages()
    {
        await using var client = nodes.Client(1, 2);
        await Ready(client);
        var keys = Enumerable.Range(0, Many)
            .Select(static i => Key.Of("long", new string((char)('a' + (i % 26)), 4090) + i)).ToHashSet();
        Assert.True(Key.TryCreate("long", [0xFF, 0x00], out var odd, out _));
        keys.Add(odd);
        var written = await Task.WhenAll(keys.Select(key => client.Put(key, new Value())));
        Assert.All(written, static w => Assert.True(w.IsSuccess));
        var found = new List<Key>();
        await foreach (var key in client.Keys("long")) found.Add(key);
        Assert.Equal(keys.Count, found.Count);
        Assert.True(keys.SetEquals(found));
        var buckets = new List<string>();
        await foreach (var bucket in client.Buckets()) buckets.Add(bucket);
        Assert.Single(buckets, "long");
    }

    [Fact]
    public async Task An_abandoned_listing_leaves_no_request_in_flight()
    {
        await using var client = nodes.Client(1);
        await Ready(client);
        for (var i = 0; i < Many; i++) await client.Put(Key.Of("left", new string('k', 4090) + i), new Value());
        await foreach (var first in client.Keys("left"))
        {
            Assert.Equal("left", first.Bucket);
            break;
        }

        using var cancelled = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
        {
            await foreach (var _ in client.Keys("left", cancelled.Token)) await cancelled.CancelAsync();
        });
        await Eventually(
            "no request is in flight",
            () => Enumerable.Range(1, 3).All(i => nodes.Cluster[i].RequestsInFlight == 0),
            TimeSpan.FromSeconds(30));
    }

    private static Task Ready(DynamoClient client) =>
        NewCluster.WhenServed(async () => Assert.Empty(await client.Keys("nothing").ToListAsync()));
}
