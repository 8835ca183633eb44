using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>The state that the journals, snapshot stores and read journals of an actor system share.</summary>
internal sealed class PluginContext(ActorSystem system) : IExtension
{
    private readonly Dictionary<string, IDynamoClient> _byContacts = new(StringComparer.Ordinal);
    private volatile IDynamoClient? _supplied;

    /// <summary>The snapshot loads of the recoveries that have not yet replayed their events.</summary>
    public RecentCache<SnapshotLoad> SnapshotLoads { get; } = new(static _ => 0);

    public static PluginContext Of(ActorSystem system) => system.WithExtension<PluginContext, Provider>();

    /// <summary>Sets the client for plugins that are configured without contacts.</summary>
    public void Supply(IDynamoClient client) => _supplied = client;

    /// <summary>Returns the client for a plugin's contacts. One that is started here stops with the system.</summary>
    /// <exception cref="ConfigurationException">There are no contacts, and no client was supplied.</exception>
    public IDynamoClient ClientFor(IReadOnlyList<string> contacts)
    {
        if (contacts.Count == 0)
            return _supplied ?? FindHostClient() ?? throw new ConfigurationException(
                $"The persistence plugin has no Dynamo cluster. Set {DynamoPersistence.ConfigPath}.contacts, or call "
                + "DynamoPersistence.UseClient or, with Akka.Hosting, WithDynamoClient.");
        lock (_byContacts)
        {
            var key = string.Join(' ', contacts);
            if (!_byContacts.TryGetValue(key, out var client))
                _byContacts[key] = client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = contacts });
            return client;
        }
    }

    private IDynamoClient? FindHostClient() =>
        system.Settings.Setup.Get<PersistenceClientSetup>() is { HasValue: true, Value: var setup }
            ? setup.FindClient(system)
            : null;

    private sealed class Provider : ExtensionIdProvider<PluginContext>
    {
        public override PluginContext CreateExtension(ExtendedActorSystem system) => new(system);
    }
}

/// <summary>The result of loading a snapshot, which the journal checks if the events after it are deleted.</summary>
/// <param name="SequenceNr">The loaded snapshot's sequence number, or 0 if none was found.</param>
/// <param name="SelectAgain">Returns the sequence number that the same criteria select now, or 0.</param>
internal sealed record SnapshotLoad(long SequenceNr, Func<Task<long>> SelectAgain);

/// <summary>The source of a host's client, which is available before the host's startup actions have run.</summary>
internal sealed class PersistenceClientSetup(Func<ActorSystem, IDynamoClient?> findClient) : Setup
{
    public IDynamoClient? FindClient(ActorSystem system) => findClient(system);
}
