using Akka.Actor;
using Akka.Configuration;
using Dynamo.Client;

namespace Dynamo.Persistence;

/// <summary>The Akka.Persistence plugins that store events and snapshots in a Dynamo cluster.</summary>
/// <remarks>
/// Add <see cref="DefaultConfig"/> as a fallback to the actor system's configuration, and set:
/// <code>
/// dynamo.persistence.contacts = ["127.0.0.1:18098"]
/// akka.persistence.journal.plugin = "akka.persistence.journal.dynamo"
/// akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.dynamo"
/// </code>
/// </remarks>
public static class DynamoPersistence
{
    /// <summary>The configuration path of the settings that the plugins share.</summary>
    public const string ConfigPath = "dynamo.persistence";

    /// <summary>The plugin ID of the journal.</summary>
    public const string JournalPluginId = "akka.persistence.journal.dynamo";

    /// <summary>The plugin ID of the snapshot store.</summary>
    public const string SnapshotPluginId = "akka.persistence.snapshot-store.dynamo";

    // One circuit breaker serves all entities, and also counts the failures of single ones, such as a lost race with
    // another incarnation. With Akka's defaults, ten of those would stop the journal for 30 seconds.
    private const string Defaults = """
        dynamo.persistence {
          contacts = []
          bucket-type = journals
          bucket = akka
          max-value-bytes = 1048576
          global-queries = off
          causal-order = off
        }
        akka.persistence.journal.dynamo {
          class = "Dynamo.Persistence.DynamoJournal, Dynamo.Persistence"
          serializer = ""
          circuit-breaker { max-failures = 100, call-timeout = 25s, reset-timeout = 1s }
          replay-filter.mode = off
        }
        akka.persistence.snapshot-store.dynamo {
          class = "Dynamo.Persistence.DynamoSnapshotStore, Dynamo.Persistence"
          serializer = ""
          circuit-breaker { max-failures = 100, call-timeout = 25s, reset-timeout = 1s }
        }
        akka.persistence.query.journal.dynamo {
          class = "Dynamo.Persistence.DynamoReadJournalProvider, Dynamo.Persistence"
          write-plugin = "akka.persistence.journal.dynamo"
          refresh-interval = 1s
        }
        """;

    /// <summary>Returns the fallback configuration that defines the plugins. It does not select them.</summary>
    public static Config DefaultConfig() => ConfigurationFactory.ParseString(Defaults);

    /// <summary>Makes the plugins that are configured without <c>contacts</c> use an existing client.</summary>
    /// <remarks>Call it before the first persistent actor starts. The client must outlive the actor system.</remarks>
    public static void UseClient(ActorSystem system, IDynamoClient client)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(client);
        PluginContext.Of(system).Supply(client);
    }
}
