using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using Dynamo.Client;
using Dynamo.Persistence;

namespace Dynamo.Hosting;

/// <summary>Akka.Hosting extension methods that store an actor system's persistent actors in Dynamo.</summary>
public static class DynamoPersistenceExtensions
{
    /// <summary>Adds the journal, the snapshot store and the read journal.</summary>
    /// <remarks>
    /// <code>
    /// akka.WithDynamoClient(configuration.GetSection("Dynamo")).WithDynamoPersistence();
    /// </code>
    /// Without contacts of their own, the plugins use the client from <c>WithDynamoClient</c>, or else the registered
    /// <see cref="IDynamoClient"/>. If there is none, or a setting is invalid, the actor system fails to start.
    /// </remarks>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="options">The plugins' settings, or null for the defaults.</param>
    public static AkkaConfigurationBuilder WithDynamoPersistence(
        this AkkaConfigurationBuilder builder, DynamoPersistenceOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddHocon((options ?? new DynamoPersistenceOptions()).ToConfig(), HoconAddMode.Prepend)
            .AddHocon(DynamoPersistence.DefaultConfig(), HoconAddMode.Append)
            .AddSetup(new PersistenceClientSetup(FindClient))
            .WithActors(static (system, _) => Verify(system));
    }

    private static IDynamoClient? FindClient(ActorSystem system) =>
        system.FindDynamoClient() ?? DependencyResolver.For(system).Resolver.GetService<IDynamoClient>();

    // Otherwise a wrong setting would show only as a failed recovery of the first persistent actor.
    private static void Verify(ActorSystem system)
    {
        foreach (var plugin in (string[])[DynamoPersistence.JournalPluginId, DynamoPersistence.SnapshotPluginId])
            PluginContext.Of(system).ClientFor(PluginSettings.Of(system, plugin).Contacts);
    }
}
