using Akka.Actor;
using Akka.Configuration;
using Dynamo.Client;

namespace Dynamo.Actors.Benchmarks;

/// <summary>A client with its own actor system.</summary>
internal sealed class ConnectedClient : IAsyncDisposable
{
    private readonly ActorSystem _system;

    public ConnectedClient(DynamoClientOptions options, string host = "127.0.0.1")
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = ERROR, actor.provider = local }
            akka.remote.dot-netty.tcp.hostname = "{{host}}"
            """);
        _system = ActorSystem.Create("load", config.WithFallback(DynamoClient.DefaultConfig()));
        Client = DynamoClient.Start(_system, options);
    }

    public DynamoClient Client { get; }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        _system.Dispose();
    }
}
