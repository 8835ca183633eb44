using Akka.Actor;
using Akka.Configuration;
using Dynamo.Client;

namespace Dynamo.Actors.Benchmarks;

/// <summary>A client on the loopback interface with its own actor system, and so its own connections.</summary>
internal sealed class ConnectedClient : IAsyncDisposable
{
    private readonly ActorSystem _system;
    private readonly DynamoClientOptions _options;

    public ConnectedClient(string[] contacts, DynamoClientTls? tls = null)
    {
        var config = ConfigurationFactory.ParseString("""
            akka { loglevel = ERROR, actor.provider = local }
            akka.remote.dot-netty.tcp.hostname = "127.0.0.1"
            """);
        _system = ActorSystem.Create("load", config.WithFallback(DynamoClient.DefaultConfig()));
        _options = new DynamoClientOptions { Contacts = contacts, Tls = tls };
        Client = DynamoClient.Start(_system, _options);
    }

    public DynamoClient Client { get; }

    /// <summary>Starts an independent client, which stops with the actor system.</summary>
    public DynamoClient StartAnother() => DynamoClient.Start(_system, _options);

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        _system.Dispose();
    }
}
