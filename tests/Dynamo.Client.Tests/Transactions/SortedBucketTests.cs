using Dynamo.Client.Tests.Consistent;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Transactions;

/// <summary>Sorted keys through the client, on an embedded cluster.</summary>
public sealed class SortedBucketTests(ConsistentCluster shared) : IClassFixture<ConsistentCluster>
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    private string Bucket => BucketName.Sorted(ConsistentCluster.Type, _name);

    [Theory]
    [InlineData("ann", "")]
    [InlineData("a/b%2F%", "c/d%2F")]
    public void A_key_splits_into_the_parts_that_were_joined(string partitionKey, string sortKey)
    {
        var key = SortedKey.Of(partitionKey, sortKey);
        Assert.Equal((partitionKey, sortKey), SortedKey.Split(key));
        Assert.Equal(Core.Key.OfSorted(ConsistentCluster.Type, _name, partitionKey, sortKey), Core.Key.Of(Bucket, key));
    }

    [Fact]
    public async Task Streams_and_pages_return_what_bounds_prefix_and_direction_select()
    {
        await using var client = shared.Cluster.Connect();
        string[] keys = ["", "a", "a/1", "ab", "b", "ba", "c", "ü"];
        foreach (var key in keys.Append("deleted")) await client.WriteAsync(Bucket, SortedKey.Of("a/n", key), key);
        foreach (var other in (string[])["a", "a/", "a/nn"])
            await client.WriteAsync(Bucket, SortedKey.Of(other, "b"), "");
        await client.DeleteAsync(Bucket, SortedKey.Of("a/n", "deleted"));
        var all = new RangeQuery("a/n");
        (RangeQuery Query, string[] Expected)[] cases =
        [
            (all, keys),
            (all with { From = "ab", To = "ba" }, ["ab", "b", "ba"]),
            (all with { From = "a", To = "ba", ExcludeFrom = true, ExcludeTo = true }, ["a/1", "ab", "b"]),
            (all with { StartsWith = "a" }, ["a", "a/1", "ab"]),
            (all with { StartsWith = "b", From = "b0", To = "z" }, ["ba"]),
            (all with { To = "" }, [""]),
            (all with { To = "", ExcludeTo = true }, []),
            (all with { From = "c", To = "a" }, []),
            (new RangeQuery("nobody"), []),
        ];
        foreach (var (ascending, expected) in cases)
        {
            await Check(ascending, expected);
            await Check(ascending with { Descending = true }, [.. expected.AsEnumerable().Reverse()]);
        }

        async Task Check(RangeQuery query, string[] expected)
        {
            var streamed = await client.ReadRangeAsync<string>(Bucket, query).ToListAsync();
            Assert.Equal(expected, streamed.Select(static entry => SortedKey.Split(entry.Key).SortKey));
            string? continuation = null;
            foreach (var chunk in expected.Chunk(2).DefaultIfEmpty([]))
            {
                var page = await client.ReadRangePageAsync<string>(Bucket, query, 2, continuation);
                Assert.Equal(chunk, page.Items.Select(static entry => entry.Value));
                continuation = page.Continuation;
            }

            Assert.Null(continuation);
        }
    }

    [Fact]
    public async Task A_page_is_full_even_if_the_node_returns_it_in_parts()
    {
        await using var client = shared.Cluster.Connect();
        for (var i = 0; i < 40; i++)
            await client.WriteAsync(Bucket, SortedKey.Of("p", $"{i:D2}"), new byte[i < 5 ? 600_000 : 1]);

        var page = await client.ReadRangePageAsync<byte[]>(Bucket, new RangeQuery("p"), 6);

        Assert.Equal(["p/00", "p/01", "p/02", "p/03", "p/04", "p/05"], page.Items.Select(static entry => entry.Key));
        Assert.True((await client.TryDeleteAsync(Bucket, page.Items[0].Key, page.Items[0].Version)).IsApplied);
        Assert.Equal(
            39, await client.ReadRangeAsync<byte[]>(Bucket, new RangeQuery("p") { Descending = true }).CountAsync());
    }

    [Fact]
    public async Task Invalid_keys_queries_and_continuations_are_rejected()
    {
        await using var client = shared.Cluster.Connect();
        foreach (var key in (string[])["p/1", "p/2"]) await client.WriteAsync(Bucket, key, 1);
        var query = new RangeQuery("p");
        var token = (await client.ReadRangePageAsync<int>(Bucket, query, 1)).Continuation!;

        await Rejects("continuation", Bucket, query with { Descending = true }, token);
        await Rejects("continuation", Bucket, new RangeQuery("q"), token);
        await Rejects("continuation", Bucket, query, token[1..]);
        await Rejects("query", Bucket, new RangeQuery(""));
        await Rejects("query", Bucket, query with { From = new string('x', 1025) });
        await Rejects("bucket", ConsistentCluster.Bucket(_name), query);
        Assert.Contains(
            "no '/'", (await Assert.ThrowsAsync<DynamoException>(() => client.WriteAsync(Bucket, "p", 1))).Message);
        var ordinary = BucketName.Sorted(ConsistentCluster.OrdinaryType, "b");
        await Assert.ThrowsAsync<DynamoException>(() => client.WriteAsync(ordinary, "p/1", 1));
        await Assert.ThrowsAsync<DynamoException>(() => client.ReadRangePageAsync<int>(ordinary, query, 1));

        Task Rejects(string parameter, string bucket, RangeQuery invalid, string? continuation = null) =>
            Assert.ThrowsAsync<ArgumentException>(
                parameter, () => client.ReadRangePageAsync<int>(bucket, invalid, 1, continuation));
    }

    [Fact]
    public async Task Listings_indexes_and_watches_report_the_sorted_keys_that_a_transaction_writes()
    {
        await using var client = shared.Cluster.Connect(o => o.Index<Item>(Bucket, "color", static item => item.Color));
        await client.Admin.SetBucketPropertiesAsync(Bucket, static properties => properties with { Watch = true });
        using var stop = new CancellationTokenSource(DefaultLimit);
        await using var changes = client.WatchValuesAsync<Item>(Bucket, SortedKey.Of("ann", ""), null, stop.Token)
            .GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());

        await client.TryCommitAsync(
            new DynamoTransaction().Create(Bucket, "bob/1", new Item("blue")).Create(Bucket, "ann/1", new Item("red")));

        while (changes.Current is not { Exists: true }) Assert.True(await changes.MoveNextAsync());
        Assert.Equal(("ann/1", new Item("red")), (changes.Current.Key, changes.Current.Value));
        Assert.Equal(["ann/1", "bob/1"], await client.ListKeysAsync(Bucket).Order().ToListAsync());
        await Eventually("the index has the key", async () =>
            await client.FindAsync<Item>(Bucket, new IndexQuery("color", "blue")).ToListAsync() is [{ Key: "bob/1" }]);
        var sorted = await client.SortedBuckets(ConsistentCluster.Type).ToListAsync();
        Assert.Contains(_name, sorted);
        Assert.DoesNotContain("", sorted);
        Assert.Empty(await client.Buckets(ConsistentCluster.Type).ToListAsync());
    }

    private sealed record Item(string Color);
}
