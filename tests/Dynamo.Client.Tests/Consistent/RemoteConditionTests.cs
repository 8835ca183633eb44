using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Dynamo.Coordination;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>Conditional commands and leases on nodes that are reached over the network.</summary>
[Trait("Speed", "Slow")]
public sealed class RemoteConditionTests : IAsyncLifetime
{
    private readonly ActorApiCluster _cluster = new();
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("dynamo-");
    private readonly List<SqliteEngine> _stores = [];

    public Task InitializeAsync()
    {
        // Consistent types need stores that sync to disk.
        foreach (var name in (string[])["1", "2", "3"])
            _stores.Add(SqliteEngine.Open(new SqliteOptions { Folder = _data.CreateSubdirectory(name).FullName }));
        _cluster.Nodes.OpenStore = number => _stores[number - 1];
        return _cluster.InitializeAsync();
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        foreach (var store in _stores) store.Dispose();
        _data.Delete(recursive: true);
    }

    [Fact]
    public async Task Conditions_hold_on_every_route_and_a_lease_connects_to_its_contacts()
    {
        await Eventually(
            "the protocol level allows consistent types",
            async () => await _cluster.Nodes[1].SetProperties(TypedBucket.OfType("locks"), ConsistentCluster.Properties) == "",
            ActorApiCluster.Timeout);
        foreach (var route in Enum.GetValues<Route>())
        {
            var key = Key.Of("locks", "b", $"{route}");
            await Eventually(
                $"{key} can be read", async () => (await _cluster.Ask(route, new Get(key))).IsSuccess, ActorApiCluster.Timeout);
            var create = new Put(key, new Value { Body = "1"u8.ToArray() }) { Condition = WriteCondition.Absent };
            var created = await _cluster.Ask(route, create);
            Assert.Equal(WriteCondition.Absent, Assert.IsType<Put>(created.Command).Condition);
            Assert.Equal(new ConditionFailed(KeyExists: true), (await _cluster.Ask(route, create)).Outcome);
            var delete = new Delete(key) { Condition = WriteCondition.Unchanged, Context = created.Context };
            Assert.IsType<Stored>((await _cluster.Ask(route, delete)).Outcome);
            Assert.Equal(new ConditionFailed(KeyExists: false), (await _cluster.Ask(route, delete)).Outcome);
            await AssertTransactions(route, key);
        }

        var config = ConfigurationFactory.ParseString($"""
            akka.loglevel = ERROR
            dynamo.lease.contacts = ["{_cluster.Nodes[1].Address}", "{_cluster.Nodes[2].Address}"]
            """);
        using var system = ActorSystem.Create("leases", config.WithFallback(DynamoLease.DefaultConfig()));
        var lease = LeaseProvider.Get(system).GetLease("sbr", DynamoLease.ConfigPath, "ann");
        Assert.True(await lease.Acquire() && await lease.Release());
    }

    private async Task AssertTransactions(Route route, Key plain)
    {
        var sorted = Key.OfSorted("locks", "b", $"{route}", "1");
        var read = new ReadTogether(plain, sorted);
        await Eventually("both keys can be read", async () => (await _cluster.Ask(route, read)).IsSuccess);
        var value = new Value { Body = "2"u8.ToArray() };
        var create = new TransactionAction(plain, ActionKind.Put, WriteCondition.Absent, value);
        var commit = new Commit(create, create with { Key = sorted }) { Token = $"{route}" };

        var reply = await _cluster.Ask(route, commit);
        Assert.IsType<Committed>(reply.Outcome);
        Assert.Equal(commit.Token, Assert.IsType<Commit>(reply.Command).Token);
        Assert.IsType<Committed>((await _cluster.Ask(route, commit)).Outcome);
        Assert.False(
            Assert.IsType<Canceled>((await _cluster.Ask(route, commit with { Token = null })).Outcome).IsConflict);
        Assert.IsType<BadRequest>((await _cluster.Ask(route, new ReadTogether(plain, plain))).Outcome);
        Assert.IsType<BadRequest>((await _cluster.Ask(route, commit with { Token = "" })).Outcome);
        var snapshot = Assert.IsType<KeySnapshot>((await _cluster.Ask(route, read)).Outcome);
        Assert.Equal([value, value], snapshot.Values.Select(static found => ((Found)found).Siblings[0].Value));
    }
}
