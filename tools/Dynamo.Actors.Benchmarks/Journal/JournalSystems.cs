using Akka.Actor;
using Akka.Configuration;
using Dynamo.Persistence;

namespace Dynamo.Actors.Benchmarks.Journal;

/// <summary>Creates actor systems whose persistent actors use Dynamo.</summary>
internal static class JournalSystems
{
    // The journal runs without the replay filter, which costs a message per event.
    public static ActorSystem OnDynamo(string contacts, bool hasGlobalQueries) =>
        ActorSystem.Create("journal", ConfigurationFactory.ParseString($$"""
            akka { loglevel = ERROR, log-dead-letters = off, coordinated-shutdown.run-by-actor-system-terminate = off }
            akka.persistence.journal-plugin-fallback.replay-filter.mode = off
            dynamo.persistence.contacts = "{{contacts}}"
            dynamo.persistence.bucket = "akka"
            dynamo.persistence.global-queries = {{hasGlobalQueries}}
            akka.persistence.journal.plugin = "{{DynamoPersistence.JournalPluginId}}"
            akka.persistence.snapshot-store.plugin = "{{DynamoPersistence.SnapshotPluginId}}"
            """).WithFallback(DynamoPersistence.DefaultConfig()));
}
