using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Dynamo.Persistence;
using static Dynamo.Client.Tests.Journal.EntityRef;

namespace Dynamo.Client.Tests.Journal;

/// <content>Event adapters and named plugins, judged by what the application recovers.</content>
public sealed partial class JournalImportTests
{
    private const string NamedJournal = "akka.persistence.journal.named";
    private const string NamedSnapshots = "akka.persistence.snapshot-store.named";
    private const string NamedPlugins = $$"""
        {{NamedJournal}} { class = "Dynamo.Persistence.DynamoJournal, Dynamo.Persistence", bucket = imported }
        {{NamedSnapshots}} { class = "Dynamo.Persistence.DynamoSnapshotStore, Dynamo.Persistence", bucket = imported }
        """;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Splitting_upcasting_and_dropping_adapters_apply_once(bool isOnTarget)
    {
        await Restart(UpcasterOn(SqlJournal) + (isOnTarget ? UpcasterOn(DynamoPersistence.JournalPluginId) : ""));
        await OnSql("a").Persist("noise", "opened", "amount 5", "noise", "retired", "legacy", "plain", "noise");
        string[] expected = ["opened", "booked 100", "amount 500", "noise", "current", "plain"];
        Assert.Equal(expected, (await OnSql("a").State()).Events);

        await Import("a");
        await Import("a");

        var queried = await _app.Collect(_app.Queries.CurrentAllEvents(Offset.NoOffset()));
        Assert.Equal(expected, queried.Select(static e => e.Event));
        await AssertContinues("a", expected, 8);
    }

    [Fact]
    public async Task An_adapter_or_a_snapshot_that_only_the_target_has_fails_the_import()
    {
        await Restart(UpcasterOn(DynamoPersistence.JournalPluginId));
        foreach (var changed in (string[])["opened", "amount 5", "noise"])
        {
            await OnSql(changed).Persist("plain", changed);
            Assert.Contains("event 2 (String)", await Fails(PersistenceFault.ImportFailed, Import(changed)));
        }

        await OnSql("a").Persist("plain");
        await (await _app.Start("a")).Snapshot();
        Assert.Contains("snapshot 0 differs", await Fails(PersistenceFault.ImportFailed, Import("a")));
    }

    [Fact]
    public async Task Targets_that_are_not_set_are_the_default_plugins_of_the_actor_system()
    {
        await Restart($$"""
            {{NamedPlugins}}
            akka.persistence { journal.plugin = {{NamedJournal}}, snapshot-store.plugin = {{NamedSnapshots}} }
            """);
        var entity = OnSql("a");
        await entity.Persist("x");
        await entity.Snapshot();
        await entity.Persist("y");
        await entity.Delete(1);

        await Import("a");

        await AssertContinues("a", ["x", "y"], 2);
    }

    [Fact]
    public async Task An_ambiguous_target_is_rejected()
    {
        await Restart(NamedPlugins);
        await OnSql("b").Persist("x");
        var import = new JournalImport
        {
            SourceJournal = SqlJournal,
            SourceSnapshotStore = SqlSnapshots,
            SourceReadJournal = null,
            TargetJournal = NamedJournal,
        };

        var failure = await Assert.ThrowsAsync<ConfigurationException>(() => import.RunAsync(_app.System, ["b"]));
        Assert.Contains(NamedSnapshots, failure.Message);

        await Restart($"{NamedPlugins}\nakka.persistence.journal.plugin = {SqlJournal}");
        Assert.Contains(NamedJournal, (await Assert.ThrowsAsync<ConfigurationException>(() => Import("b"))).Message);
    }

    private static string UpcasterOn(string journal) => $$"""
        {{journal}} {
          event-adapters.upcaster = "{{typeof(Upcaster).FullName}}, Dynamo.Client.Tests"
          event-adapter-bindings { "System.String" = upcaster }
        }

        """;
}

/// <summary>A read adapter whose results change, vanish or fail when it is applied to them again.</summary>
internal sealed class Upcaster : IReadEventAdapter
{
    public IEventSequence FromJournal(object evt, string manifest) => evt switch
    {
        "opened" => EventSequence.Create("opened", "booked 100"),
        "amount 5" or "amount 500" => EventSequence.Single($"{evt}00"),
        "noise" => EventSequence.Empty,
        "retired" => EventSequence.Single("noise"),
        "legacy" => EventSequence.Single("current"),
        "current" => throw new FormatException("This event is never stored."),
        _ => EventSequence.Single(evt),
    };
}
