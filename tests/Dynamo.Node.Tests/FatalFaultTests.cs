using System.Net;
using Akka.Actor;
using Dynamo.Actors;
using Dynamo.Telemetry;

namespace Dynamo.Node.Tests;

[Trait("Speed", "Slow")]
public sealed class FatalFaultTests
{
    [Theory]
    [InlineData("/user/dynamo/consensus")]
    [InlineData("/user/dynamo/replicas/*")]
    public async Task A_node_stops_when_an_essential_actor_dies(string path)
    {
        await using var table = await TableNode.Start();
        await Eventually("a replica has started", async () =>
        {
            using var value = new StringContent("value");
            using var put = await TableNode.Http.PutAsync(new Uri($"{table.Node.Url}/buckets/b/keys/k?w=1"), value);
            return put.IsSuccessStatusCode;
        });

        table.Node.Actors.ActorSystem.ActorSelection(path).Tell(Kill.Instance);

        await AssertFailed(table, path.TrimEnd('*'));
    }

    [Fact]
    public async Task A_node_survives_the_restart_of_an_actor_unless_it_has_run_out_of_memory()
    {
        await using var table = await TableNode.Start();
        _ = table.Node.Actors.Commit(static _ => throw new InvalidOperationException());
        Assert.NotNull(await table.Node.Actors.Membership());

        _ = table.Node.Actors.Commit(static _ => throw new InsufficientMemoryException());

        await AssertFailed(table, "/user/dynamo/ring has run out of memory");
    }

    [Fact]
    public async Task A_node_ignores_an_actor_of_the_application_that_has_run_out_of_memory()
    {
        await using var table = await TableNode.Start();

        foreach (var actor in (string[])["dynamo-app", "dynamo#1"])
        {
            table.Node.Actors.ActorSystem.EventStream.Publish(new Akka.Event.Error(
                new InsufficientMemoryException(), $"akka://dynamo/user/{actor}", typeof(ActorBase), "Failed."));
        }

        await AssertFailed(table, "/user/dynamo#1 has run out of memory");
    }

    private static async Task AssertFailed(TableNode table, string cause)
    {
        await Eventually("the actors have stopped", () => table.Node.Actors.ActorSystem.WhenTerminated.IsCompleted);
        Assert.Contains(cause, (await Assert.ThrowsAsync<NodeFailedException>(() => table.Node.Ended)).Message);
        await table.WhenLogged(EventNames.Fault);
        string[] probes = [$"{table.Node.Url}/health/live", $"{table.Node.Url}/health/ready", table.Node.DynamoDbUrl];
        foreach (var url in probes)
        {
            using var health = await TableNode.Http.GetAsync(new Uri(url));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, health.StatusCode);
            Assert.Contains(cause, await health.Content.ReadAsStringAsync());
        }

        await table.Node.Drain();
    }
}
