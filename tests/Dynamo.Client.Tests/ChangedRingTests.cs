using Akka.Actor;
using Akka.Configuration;
using Dynamo.Actors;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using static Dynamo.Core.MembershipChange;

namespace Dynamo.Client.Tests;

/// <summary>A client started before a ring change routes each request to the current owner. Section 6.4.</summary>
/// <remarks>
/// The periodic refresh is set to one hour, so the client learns of a new ring only because responses show that its
/// ring is stale.
/// </remarks>
[Trait("Speed", "Slow")]
public sealed class ChangedRingTests
{
    private const int Keys = 60;
    private static readonly ChangeOrigin Origin = new(LoopbackCluster.Name(1), "test", default);

    [Fact]
    public async Task A_client_follows_the_ring_through_a_join_and_the_departure_of_its_only_contact()
    {
        await using var cluster = LoopbackCluster.WithJoiners(3, 1);
        await cluster.StartAll();
        var system = ActorSystem.Create(
            "shop", ConfigurationFactory.ParseString("akka.loglevel = ERROR").WithFallback(DynamoClient.DefaultConfig()));
        var contact = cluster.Endpoints[LoopbackCluster.Name(1)];
        var client = DynamoClient.Start(
            system, new DynamoClientOptions { Contacts = [$"{contact.Host}:{contact.Port}"], RingRefresh = TimeSpan.FromHours(1) });
        await Put(client, "old");
        await cluster.Start(4);
        await Commit(cluster[1], new Join(new RingMember(LoopbackCluster.Name(4)), Origin));
        await Eventually("all nodes use the four-node ring", () => IsSettled(cluster, 1, 1, 2, 3, 4));
        await Eventually("each put goes to the owner in the four-node ring", () => GoesToOwners(cluster, client, 1, 2, 3, 4));

        await Commit(cluster[2], new Leave(LoopbackCluster.Name(1), Origin));
        await Eventually("the remaining nodes use the three-node ring", () => IsSettled(cluster, 2, 2, 3, 4));
        await Eventually("each put goes to the owner in the ring without node1", () => GoesToOwners(cluster, client, 2, 3, 4));
        await cluster.Kill(1);
        await Put(client, "new");
        for (var i = 0; i < Keys; i++) Assert.NotEmpty((await client.Get("b", $"k{i}")).Siblings);
        await system.Terminate();
    }

    [Fact]
    public async Task A_contact_that_is_not_a_member_directs_the_client_to_the_members()
    {
        await using var cluster = LoopbackCluster.WithJoiners(1, 1);
        await cluster.Start(1);
        await cluster.Start(2);
        using var system = ActorSystem.Create("shop", "akka.loglevel = ERROR");
        var contact = cluster.Endpoints[LoopbackCluster.Name(2)];
        await using var client = DynamoClient.Start(
            system, new DynamoClientOptions { Contacts = [$"{contact.Host}:{contact.Port}"], Timeout = TimeSpan.FromSeconds(30) });
        Assert.IsType<Stored>((await client.Put("b", "k", "milk"u8.ToArray())).Outcome);
        await system.Terminate();
    }

    // Puts every key once. Returns whether each node coordinated exactly the keys of which it is the first owner.
    private static bool GoesToOwners(LoopbackCluster cluster, DynamoClient client, params int[] members)
    {
        var before = members.ToDictionary(static i => i, i => Coordinated(cluster[i]));
        Put(client, "again").GetAwaiter().GetResult();
        var ring = cluster[members[0]].View.Ring;
        return members.All(i => Coordinated(cluster[i]) - before[i] == Enumerable.Range(0, Keys).Count(
            k => ring.OwnerOf(ring.PartitionOf(Key.Of("b", $"k{k}"))) == LoopbackCluster.Name(i)));
    }

    private static long Coordinated(DynamoSystem node) => node.Counters().GetValueOrDefault(CounterNames.NodePuts);

    private static async Task Put(DynamoClient client, string text)
    {
        for (var i = 0; i < Keys; i++)
        {
            var read = await client.Get("b", $"k{i}");
            var response = await client.Put("b", $"k{i}", System.Text.Encoding.UTF8.GetBytes(text), read.Context);
            Assert.IsType<Stored>(response.Outcome);
        }
    }

    private static bool IsSettled(LoopbackCluster cluster, int version, params int[] nodes) => nodes.All(
        i => cluster[i].View.Rings is { Next: null, Settled.Number: var number } && number == version);

    private static async Task Commit(DynamoSystem node, MembershipChange change)
    {
        Assert.Equal("", await node.Stage(change, force: false));
        Assert.Equal("", (await node.Commit(static _ => ""))!.Item2);
    }
}
