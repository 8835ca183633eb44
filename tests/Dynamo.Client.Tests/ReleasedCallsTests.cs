using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>
/// Calls written before cancellation tokens and typed calls existed still compile and store the same bytes.
/// </summary>
public sealed class ReleasedCallsTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    [Fact]
    public async Task Released_call_signatures_keep_their_behaviour()
    {
        await using var client = nodes.Client(1);
        var key = Key.Of("released", "k");
        byte[] bytes = [1, 2, 3];
        await client.Put("released", "k", bytes);
        await client.Put("released", "k", bytes, default);
        await client.Put("released", "k", bytes, default, default);
        await client.Put("released", "k", bytes, context: default, options: null);
        await client.Put(key, new Value { Body = bytes });
        await client.Put(key, new Value { Body = bytes }, default);
        await client.Put(key, new Value { Body = bytes }, default, default);
        Assert.Equal(7, (await client.Get("released", "k")).Siblings.Length);
        Assert.Equal(Enumerable.Repeat(bytes, 7), (await client.Get("released", "k", default)).Siblings.Select(static s => s.Value!.Body.ToArray()));
        var siblings = (await client.Get("released", "k", default, default, default)).Siblings;
        Assert.Equal([Value.DefaultContentType], siblings.Select(static s => s.Value!.ContentType).Distinct());
        Assert.True((await client.Get(key)).IsSuccess);
        Assert.True((await client.Get(key, default)).IsSuccess);
        Assert.True((await client.Get(key, default, writeBack: true, coordinate: null)).IsSuccess);
        Assert.True((await client.Delete("released", "k")).IsSuccess);
        Assert.True((await client.Delete("released", "k", default)).IsSuccess);
        Assert.True((await client.Delete(key, default, default)).IsSuccess);
        await client.Increment("visits", "k");
        await client.Increment("visits", "k", default);
        await client.Increment("visits", "k", 2, default);
        await client.Increment(Key.Of("visits", "k"), 3, default);
        Assert.Equal(6, (await client.Get("visits", "k")).Count);
    }
}
