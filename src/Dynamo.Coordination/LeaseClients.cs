using Akka.Actor;
using Akka.Configuration;
using Dynamo.Client;

namespace Dynamo.Coordination;

/// <summary>The clients that an actor system's leases share, since sharding creates a lease for each shard.</summary>
internal sealed class LeaseClients(ActorSystem system) : IExtension
{
    private readonly Dictionary<string, IDynamoClient> _byContacts = new(StringComparer.Ordinal);
    private IDynamoClient? _supplied;

    public static LeaseClients Of(ActorSystem system) => system.WithExtension<LeaseClients, Provider>();

    /// <summary>Sets the client for leases that are configured without contacts.</summary>
    public void Supply(IDynamoClient client)
    {
        lock (_byContacts) _supplied = client;
    }

    /// <summary>Returns the client for a lease's contacts. One that is started here stops with the system.</summary>
    /// <exception cref="ConfigurationException">There are no contacts, and no client was supplied.</exception>
    public IDynamoClient For(IReadOnlyList<string> contacts)
    {
        lock (_byContacts)
        {
            if (contacts.Count == 0)
                return _supplied ?? throw new ConfigurationException(
                    $"The lease has no Dynamo cluster. Set {DynamoLease.ConfigPath}.contacts, or call "
                    + "DynamoLease.UseClient.");
            var key = string.Join(' ', contacts);
            if (!_byContacts.TryGetValue(key, out var client))
                _byContacts[key] = client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = contacts });
            return client;
        }
    }

    private sealed class Provider : ExtensionIdProvider<LeaseClients>
    {
        public override LeaseClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
