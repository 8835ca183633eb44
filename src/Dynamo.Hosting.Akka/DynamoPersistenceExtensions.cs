using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Dynamo.Client;
using Dynamo.Persistence;

namespace Dynamo.Hosting;

/// <summary>Akka.Hosting extension methods that store an actor system's persistent actors in Dynamo.</summary>
public static class DynamoPersistenceExtensions
{
    private static readonly ConditionalWeakTable<AkkaConfigurationBuilder, List<DynamoPersistenceOptions>> Registered =
        [];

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
    /// <exception cref="ConfigurationException">The options conflict with those of an earlier call.</exception>
    public static AkkaConfigurationBuilder WithDynamoPersistence(
        this AkkaConfigurationBuilder builder, DynamoPersistenceOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        options = options?.Copy() ?? new DynamoPersistenceOptions();
        Register(Registered.GetOrCreateValue(builder), options);
        var (journal, snapshots) = (options.ToJournalOptions(), options.ToSnapshotOptions());
        return builder
            .WithJournalAndSnapshot(journal, snapshots, options.ConfigureJournal, options.ConfigureSnapshotStore)
            .AddHocon(DynamoPersistence.DefaultConfig(), HoconAddMode.Append)
            .AddSetup(new PersistenceClientSetup(FindClient))
            .WithActors((system, _) => Verify(system, journal.PluginId, snapshots.PluginId));
    }

    // Later HOCON overrides earlier HOCON, so existing entities would silently recover from an empty bucket.
    private static void Register(List<DynamoPersistenceOptions> earlier, DynamoPersistenceOptions options)
    {
        var name = options.PluginIdentifier;
        if (string.IsNullOrEmpty(name) || !name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
            throw new ConfigurationException($"The PluginIdentifier '{name}' must have only letters, digits, - and _.");
        if (earlier.Find(other => other.PluginIdentifier == name) is { } same && options.Relocates(same))
            throw new ConfigurationException(
                $"WithDynamoPersistence was called twice for the plugin '{name}', with different contacts or buckets. "
                + "Give the second call its own PluginIdentifier, or remove one call.");
        if (options.IsDefaultPlugin
            && earlier.Find(other => other.IsDefaultPlugin && other.PluginIdentifier != name) is { } current)
            throw new ConfigurationException(
                $"The plugins '{current.PluginIdentifier}' and '{name}' cannot both be the default. Set "
                + "IsDefaultPlugin to false for one of them.");
        earlier.Add(options);
    }

    private static IDynamoClient? FindClient(ActorSystem system) =>
        system.FindDynamoClient() ?? DependencyResolver.For(system).Resolver.GetService<IDynamoClient>();

    // Otherwise a wrong setting would show only as a failed recovery of the first persistent actor.
    private static void Verify(ActorSystem system, params string[] plugins)
    {
        foreach (var plugin in plugins)
            PluginContext.Of(system).ClientFor(PluginSettings.Of(system, plugin).Contacts);
    }
}
