using Dynamo.Actors.Testing;
using Dynamo.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Dynamo.Hosting.Tests;

/// <summary>Three in-process nodes, shared by tests that do not stop them.</summary>
public sealed class Nodes : IAsyncLifetime
{
    internal LoopbackCluster Cluster { get; } = LoopbackCluster.Of(3);

    public string[] Contacts => [.. Cluster.Endpoints.Values.Select(static e => $"{e.Host}:{e.Port}")];

    /// <summary>The services of an application with a client.</summary>
    public ServiceProvider Services(Action<IServiceCollection> add, Func<DynamoClientOptions, DynamoClientOptions>? configure = null)
    {
        var options = new DynamoClientOptions { Contacts = Contacts };
        var services = new ServiceCollection().AddLogging().AddDynamoClient(configure is null ? options : configure(options));
        add(services);
        return services.BuildServiceProvider();
    }

    public Task InitializeAsync() => Cluster.StartAll();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}
