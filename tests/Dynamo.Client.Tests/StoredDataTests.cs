using System.Text.Json;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests;

/// <summary>Data types over the wire, in a real cluster.</summary>
public sealed class StoredDataTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    [Fact]
    public async Task Two_clients_change_one_set_and_one_map()
    {
        await using var alice = nodes.Client(1);
        await using var bob = nodes.Client(2);
        await alice.Set("carts", "shared").Add("milk");
        var seen = await bob.Set("carts", "shared").Get();
        await alice.Set("carts", "shared").Add(["milk", "bread"]);
        await bob.Set("carts", "shared").AsOf(seen).Remove("milk");
        Assert.Equal(["bread", "milk"], await alice.Set("carts", "shared").Get());
        Assert.True(await bob.Set("carts", "shared").Contains("bread"));

        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => (i % 2 == 0 ? alice : bob).Map("people", "shared")
            .Update(p => p.Set("seen").Add($"{i}").Counter("visits").Increment())));
        var person = await bob.Map("people", "shared").Get();
        Assert.Equal((20, 20), (person.Set("seen").Count, person.Counter("visits")));
        await alice.Counter("visits", "shared").Increment(3);
        Assert.Equal(3, await bob.Counter("visits", "shared").Get());
    }

    [Fact]
    public async Task A_set_of_ten_thousand_elements_supports_observed_removes()
    {
        await using var client = nodes.Client(1);
        var set = client.Set("carts", "large");
        List<string> items = [.. Enumerable.Range(0, 10_000).Select(static i => $"item {i:00000}")];
        await set.Add(items);
        var seen = await set.Get();
        Assert.Equal(items, seen);
        Assert.True(seen.Version.Length > ContextCodec.MaxTokenBytes, "The context should exceed the limit for plain keys.");
        await set.AsOf(seen).Remove("item 00007");
        Assert.False(await set.Contains("item 00007"));
        Assert.True(await set.Contains("item 00008"));
    }

    [Fact]
    public async Task A_serialized_map_equals_the_JSON_of_the_HTTP_API()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, HttpPort = 0, Partitions = 8 });
        var map = cluster["node1"].Map("people", "alice");
        Assert.Equal("""{"type":"map","value":{}}""", JsonSerializer.Serialize(await map.Get(), JsonSerializerOptions.Web));
        await map.Update(static p => p.Register("name").Assign("Ann").Counter("visits").Increment(3).Set("tags").Add("new")
            .Flag("vip").Enable().Map("home").Register("city").Assign("Oslo"));
        using var http = new HttpClient();
        var shown = await http.GetStringAsync(new Uri(cluster["node1"].Url + "/buckets/people/datatypes/alice"));
        var returned = JsonSerializer.Serialize(await map.Get(), JsonSerializerOptions.Web);
        Assert.Equal(shown, returned);
        // A context that a web page sends back is accepted.
        using var page = JsonDocument.Parse(returned);
        await map.Update(static p => p.Set("tags").Add("old"));
        await map.AsOf(page.RootElement.GetProperty("context").GetString()!).Delete();
        Assert.Equal(["old"], (await map.Get()).Set("tags"));
    }

    [Fact]
    public async Task Updates_can_be_cancelled_and_a_failure_names_the_key()
    {
        await using var client = nodes.Client(1);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => client.Set("carts", "alice").Add("milk", new CancellationToken(canceled: true)));
        var impossible = new PutOptions { W = QuorumSize.Of(5) };
        var failed = await Assert.ThrowsAsync<DynamoException>(
            () => client.Set("carts", "alice").Add("milk", impossible));
        Assert.Equal(Key.Of("carts", "alice"), failed.Key);
        Assert.StartsWith("carts/alice: ", failed.Message, StringComparison.Ordinal);
    }
}
