using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Dynamo.Persistence;

namespace Dynamo.Actors.Benchmarks.Journal;

/// <summary>Actor systems whose persistent actors use Dynamo or PostgreSQL.</summary>
internal static class JournalSystems
{
    // Both journals run without the replay filter, which costs a message per event.
    private const string Common = """
        akka { loglevel = ERROR, log-dead-letters = off, coordinated-shutdown.run-by-actor-system-terminate = off }
        akka.persistence.journal-plugin-fallback.replay-filter.mode = off
        """;

    public static ActorSystem OnDynamo(string contacts, bool hasGlobalQueries, string bucket = "akka") =>
        Create(DynamoPersistence.DefaultConfig(), $"""
            dynamo.persistence.contacts = "{contacts}"
            dynamo.persistence.bucket = "{bucket}"
            dynamo.persistence.global-queries = {hasGlobalQueries}
            akka.persistence.journal.plugin = "{DynamoPersistence.JournalPluginId}"
            akka.persistence.snapshot-store.plugin = "{DynamoPersistence.SnapshotPluginId}"
            """);

    public static ActorSystem OnPostgres(string connectionString)
    {
        // The plugin is not referenced at compile time, where its System.Linq.Async would clash with the framework's.
        var plugin = Assembly.Load("Akka.Persistence.Sql");
        return Create(ConfigurationFactory.FromResource("Akka.Persistence.Sql.persistence.conf", plugin), $$"""
            akka.persistence.journal {
              plugin = "akka.persistence.journal.sql"
              sql { connection-string = "{{connectionString}}", provider-name = "PostgreSQL.15", auto-initialize = on }
            }
            akka.persistence.snapshot-store.plugin = "akka.persistence.no-snapshot-store"
            """);
    }

    private static ActorSystem Create(Config defaults, string hocon) =>
        ActorSystem.Create("journal", ConfigurationFactory.ParseString($"{Common}\n{hocon}").WithFallback(defaults));
}
