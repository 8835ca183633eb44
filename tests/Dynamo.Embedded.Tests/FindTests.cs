using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Embedded.Tests;

/// <summary>Secondary index queries on an embedded cluster.</summary>
public sealed class FindTests
{
    [Fact]
    public async Task Every_node_finds_all_writes_while_one_node_is_down()
    {
        await using var cluster = EmbeddedCluster.Start(nodes: 4);
        for (var i = 0; i < 40; i++)
        {
            var person = new Value().WithIndex("age_int", i).WithIndex("city_bin", i % 2 == 0 ? "Oslo" : "Rome");
            Assert.True((await cluster[$"node{1 + (i % 4)}"].Put(Key.Of("people", $"p{i:00}"), person)).IsSuccess);
        }

        var seen = (Found)await cluster["node1"].Get("people", "p04");
        await cluster["node2"].Put(Key.Of("people", "p04"), new Value().WithIndex("city_bin", "Rome"), seen.Context);
        await cluster["node3"].Delete("people", "p06");
        cluster.Kill("node4");
        foreach (var node in (string[])["node1", "node2", "node3"])
        {
            var ages = cluster[node].Find("people", "age_int", "3", "8").Select(static found => found.Term);
            Assert.Equal(["3", "5", "7", "8"], await ages.ToListAsync());
            Assert.Equal(18, await cluster[node].Find("people", "city_bin", "Oslo").CountAsync());
        }

        var down = await Assert.ThrowsAsync<DynamoException>(
            async () => await cluster["node4"].Find("people", "age_int", "3").CountAsync());
        Assert.Contains("is down", down.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_typed_bucket_has_its_own_indexes()
    {
        await using var cluster = EmbeddedCluster.Start(nodes: 3);
        await cluster.CreateBucketType("shop", BucketProperties.Standard);
        var key = Key.Of("shop", "people", "ann");
        await cluster["node1"].Put(key, new Value().WithIndex("age_int", 41));
        var typed = cluster["node2"].Find(TypedBucket.Name("shop", "people"), "age_int", "41");
        Assert.Equal([new FoundKey("41", key)], await typed.ToListAsync());
        Assert.Empty(await cluster["node2"].Find("people", "age_int", "41").ToListAsync());
    }
}
