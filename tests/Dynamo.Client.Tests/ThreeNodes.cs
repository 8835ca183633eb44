using Akka.Actor;
using Akka.Configuration;
using Dynamo.Actors.Testing;

namespace Dynamo.Client.Tests;

/// <summary>A three-node cluster and external actor systems, shared by tests that do not stop nodes.</summary>
public sealed class ThreeNodes : IAsyncLifetime
{
    private readonly List<ActorSystem> _outside = [];

    internal LoopbackCluster Cluster { get; } = LoopbackCluster.Of(3);

    /// <summary>An actor system outside the cluster, with the settings that an application would have.</summary>
    public ActorSystem CreateClientSystem(string hocon = "")
    {
        var own = ConfigurationFactory.ParseString("akka.loglevel = ERROR\n" + hocon);
        var system = ActorSystem.Create("shop", own.WithFallback(DynamoClient.DefaultConfig()));
        lock (_outside) _outside.Add(system);
        return system;
    }

    /// <summary>The address of a node, as a contact.</summary>
    public string Contact(int number)
    {
        var endpoint = Cluster.Endpoints[LoopbackCluster.Name(number)];
        return $"{endpoint.Host}:{endpoint.Port}";
    }

    public DynamoClient Client(params int[] contacts) =>
        DynamoClient.Start(CreateClientSystem(), new DynamoClientOptions { Contacts = [.. contacts.Select(Contact)] });

    public Task InitializeAsync() => Cluster.StartAll();

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_outside.Select(static s => s.Terminate()));
        await Cluster.DisposeAsync();
    }
}
