using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Dynamo.Client;

namespace Dynamo.Coordination;

/// <summary>The clients that an actor system's leases share, since sharding creates a lease for each shard.</summary>
internal sealed class LeaseClients(ActorSystem system) : IExtension
{
    private readonly Dictionary<string, IDynamoClient> _byContacts = new(StringComparer.Ordinal);
    private volatile IDynamoClient? _supplied;

    public static LeaseClients Of(ActorSystem system) => system.WithExtension<LeaseClients, Provider>();

    /// <summary>Sets the client for leases that are configured without contacts.</summary>
    public void Supply(IDynamoClient client) => _supplied = client;

    /// <summary>Starts the client for a lease's contacts in the background, so that it connects early.</summary>
    public void Connect(IReadOnlyList<string> contacts)
    {
        if (contacts.Count == 0) return;

        // The split-brain resolver creates its lease while the system starts, which must not wait for a client.
        _ = Task.Run(() =>
        {
            try
            {
                For(contacts);
            }
            catch (Exception fault) when (fault is ArgumentException or InvalidOperationException)
            {
                system.Log.Error("The lease's Dynamo client could not be started. {0}", fault.Message);
            }
        });
    }

    /// <summary>Returns the client for a lease's contacts. One that is started here stops with the system.</summary>
    /// <exception cref="ConfigurationException">There are no contacts, and no client was supplied.</exception>
    public IDynamoClient For(IReadOnlyList<string> contacts)
    {
        if (contacts.Count == 0)
            return _supplied ?? FindHostClient() ?? throw new ConfigurationException(
                $"The lease has no Dynamo cluster. Set {DynamoLease.ConfigPath}.contacts, or call "
                + "DynamoLease.UseClient.");
        lock (_byContacts)
        {
            var key = string.Join(' ', contacts);
            if (!_byContacts.TryGetValue(key, out var client))
                _byContacts[key] = client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = contacts });
            return client;
        }
    }

    private IDynamoClient? FindHostClient() =>
        system.Settings.Setup.Get<LeaseClientSetup>() is { HasValue: true, Value: var setup }
            ? setup.FindClient(system)
            : null;

    private sealed class Provider : ExtensionIdProvider<LeaseClients>
    {
        public override LeaseClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}

/// <summary>The source of a host's client, which is available before the host's startup actions have run.</summary>
internal sealed class LeaseClientSetup(Func<ActorSystem, IDynamoClient?> findClient) : Setup
{
    public IDynamoClient? FindClient(ActorSystem system) => findClient(system);
}
