using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Dynamo.Hosting;
using Dynamo.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Dynamo.Client.Tests.Journal;

/// <summary>Several calls of <c>WithDynamoPersistence</c> for one actor system.</summary>
[Collection(nameof(JournalCluster))]
public sealed class NamedPluginTests(JournalCluster shared)
{
    [Fact]
    public async Task A_named_plugin_has_its_own_bucket_adapters_read_journal_and_health_checks()
    {
        var named = new DynamoPersistenceOptions
        {
            PluginIdentifier = "sharding",
            Bucket = "named",
            GlobalQueries = true,
            IsDefaultPlugin = false,
            ConfigureJournal = static j => j.AddWriteEventAdapter<Tagger>("tagger", [typeof(string)]).WithHealthCheck(),
            ConfigureSnapshotStore = static store => store.WithHealthCheck(),
        };
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IDynamoClient>(shared.Client).AddHealthChecks();
        builder.Services.AddAkka("app", akka => akka.AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend)
            .WithDynamoPersistence(new() { Bucket = "unnamed" }).WithDynamoPersistence(named));
        using var host = builder.Build();
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();

        await Use("unnamed", "", "");
        await Use("named", named.ToJournalOptions().PluginId, named.ToSnapshotOptions().PluginId);

        var events = system.ReadJournalFor<DynamoReadJournal>("akka.persistence.query.journal.sharding")
            .CurrentEventsByTag("tag-e", Offset.NoOffset()).RunAsAsyncEnumerable(system.Materializer());
        Assert.Equal(["tag-e"], (await events.SingleAsync()).Tags);
        var health = host.Services.GetRequiredService<HealthCheckService>();
        await Eventually("both checks pass", async () =>
            await health.CheckHealthAsync() is { Status: HealthStatus.Healthy, Entries.Count: 2 });
        await host.StopAsync();

        async Task Use(string name, string journal, string snapshots)
        {
            var entity = new EntityRef(system.ActorOf(Props.Create(() => new Entity(name, journal, snapshots))));
            await entity.Persist("event");
            await entity.Snapshot();
            var keys = await shared.Client.ListKeysAsync(BucketName.Sorted(JournalCluster.Type, name)).ToListAsync();
            string[] marker = name == "named" ? ["queries/log"] : [];
            Assert.Equal([$"{name}/head", $"{name}/snapshot-{1:D19}", .. marker], keys.Order());
        }
    }

    [Theory]
    [InlineData("dynamo", false, "its own PluginIdentifier")]
    [InlineData("sharding", true, "IsDefaultPlugin")]
    [InlineData("dynamo.x", false, "only letters")]
    public void A_call_that_would_redirect_existing_entities_is_rejected(string name, bool isDefault, string expected)
    {
        var akka = new AkkaConfigurationBuilder(new ServiceCollection(), "app")
            .WithDynamoPersistence().WithDynamoPersistence();

        var failure = Assert.Throws<ConfigurationException>(() =>
            akka.WithDynamoPersistence(new() { PluginIdentifier = name, Bucket = "b", IsDefaultPlugin = isDefault }));

        Assert.Contains(expected, failure.Message);
    }
}

/// <summary>Tags an event with its first character, and on reading splits it at each plus sign.</summary>
internal sealed class Tagger : IEventAdapter
{
    public string Manifest(object evt) => "";

    public object ToJournal(object evt) => new Tagged(evt, new List<string> { $"tag-{((string)evt)[0]}" });

    public IEventSequence FromJournal(object evt, string manifest) =>
        EventSequence.Create(((string)evt).Split('+').ToArray<object>());
}
