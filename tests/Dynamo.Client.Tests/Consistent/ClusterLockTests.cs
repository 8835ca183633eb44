using Akka.Actor;
using Akka.Coordination;
using Dynamo.Coordination;
using Dynamo.Embedded;
using ShoppingCart;
using static Dynamo.Client.Tests.Consistent.ConsistentCluster;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>Locks, leases and the sample's stock on an embedded cluster.</summary>
public sealed class ClusterLockTests(ConsistentCluster shared) : IClassFixture<ConsistentCluster>
{
    [Fact]
    public async Task Holders_never_overlap_and_their_fencing_tokens_increase()
    {
        await using var client = shared.Cluster.Connect();
        var (holders, tokens) = (0, new List<long>());
        var options = new LockOptions { RenewalInterval = TimeSpan.FromMilliseconds(20) };
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            await using var held = await client.CreateLock(Bucket("locks"), "k", options).AcquireAsync();
            Assert.Equal(1, Interlocked.Increment(ref holders));
            tokens.Add(held.FencingToken);
            await client.ReadAsync<int>(Bucket("work"), "k", held.Lost);
            Interlocked.Decrement(ref holders);
        }));
        Assert.Equal(8, tokens.Count);
        Assert.Equal(tokens.Distinct().Order(), tokens);
    }

    [Fact]
    public async Task A_new_lock_takes_over_an_abandoned_one_at_its_first_attempt()
    {
        await using var client = shared.Cluster.Connect();
        var record = new LockRecord(Guid.NewGuid(), 0, TimeSpan.FromMilliseconds(200), "crashed");
        var key = Core.Key.Of(ConsistentCluster.Type, "locks", "abandoned");
        var ttl = new Core.PutOptions { Ttl = TimeSpan.FromHours(1) };
        Assert.True((await client.WriteIf(key, record.ToValue(), Core.WriteCondition.Absent, options: ttl)).IsSuccess);
        await Eventually("a first attempt succeeds", async () =>
        {
            await using var held = await client.CreateLock(Bucket("locks"), "abandoned").TryAcquireAsync();
            return held is not null;
        });
    }

    // That version reads and writes its record with the serializer.
    [Fact]
    public async Task A_client_of_version_0_4_shares_a_lock()
    {
        await using var client = shared.Cluster.Connect();
        var bucket = Bucket("locks");
        var options = new LockOptions { Duration = TimeSpan.FromHours(1), Owner = "new" };
        var current = client.CreateLock(bucket, "shared", options);
        var old = new LockRecord04(Guid.NewGuid(), 0, TimeSpan.FromHours(1), "old");
        var ttl = new WriteOptions { Ttl = old.Duration + TimeSpan.FromMinutes(5) };
        var acquired = await client.TryCreateAsync(bucket, "shared", old, ttl);
        Assert.Null(await current.TryAcquireAsync());

        await client.DeleteAsync(bucket, "shared");
        await using var held = await current.AcquireAsync();
        Assert.InRange(acquired.Revision, 1, held.FencingToken - 1);
        var seen = await client.ReadAsync<LockRecord04>(bucket, "shared");
        Assert.Equal((options.Duration, "new"), (seen!.Duration, seen.Owner));
        Assert.NotEqual(Guid.Empty, seen.Id);
    }

    [Fact]
    public async Task A_lock_rejects_an_ordinary_bucket_a_foreign_value_and_invalid_options()
    {
        await using var client = shared.Cluster.Connect();
        var error = await Assert.ThrowsAsync<DynamoException>(() => client.CreateLock("plain", "k").AcquireAsync());
        Assert.Contains("consistent=true", error.Message);
        await client.WriteAsync(Bucket("locks"), "foreign", new { Name = "ann" });
        await Assert.ThrowsAsync<FormatException>(() => client.CreateLock(Bucket("locks"), "foreign").AcquireAsync());
        LockOptions[] invalid = [new() { Duration = default }, new() { RenewalInterval = TimeSpan.FromSeconds(10) }];
        Assert.All(invalid, o => Assert.Throws<ArgumentException>(() => client.CreateLock(Bucket("locks"), "k", o)));
    }

    [Fact]
    public async Task A_lease_follows_the_contract_of_Akka()
    {
        await using var client = shared.Cluster.Connect();
        var config = Akka.Configuration.ConfigurationFactory.ParseString(
            $"akka.loglevel = ERROR\ndynamo.lease {{ bucket-type = {ConsistentCluster.Type}, heartbeat-interval = 50ms }}");
        using var system = ActorSystem.Create("leases", config.WithFallback(DynamoLease.DefaultConfig()));
        var (ann, bob) = (LeaseOf("ann"), LeaseOf("bob"));
        await Assert.ThrowsAsync<Akka.Configuration.ConfigurationException>(() => ann.Acquire());
        DynamoLease.UseClient(system, client);

        var (released, lost) = (new TaskCompletionSource<Exception>(), new TaskCompletionSource<Exception>());
        Assert.True(await ann.Acquire(released.SetResult) && await ann.Acquire() && ann.CheckLease());
        Assert.False(await bob.Acquire() || bob.CheckLease());
        Assert.True(await ann.Release() && !ann.CheckLease());

        // A singleton manager releases a lease without waiting for its acquisition.
        Assert.All(await Task.WhenAll(ann.Acquire(), ann.Release()), Assert.True);
        Assert.True(await bob.Acquire(lost.SetResult));
        await client.DeleteAsync(Bucket("akka-leases"), "shard");
        Assert.IsType<LeaseException>(await lost.Task.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.False(bob.CheckLease() || released.Task.IsCompleted);

        Lease LeaseOf(string owner) => LeaseProvider.Get(system).GetLease("shard", DynamoLease.ConfigPath, owner);
    }

    [Fact]
    public async Task The_shop_does_not_oversell_and_takes_nothing_for_a_rejected_order()
    {
        await using var first = shared.Cluster.Connect("node1");
        await using var second = shared.Cluster.Connect("node2");
        var stock = new Stock(first, ConsistentCluster.Type);
        await stock.Add("bread", 100);
        await stock.Add("honey", 3);
        var errors = await Task.WhenAll(Enumerable.Range(0, 8).Select(async i =>
        {
            var client = i % 2 == 0 ? first : second;
            foreach (var item in (string[])["bread", "eggs", "honey"]) await new Cart(client, $"s{i}").Add(item);
            return await Xunit.Record.ExceptionAsync(
                () => Order.Place(client, $"s{i}", new Stock(client, ConsistentCluster.Type)));
        }));
        Assert.Equal((3, 5), (errors.Count(static e => e is null), errors.Count(static e => e is CheckoutException)));
        Assert.Equal((97, 0), (await stock.Left("bread"), await stock.Left("honey")));
        Assert.Null(await stock.Left("eggs"));
    }

    private sealed record LockRecord04(Guid Id, long Renewal, TimeSpan Duration, string Owner);
}
