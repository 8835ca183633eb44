using Dynamo.Actors;
using Dynamo.Actors.Testing;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>A client in the actor system of a node.</summary>
public sealed class LocalNodeClientTests
{
    [Fact]
    public async Task The_local_node_coordinates_all_requests_and_replicates_them_to_the_others()
    {
        await using var cluster = LoopbackCluster.Of(4);
        await cluster.StartAll();
        await using var client = DynamoClient.Start(cluster[1].ActorSystem, new DynamoClientOptions { Contacts = [cluster[1].Address] });
        for (var i = 0; i < 40; i++)
        {
            Assert.IsType<Stored>((await client.Put("b", $"k{i}", BitConverter.GetBytes(i))).Outcome);
            Assert.IsType<Found>(await cluster[2 + (i % 3)].Execute(new GetRequest(Key.Of("b", $"k{i}"), GetOptions.None)));
        }

        Assert.Equal(40, cluster[1].Counters()["node_puts_total"]);
        Assert.Equal(0, cluster[2].Counters()["node_puts_total"]);
    }
}
