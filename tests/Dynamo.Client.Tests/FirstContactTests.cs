using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Cluster discovery and validation of the client's options.</summary>
public sealed class FirstContactTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_reachable_contact_is_enough(bool clusterClient)
    {
        await using var client = DynamoClient.Start(nodes.CreateClientSystem(), new DynamoClientOptions
        {
            Contacts = ["127.0.0.1:1", nodes.Contact(2)],
            UseClusterClient = clusterClient,
            Timeout = TimeSpan.FromSeconds(30),
        });
        Assert.IsType<Stored>((await client.Put("contact", $"{clusterClient}", "milk"u8.ToArray())).Outcome);
        Assert.Equal("milk", (await client.Get("contact", $"{clusterClient}")).Text);
    }

    [Fact]
    public async Task Without_a_reachable_contact_a_request_fails_as_NotReady_within_its_timeout()
    {
        await using var client = DynamoClient.Start(
            nodes.CreateClientSystem(), new DynamoClientOptions { Contacts = ["127.0.0.1:1"], Timeout = TimeSpan.FromSeconds(1) });
        Assert.IsType<NotReady>((await client.Put("b", "k", "milk"u8.ToArray())).Outcome);
    }

    [Fact]
    public void All_invalid_options_are_reported_together()
    {
        var fault = Assert.Throws<ArgumentException>(() => DynamoClient.Start(nodes.CreateClientSystem(), new DynamoClientOptions
        {
            Contacts = ["no where"],
            Timeout = TimeSpan.Zero,
            MaxInFlight = 0,
        }));
        Assert.Contains("no where", fault.Message);
        Assert.Contains("Timeout", fault.Message);
        Assert.Contains("MaxInFlight", fault.Message);
    }

    [Theory]
    [InlineData("")]
    [InlineData("akka.actor.provider = local")]
    [InlineData("akka { actor.provider = remote, remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }")]
    public async Task The_client_works_in_any_actor_system(string settings)
    {
        using var plain = ActorSystem.Create("plain", "akka.loglevel = ERROR\n" + settings);
        await using var client = DynamoClient.Start(plain, new DynamoClientOptions { Contacts = [nodes.Contact(1)] });
        var key = $"plain {settings.Length}";
        Assert.IsType<Stored>((await client.Put("contact", key, "milk"u8.ToArray())).Outcome);
        Assert.Equal("milk", (await client.Get("contact", key)).Text);
        await plain.Terminate();
    }
}
