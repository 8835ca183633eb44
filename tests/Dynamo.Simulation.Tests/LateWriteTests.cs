using Dynamo.Core.Consensus;
using Dynamo.DynamoDb;
using static Dynamo.Simulation.SimulatedTime;
using static Dynamo.Simulation.Tests.QuietTables;
using Step = Dynamo.Core.Consensus.OperationKind;

namespace Dynamo.Simulation.Tests;

/// <summary>Writes that are in flight during a backfill, which take effect before it has ended or never.</summary>
public sealed class LateWriteTests
{
    private const long Value = 2;

    public static TheoryData<string> Kinds => [IndexKinds.Colocated, IndexKinds.Partitioned];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_new_item_that_only_a_crashed_voter_has_accepted(string kind) =>
        Check(3, kind, t => BackfillWithout(t, t.Simulator.Nodes[2]));

    [Theory]
    [MemberData(nameof(Kinds))]
    public void An_index_key_that_only_a_crashed_voter_has_accepted(string kind) => Check(3, kind, async t =>
    {
        // The backfill has no reason to rewrite this item, and the next write needs no prepare.
        var item = new { pk = new { S = Source.PartitionKeyOf("h00") }, sk = new { S = "h00" } };
        var writer = t.Simulator.Nodes[2];
        Assert.True((await t.Cluster.Call("PutItem", new { Source.TableName, Item = item }, writer)).IsOk);
        return await BackfillWithout(t, writer);
    });

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_write_whose_tombstone_is_being_reaped(string kind) => Check(3, kind, async t =>
    {
        await t.Cluster.Insist("PutItem", Source.Put("h00", 1));
        var key = await OnlyKey(t);
        await t.Cluster.Insist("DeleteItem", Source.Get("h00"));
        var reaper = new TaskCompletionSource<NodeId>();
        t.Simulator.ExtraDelay = static message => message is TombstoneRemove ? Second / 2 : 0;
        t.Simulator.OnSend = (from, _, message) =>
        {
            if (message is TombstoneRemove remove && remove.Tombstones.Any(row => row.Key.Equals(key)))
                t.Cluster.Runtime.Post(node: null, () => reaper.TrySetResult(from));
        };
        return await BackfillWithout(t, t.Simulator.NodeOf(await reaper.Task));
    });

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_write_that_reaches_its_voter_after_its_timeout(string kind) => Check(4, kind, async t =>
    {
        var writer = await NonOwner(t);
        var delay = (long)t.Service.RequestTimeout.TotalMicroseconds + (5 * Second);
        t.Simulator.ExtraDelay = message =>
            message is ConsistentCall { Operation.IsWrite: true, Ticket.Session: not 0 } ? delay : 0;
        Assert.False((await t.Cluster.Call("PutItem", Source.Put("h00", Value), writer)).IsOk);
        t.Simulator.ExtraDelay = static _ => 0;
        await Backfill(t);
        return writer;
    });

    [Theory]
    [InlineData(IndexKinds.Colocated, false)]
    [InlineData(IndexKinds.Colocated, true)]
    [InlineData(IndexKinds.Partitioned, false)]
    [InlineData(IndexKinds.Partitioned, true)]
    public void A_slow_transaction_whose_coordinator_crashes_after_the_commit(string kind, bool locksInTime) =>
        Check(4, kind, async t =>
        {
            var (writer, began, receiver) = (await NonOwner(t), t.Cluster.Now, default(NodeId));

            // The backfill then has no reason to rewrite the item, which would end the transaction too.
            await t.Cluster.Insist("DeleteItem", Source.Get("h00"));
            t.Simulator.ExtraDelay = message => IsSlow(message) ? Math.Max(0, began + Second - t.Cluster.Now) : 0;
            t.Simulator.OnSend = (_, to, message) =>
            {
                receiver = to;
                if (!IsCall(message, Step.Apply)) return;
                t.Simulator.OnSend = null;
                t.Simulator.After(0, () => t.Simulator.Kill(writer));
            };
            var call = t.Cluster.Call("TransactWriteItems", Source.PutAll(["h00"], Value), writer);
            await t.Cluster.Delay(Second / 10);
            await Backfill(t, t.Simulator.Nodes.First(node => node != writer));
            Assert.False((await call).IsOk);
            t.Simulator.Start(writer);
            return writer;

            bool IsSlow(Message message) => locksInTime
                ? message is ConsistentReply { Record.Intent: not null } && receiver == writer.Name
                : IsCall(message, Step.Lock);
        });

    [Theory]
    [InlineData("PutItem")]
    [InlineData("DeleteItem")]
    public void A_change_that_only_a_crashed_voter_has_accepted_does_not_escape_a_new_stream(string operation) =>
        CheckStream(3, async (t, enable) =>
        {
            var writer = t.Simulator.Nodes[2];
            Assert.True((await t.Cluster.Call("PutItem", Source.Put("h00", 1), writer)).IsOk);
            return await RunWithout(t, writer, operation, enable);
        });

    [Theory]
    [InlineData("PutItem", false)]
    [InlineData("DeleteItem", false)]
    [InlineData("PutItem", true)]
    [InlineData("DeleteItem", true)]
    public void A_delayed_change_does_not_escape_a_new_stream(string operation, bool isBackingUp) =>
        CheckStream(4, async (t, enable) =>
        {
            var (writer, isSlowed) = (await NonOwner(t), true);
            var delay = (long)t.Service.RequestTimeout.TotalMicroseconds + (30 * Second);
            t.Simulator.ExtraDelay = message => isSlowed && message is ConsistentCall call
                && call is { Operation.IsWrite: true, Ticket.Session: not 0 }
                && !TableType.IsMetadata(call.Key.Bucket) ? delay : 0;
            Assert.False((await t.Cluster.Call(operation, ChangeFor(operation), writer)).IsOk);
            isSlowed = false;

            // A hold completes the capture without a backfill, which the stream must not take for its own.
            if (isBackingUp) await HoldUntilComplete(t);
            await enable();
            await t.Cluster.Delay(delay);
            return writer;
        });

    [Fact]
    public void A_refilled_voter_copies_a_row_that_has_only_a_promise() => Run(Of(3), async t =>
    {
        await t.Fill(items: 0);
        var (writer, refilled, key) = (t.Simulator.Nodes[2], t.Simulator.Nodes[0], (Key?)null);
        t.Simulator.OnSend = (_, _, message) =>
        {
            if (message is not PaxosPrepare prepare || TableType.IsMetadata(prepare.Key.Bucket)) return;
            key = prepare.Key;
            t.Simulator.After(500, () => t.Simulator.Kill(writer));
        };
        Assert.False((await t.Cluster.Call("PutItem", Source.Put("h00", Value), writer)).IsOk);
        t.Simulator.OnSend = null;
        t.Simulator.Start(writer);
        t.Simulator.Kill(refilled, wipe: true);
        t.Simulator.Start(refilled);

        await t.Until(() => Task.FromResult(Row().Exists));
        Assert.True(Row().Accepted.IsNone);
        return true;

        ConsistentRow Row() => ConsistentRow.Of(refilled.Disk.Durable.Record(t.Simulator.Ring.PartitionOf(key!), key!));
    }, sweeps: false);

    [Fact]
    public void A_backfill_with_every_voter_writes_no_item_that_lacks_a_new_term() => Run(Of(3), async t =>
    {
        await t.Fill(items: 50);
        await t.Cluster.Insist("UpdateTimeToLive", Source.SetExpiry(true));
        var table = await t.Service.Catalog.Describe(Source.TableName);
        var pass = new TablePass(t.Service.Store, t.Service.Catalog);
        Assert.Equal(0, await t.Count(() => pass.Run(table, default), message =>
            message is BulkVote || (message is PaxosAccept accept && accept.Key.Bucket == table.Bucket)));
        Assert.False((await t.Service.Store.ReadState(table.Id)).NeedsBackfill(table));
        return true;
    }, sweeps: false);

    [Fact]
    public void A_table_that_is_created_with_its_index_ends_no_era() => Run(Of(3), async t =>
    {
        Assert.Equal(0, await t.Count(Create, static message => message is EraVote));
        return true;

        async Task Create()
        {
            await t.Fill(items: 5, indexKind: IndexKinds.Partitioned);
            await t.Cluster.Delay(60 * Second);
        }
    });

    [Fact]
    public void The_first_write_of_each_node_in_a_new_era_succeeds() => Run(Of(4), async t =>
    {
        await t.Fill(items: 0);
        await Backfill(t);
        foreach (var node in t.Simulator.Nodes)
        {
            Assert.True((await t.Cluster.Call("PutItem", Source.Put("h00", Value), node)).IsOk);
            Assert.True((await t.Cluster.Call("TransactWriteItems", Source.PutAll(ItemNames.Bulk, Value), node)).IsOk);
        }

        Assert.Equal(1 + ItemNames.Bulk.Length, (await t.Values(Source.QueryIndex("even"))).Length);
        return true;
    }, sweeps: false);

    [Fact]
    public void A_transaction_that_outlasts_the_cached_definition_continues_in_a_new_era() => Run(Of(4), async t =>
    {
        await t.Fill(items: 0);
        var writer = await NonOwner(t);
        await Backfill(t);
        foreach (var node in t.Simulator.Nodes) node.SyncDelay = 4 * Second / 10;

        Assert.Equal(0, await t.Count(Write, static message => IsCall(message, Step.Discard)));
        Assert.Equal(Value, Assert.Single(await t.Values(Source.QueryIndex("even"))));
        return true;

        async Task Write() =>
            Assert.True((await t.Cluster.Call("TransactWriteItems", Source.PutAll(["h00"], Value), writer)).IsOk);
    }, sweeps: false);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_slow_write_is_indexed_before_it_is_acknowledged(bool isUpgrading) =>
        Run(isUpgrading ? PendingUpgrade(4) : Of(4), async t =>
        {
            await t.Fill(items: 0);
            var writer = await NonOwner(t);
            await t.Cluster.Call("PutItem", Source.Put("h00", 1), writer);
            t.Simulator.ExtraDelay = static message => IsCall(message, Step.Write) ? 2 * Second : 0;
            var call = t.Cluster.Call("PutItem", Source.Put("h00", Value), writer);
            await t.Cluster.Delay(Second / 10);
            t.Simulator.ExtraDelay = static _ => 0;
            await Backfill(t);

            Assert.False(call.IsCompleted);
            Assert.True((await call).IsOk);
            Assert.Equal(Value, Assert.Single(await t.Values(Source.QueryIndex("even"))));
            return true;
        }, sweeps: false);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Before_the_upgrade_is_finalized_a_pass_or_the_finalization_indexes_a_late_write(bool finalizes) =>
        Run(PendingUpgrade(), async t =>
        {
            await t.Fill(items: 0);
            Assert.True(await IsMissing(t, await BackfillWithout(t, t.Simulator.Nodes[2])));

            t.Cluster.HasRoutinePasses = !finalizes;
            foreach (var node in t.Simulator.Nodes)
            {
                t.Simulator.Start(node);
                (node.Layer as TableProcess)?.StartSweep();
            }

            while (finalizes && t.Cluster.IsUpgradePending)
            {
                t.Simulator.Upgrade!.Request(t.Simulator.Nodes[0], static _ => { });
                await t.Cluster.Delay(Second);
            }

            Assert.InRange(await t.Until(async () => await t.Values(Source.QueryIndex("even")) is [Value]), 0, 40);
            Assert.Equal(finalizes, !t.Cluster.IsUpgradePending);
            return true;
        }, sweeps: false);

    [Theory]
    [InlineData(false, true, 1_000)]
    [InlineData(true, false, 1_000)]
    [InlineData(true, true, 360)]
    public void The_budget_yields_only_to_a_member_that_is_down_during_an_upgrade(
        bool isUpgrading, bool isDown, int minutes) =>
        Assert.Equal(TimeSpan.FromMinutes(minutes), Run(isUpgrading ? PendingUpgrade() : Of(3), async t =>
        {
            await t.Fill(items: 1);
            if (isDown) t.Simulator.Kill(t.Simulator.Nodes[2]);
            await Backfill(t);
            await t.Cluster.Delay(200 * Second);
            var (store, table) = (t.Service.Store, await t.Service.Catalog.Describe(Source.TableName));
            await new TablePass(store, t.Service.Catalog) { Tables = 10_000 }.Run(table, default);
            return (await store.ReadState(table.Id)).Interval;
        }, sweeps: false));

    private static SimulationEnvironment PendingUpgrade(int nodes = 3) =>
        Of(nodes) with { FinalizesWithin = TimeSpan.FromMinutes(35) };

    // The race runs without jobs, and returns the node at which the write may become visible.
    private static void Check(int nodes, string kind, Func<QuietTables, Task<SimulatedNode>> race)
    {
        Assert.False(Run(Of(nodes), Script, sweeps: false));
        var bug = (TableMutant)Simulations.FindBug("backfill-without-era")!.Make(new Prng(1));
        Assert.True(Run(Of(nodes), Script, sweeps: false, mutant: bug), "The script lacks the race.");

        async Task<bool> Script(QuietTables t)
        {
            await t.Cluster.Insist("CreateTable", Source.Create(hasIndex: false, hasStream: false, kind));
            return await IsMissing(t, await race(t));
        }
    }

    // The race enables the stream with the action that it is given. No write follows, so a scan must never change.
    private static void CheckStream(int nodes, Func<QuietTables, Func<Task>, Task<SimulatedNode>> race)
    {
        Assert.False(Run(Of(nodes), Script));
        var bug = (TableMutant)Simulations.FindBug("backfill-without-era")!.Make(new Prng(1));
        Assert.True(Run(Of(nodes), Script, mutant: bug), "The script lacks the race.");

        async Task<bool> Script(QuietTables t)
        {
            await t.Fill(items: 0);
            long[]? mirror = null;
            var reader = await race(t, async () =>
            {
                var updated = await t.Cluster.Insist("UpdateTable", Source.SetStream(true));
                var stream = new { StreamArn = updated.Body.Text("TableDescription", "LatestStreamArn") };
                await t.Until(async () => (await t.Cluster.Insist("DescribeStream", stream))
                    .Body.Text("StreamDescription", "StreamStatus") == "ENABLED");
                mirror = await t.Values(Source.Scan());
            });
            await t.Cluster.Delay(12 * Second);
            await t.Cluster.Call("GetItem", Source.Get("h00"), reader);
            return !(await t.Values(Source.Scan())).SequenceEqual(mirror!);
        }
    }

    private static async Task HoldUntilComplete(QuietTables t)
    {
        var (histories, hold) = (t.Service.Histories, new CopyHold("copy", t.Service.Time.GetUtcNow()));
        var held = await histories.Change(
            await t.Service.Catalog.Describe(Source.TableName), drains: false,
            (table, _) => table with { Holds = [hold] });
        Assert.NotNull((await histories.Complete(held, default))!.History!.CompleteAt);
    }

    private static object ChangeFor(string operation) =>
        operation == "PutItem" ? Source.Put("h00", Value) : Source.Get("h00");

    // Returns whether the write is in the table but not in the index.
    private static async Task<bool> IsMissing(QuietTables t, SimulatedNode reader)
    {
        for (var second = 0; second < 12; second++)
        {
            await t.Cluster.Delay(Second);
            if (await t.Cluster.Call("GetItem", Source.Get("h00"), reader) is { IsOk: true } get
                && Requests.ValueOf(get.Body.Find("Item")) == Value) break;
        }

        var isInTable = (await t.Values(Source.Scan())).Contains(Value);
        return isInTable != (await t.Values(Source.QueryIndex("even"))).Contains(Value);
    }

    private static bool IsCall(Message message, Step step) =>
        message is ConsistentCall call && call.Operation.Kind == step;

    private static async Task<Key> OnlyKey(QuietTables t) =>
        (await t.Service.Store.Scan((await t.Service.Catalog.Describe(Source.TableName)).Bucket, default)).Items[0].Key;

    // Returns a node that must call a peer to write the item.
    private static async Task<SimulatedNode> NonOwner(QuietTables t)
    {
        await t.Cluster.Insist("PutItem", Source.Put("h00", 1));
        var owners = GroupOwners.Of(t.Simulator.Nodes[0].Machine!.View!, await OnlyKey(t));
        return t.Simulator.Nodes.Single(node => !owners.Contains(node.Name));
    }

    private static Task<SimulatedNode> BackfillWithout(QuietTables t, SimulatedNode writer) =>
        RunWithout(t, writer, "PutItem", () => Backfill(t));

    // Only the writer accepts the write, and it is down during the action.
    private static async Task<SimulatedNode> RunWithout(
        QuietTables t, SimulatedNode writer, string operation, Func<Task> action)
    {
        var (network, isCut) = (t.Simulator.Network, false);
        var peers = t.Simulator.Nodes.Where(node => node != writer).ToList();
        t.Simulator.OnSend = (_, _, message) =>
        {
            if (message is not PaxosAccept accept || TableType.IsMetadata(accept.Key.Bucket) || isCut) return;
            isCut = true;
            peers.ForEach(peer => network.Cut(writer.Index, peer.Index));
        };
        var call = t.Cluster.Call(operation, ChangeFor(operation), writer);
        await t.Cluster.Delay(Second / 10);
        t.Simulator.Kill(writer);
        peers.ForEach(peer => network.Reconnect(writer.Index, peer.Index));
        Assert.False((await call).IsOk);
        await action();

        // The next round must include the writer.
        t.Simulator.Kill(peers[1]);
        t.Simulator.Start(writer);
        return writer;
    }

    private static async Task Backfill(QuietTables t, SimulatedNode? node = null)
    {
        await t.Cluster.Insist("UpdateTable", Source.SetIndex(true));
        var service = (node?.Layer as TableProcess)?.Service ?? t.Service;
        var (store, catalog) = (service.Store, service.Catalog);
        await new IndexConversion(service).Run(await catalog.Describe(Source.TableName));
        await new TablePass(store, catalog).Run(await catalog.Describe(Source.TableName), default);
        var table = await catalog.Describe(Source.TableName);
        Assert.False(table.Indexes[0].IsBackfilling);
        Assert.Equal(IndexKinds.Tagged(table, table.Indexes[0]) ?? IndexKinds.Colocated, table.Indexes[0].Kind);
    }
}
