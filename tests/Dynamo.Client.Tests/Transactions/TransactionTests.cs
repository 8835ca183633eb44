using Dynamo.Client.Tests.Consistent;
using Dynamo.Core;
using Dynamo.Embedded;
using ShoppingCart;

namespace Dynamo.Client.Tests.Transactions;

/// <summary>The transaction API on an embedded cluster.</summary>
public sealed class TransactionTests(ConsistentCluster shared) : IClassFixture<ConsistentCluster>
{
    private static readonly WriteOptions Patient = new() { Timeout = TimeSpan.FromMinutes(2) };
    private readonly string _bucket = ConsistentCluster.Bucket(Guid.NewGuid().ToString("N"));

    [Fact]
    public async Task Competing_clients_all_finish_their_transfers_and_every_snapshot_has_the_same_total()
    {
        (string, string)[] accounts = [.. Enumerable.Range(0, 4).Select(i => (_bucket, $"{i}"))];
        var transfers = Task.WhenAll(Enumerable.Range(0, 6).Select(async worker =>
        {
            await using var client = shared.Cluster.Connect($"node{(worker % 3) + 1}");
            for (var i = 0; i < 5; i++)
            {
                var (from, to) = ($"{1 + ((worker + i) % 3)}", "0");
                await client.TransactAsync([(_bucket, from), (_bucket, to)], tx =>
                {
                    tx.Write(_bucket, from, tx.Read<int>(_bucket, from) - 1);
                    tx.Write(_bucket, to, tx.Read<int>(_bucket, to) + 1);
                }, Patient);
            }
        }));

        await using var reader = shared.Cluster.Connect();
        for (var i = 0; i < 20; i++)
        {
            var snapshot = await reader.ReadTogetherAsync(accounts);
            Assert.Equal(0, accounts.Sum(account => snapshot.Read<int>(_bucket, account.Item2)));
        }

        await transfers;
        Assert.Equal(30, await reader.ReadAsync<int>(_bucket, "0"));
    }

    [Fact]
    public async Task The_function_runs_again_if_a_key_that_it_only_read_has_changed()
    {
        await using var client = shared.Cluster.Connect();
        await using var other = shared.Cluster.Connect("node2");
        var seen = new List<int>();
        var result = await Task.Run(() => client.TransactAsync([(_bucket, "rate")], tx =>
        {
            seen.Add(tx.Read<int>(_bucket, "rate"));
            if (seen.Count == 1) other.WriteAsync(_bucket, "rate", 7).GetAwaiter().GetResult();
            tx.Write(_bucket, "price", seen[^1] * 10);
            return seen[^1];
        }, Patient));

        Assert.Equal([0, 7], seen);
        Assert.Equal((7, 70), (result, await client.ReadAsync<int>(_bucket, "price")));
    }

    [Fact]
    public async Task The_function_sees_its_own_changes_and_an_exception_discards_them()
    {
        await using var client = shared.Cluster.Connect();
        await client.WriteAsync(_bucket, "a", 1);
        ITransactionContext? leaked = null;
        (string, string)[] keys = [(_bucket, "a"), (_bucket, "b")];
        await Assert.ThrowsAsync<KeyNotFoundException>(() => client.TransactAsync(keys, tx =>
        {
            tx.Delete(_bucket, "a");
            tx.Write(_bucket, "b", 2);
            Assert.Equal((false, 2), (tx.ReadEntry<int>(_bucket, "a").Exists, tx.Read<int>(_bucket, "b")));
            tx.Read<int>(_bucket, "undeclared");
        }));
        await client.TransactAsync([(_bucket, "a")], tx => { leaked = tx; });

        Assert.Throws<InvalidOperationException>(() => leaked!.Write(_bucket, "a", 3));
        await Assert.ThrowsAsync<ArgumentException>(
            () => client.TransactAsync([(_bucket, "a")], async _ => await Task.Yield()));
        Assert.Equal(
            (1, null), (await client.ReadAsync<int>(_bucket, "a"), await client.ReadAsync<int?>(_bucket, "b")));
    }

    [Fact]
    public async Task A_write_keeps_the_expiry_and_metadata_of_a_key_that_was_read()
    {
        await using var client = shared.Cluster.Connect();
        var key = Key.Of(_bucket, "kept");
        var value = new Value { Body = "1"u8.ToArray(), Metadata = Value.NoMetadata.Add("owner", "ann") };
        await client.WriteIf(key, value, WriteCondition.None, options: new() { Ttl = TimeSpan.FromDays(1) });

        await client.TransactAsync([(_bucket, "kept")], tx =>
        {
            tx.Write(_bucket, "kept", 2);
            tx.Write(_bucket, "new", 3, TimeSpan.FromDays(30));
        });

        var both = await client.ReadTogetherAsync([(_bucket, "kept"), (_bucket, "new")]);
        var apart = both.ReadEntry<int>(_bucket, "new").ExpiresAt - both.ReadEntry<int>(_bucket, "kept").ExpiresAt;
        Assert.Equal(29, Math.Round(apart!.Value.TotalDays));
        Assert.Equal("ann", (await client.Get(key)).Value!.Metadata["owner"]);
    }

    [Fact]
    public async Task A_failed_condition_names_its_key_and_changes_nothing()
    {
        await using var client = shared.Cluster.Connect();
        var stale = (await client.TryCreateAsync(_bucket, "checked", 1)).Version!;
        var current = (await client.TryReplaceAsync(_bucket, "checked", 2, stale)).Version!;
        var old = (await client.TryCreateAsync(_bucket, "old", 1)).Version!;

        var failed = await client.TryCommitAsync(With(stale));
        Assert.Equal([new FailedKey(_bucket, "checked")], failed.FailedKeys);
        Assert.Equal(["checked", "old"], await client.ListKeysAsync(_bucket).Order().ToListAsync());

        Assert.True((await client.TryCommitAsync(With(current))).IsApplied);
        Assert.Equal(
            (null, 3), (await client.ReadAsync<int?>(_bucket, "old"), await client.ReadAsync<int>(_bucket, "new")));
        Assert.True((await client.TryReplaceAsync(_bucket, "checked", 3, current)).IsApplied);

        DynamoTransaction With(string version) => new DynamoTransaction()
            .Create(_bucket, "new", 3).Check(_bucket, "checked", version).Delete(_bucket, "old", old);
    }

    [Fact]
    public async Task A_token_applies_a_transaction_once_and_cannot_be_used_for_another()
    {
        await using var client = shared.Cluster.Connect();
        await using var other = shared.Cluster.Connect("node3");
        var token = Guid.NewGuid().ToString();
        var transaction = new DynamoTransaction { Token = token }.Write(_bucket, "k", 1);
        Assert.True((await client.TryCommitAsync(transaction)).IsApplied);
        await client.WriteAsync(_bucket, "k", 2);

        Assert.True((await other.TryCommitAsync(transaction)).IsApplied);
        var reused = await Assert.ThrowsAsync<DynamoException>(
            () => other.TryCommitAsync(new DynamoTransaction { Token = token }.Write(_bucket, "k", 3)));

        Assert.IsType<TokenReused>(reused.Outcome);
        Assert.Equal(2, await client.ReadAsync<int>(_bucket, "k"));
    }

    [Fact]
    public async Task Transactions_above_the_limits_or_outside_one_consistent_type_are_rejected()
    {
        await using var client = shared.Cluster.Connect();
        (DynamoTransaction Transaction, string Message)[] invalid =
        [
            (Writes(101, 1), "101 keys"),
            (Writes(5, 1 << 20), "at most 4194304"),
            (Writes(1, (1 << 20) + 1), "at most 1048576"),
            (Writes(1, 1).Delete(_bucket, "0"), "occurs twice"),
            (Writes(1, 1).Write("untyped", "k", 1), "consistent bucket type"),
            (new DynamoTransaction().Write(BucketName.Of(ConsistentCluster.OrdinaryType, "b"), "k", 1), "consistent"),
        ];
        foreach (var (transaction, message) in invalid)
        {
            var error = await Assert.ThrowsAsync<DynamoException>(() => client.TryCommitAsync(transaction));
            Assert.Contains(message, error.Message);
            Assert.False(error.MayTakeEffect || error.IsTransient);
        }

        await Assert.ThrowsAsync<ArgumentException>(() => client.TryCommitAsync(new DynamoTransaction()));
        Assert.Empty(await client.ListKeysAsync(_bucket).ToListAsync());

        Assert.True((await client.TryCommitAsync(Writes(100, (4 << 20) / 100), Patient)).IsApplied);
        var all = await client.ReadTogetherAsync(Enumerable.Range(0, 100).Select(i => (_bucket, $"{i}")));
        Assert.Equal((4 << 20) / 100, all.Read<byte[]>(_bucket, "99")!.Length);

        DynamoTransaction Writes(int keys, int bytes) => Enumerable.Range(0, keys)
            .Aggregate(new DynamoTransaction(), (built, i) => built.Write(_bucket, $"{i}", new byte[bytes]));
    }

    [Fact]
    public async Task The_shop_records_exactly_the_orders_whose_stock_it_took()
    {
        await using var client = shared.Cluster.Connect();
        var stock = new Stock(client, ConsistentCluster.Type);
        await stock.Add("tea", 20);
        await stock.Add("milk", Order.PageSize + 1);
        var start = new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
        for (var day = 0; day <= Order.PageSize; day++) await stock.Sell(On(day));
        await Assert.ThrowsAsync<CheckoutException>(() => stock.Sell(On(99)));

        Assert.Equal((9, 0), (await stock.Left("tea"), await stock.Left("milk")));
        var first = await stock.Orders("a/b");
        Assert.Equal(Enumerable.Range(1, Order.PageSize).Reverse(), Days(first));
        Assert.Equal([0], Days(await stock.Orders("a/b", first.Continuation)));
        Assert.Equal([3, 2], Days(await stock.Orders("a/b", from: start.AddDays(2), to: start.AddDays(3))));

        Order On(int day) => new("a/b", start.AddDays(day), [new("tea", 1), new("milk", 1), new("unlimited", 1)]);

        IEnumerable<int> Days(DynamoPage<DynamoEntry<Order>> page) =>
            page.Items.Select(o => (o.Value!.Placed - start).Days);
    }
}
