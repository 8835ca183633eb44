using Akka.Persistence;
using Dynamo.Embedded;
using Dynamo.Persistence;
using Dynamo.Testing;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <summary>The plugins while nodes are unresponsive or down, and the settings that limit the damage.</summary>
[Collection(nameof(JournalCluster))]
public sealed class JournalOutageTests(JournalCluster shared)
{
    [Fact]
    public async Task Two_unanswered_writes_time_out_within_the_5_seconds_that_sharding_allows()
    {
        await using var app = new Application(
            shared.Client, "akka.persistence.journal.dynamo.circuit-breaker.call-timeout = 25s");
        var entity = await app.Start("unanswered");
        app.InterceptWrite("head", static _ => throw Application.Unknown());

        await entity.Persist("a");

        var timeouts = app.Arguments.OfType<WriteOptions>().Take(2).Select(static o => o.Timeout?.TotalSeconds);
        Assert.Equal([1, 2], timeouts);
    }

    [Fact]
    public async Task Without_a_majority_a_write_fails_before_its_timeout_and_the_plugins_are_not_healthy()
    {
        await using var cluster = EmbeddedCluster.Start(new EmbeddedOptions { Partitions = 8 });
        await using var client = cluster.Connect();
        await using var app = new Application(
            client, "akka.persistence.journal.dynamo.circuit-breaker.call-timeout = 1h");
        var entity = await app.Start("a");
        await entity.Persist("a");
        await WhenHealthIs(app, PersistenceHealthStatus.Healthy);

        cluster.Kill("node2");
        cluster.Kill("node3");

        Assert.Contains("majority", await Fails(PersistenceFault.Unavailable, entity.Persist("b")));
        await WhenHealthIs(app, PersistenceHealthStatus.Degraded);
    }

    [Fact]
    public async Task A_wrong_contact_is_named_and_the_plugins_are_unhealthy()
    {
        var contact = $"127.0.0.1:{FreePorts.Next(1)[0]}";
        await using var app = new Application(shared.Client, $"dynamo.persistence.contacts = \"{contact}\"");

        var health = await Akka.Persistence.Persistence.Instance.Apply(app.System).CheckJournalHealthAsync("");

        Assert.Equal(PersistenceHealthStatus.Unhealthy, health.Status);
        Assert.Contains(contact, health.Description);
        Assert.DoesNotContain("every member", health.Description);
    }

    [Fact]
    public async Task A_second_section_has_a_circuit_breaker_that_tolerates_failures_of_single_entities()
    {
        await using var app = new Application(shared.Client, """
            akka.persistence.journal {
              plugin = akka.persistence.journal.second
              second { class = "Dynamo.Persistence.DynamoJournal, Dynamo.Persistence", bucket = second }
            }
            """);
        await (await app.Start("intact")).Persist("a");
        await shared.Client.TryCreateAsync(
            BucketName.Sorted(JournalCluster.Type, "second"), SortedKey.Of("foreign", "head"), "text");

        for (var i = 0; i < 15; i++) await Fails(PersistenceFault.UnknownFormat, app.Start("foreign"));

        Assert.Equal(["a"], (await app.Recover("intact")).Events);
    }

    private static Task WhenHealthIs(Application app, PersistenceHealthStatus status)
    {
        var plugins = Akka.Persistence.Persistence.Instance.Apply(app.System);
        return Eventually($"the plugins are {status}", async () =>
            (await plugins.CheckJournalHealthAsync("")).Status == status
            && (await plugins.CheckSnapshotStoreHealthAsync("")).Status == status);
    }
}
