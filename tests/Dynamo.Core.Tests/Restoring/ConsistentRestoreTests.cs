using Dynamo.Core.Consensus;
using Dynamo.Core.Restoring;
using Dynamo.Storage;
using static Dynamo.Core.Tests.ConsistentCluster;

namespace Dynamo.Core.Tests;

/// <summary>Accepting a loss recovers the consistent keys that only restored backups hold.</summary>
public sealed class ConsistentRestoreTests
{
    private static readonly Key[] Keys = [.. Enumerable.Range(0, 40).Select(static i => KeyOf($"k{i}"))];

    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    public void Writes_that_two_restored_backups_hold_are_recovered(int secondsUntilTheSurvivorStarts)
    {
        var c = new ConsistentCluster();
        var (first, second, survivor) = (c.Owners[0], c.Owners[1], c.Owners[2]);
        PutAll(c, first, "old");
        c.Cluster.Kill(survivor);
        c.Run(5);
        PutAll(c, first, "new");
        var (one, two) = (c.Cluster.TakeBackup(first), c.Cluster.TakeBackup(second));

        Restore(c, first, one);
        Restore(c, second, two);
        c.Run(secondsUntilTheSurvivorStarts);
        c.Cluster.Start(survivor);
        c.Run(60);

        Assert.False(c.Cluster.Get(survivor, Keys[0]).IsSuccess);
        AcceptLoss(c, survivor);
        Assert.All(Keys, key => Assert.Equal("new", c.Read(survivor, key)));
    }

    [Fact]
    public void Restored_rows_are_kept_if_a_voter_that_was_active_is_restored_next()
    {
        var c = new ConsistentCluster();
        var (first, second, survivor) = (c.Owners[0], c.Owners[1], c.Owners[2]);
        PutAll(c, first, "old");
        var older = c.Cluster.TakeBackup(second);
        c.Cluster.Kill(survivor);
        c.Run(5);
        PutAll(c, first, "new");

        Restore(c, first, c.Cluster.TakeBackup(first));
        c.Run(20);
        Restore(c, second, older);
        c.Cluster.Start(survivor);
        c.Run(60);

        AcceptLoss(c, survivor);
        Assert.All(Keys, key => Assert.Equal("new", c.Read(survivor, key)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Keys_that_a_survivor_has_reaped_stay_deleted_and_the_restored_nodes_report_it(bool changesEpoch)
    {
        var c = new ConsistentCluster();
        var (first, second, survivor) = (c.Owners[0], c.Owners[1], c.Owners[2]);
        PutAll(c, first, "old");
        var (one, two) = (c.Cluster.TakeBackup(first), c.Cluster.TakeBackup(second));
        foreach (var key in Keys[..20]) c.Put(first, text: null, key);
        c.RunUntil(() => !Keys[..20].Any(key => c.RowAt(survivor, key).Exists));
        c.Run(10);
        if (changesEpoch) c.Restart(survivor, wipe: true);
        c.Settle();

        // The second time, the survivor's epoch is a forced one.
        for (var i = 0; i < 2; i++)
        {
            Restore(c, first, one);
            Restore(c, second, two);
            c.Run(20);
            AcceptLoss(c, survivor);

            Assert.All(Keys[..20], key => Assert.Null(c.Read(first, key)));
            Assert.All(Keys[20..], key => Assert.Equal("old", c.Read(first, key)));
            Assert.Contains("accounts was left out", Assert.Single(RestoreReport.In(c.Cluster.Store(first))));
        }
    }

    [Fact]
    public void The_report_of_an_ignored_backup_survives_failed_writes_and_a_restart()
    {
        var c = new ConsistentCluster();
        var (first, second, survivor) = (c.Owners[0], c.Owners[1], c.Owners[2]);
        PutAll(c, first, "old");
        var (one, two) = (c.Cluster.TakeBackup(first), c.Cluster.TakeBackup(second));
        foreach (var key in Keys[..20]) c.Put(first, text: null, key);
        c.RunUntil(() => !Keys[..20].Any(key => c.RowAt(survivor, key).Exists));
        c.Run(10);
        Restore(c, first, one);
        Restore(c, second, two);
        c.Run(20);

        c.Cluster.InterceptWrite = static (_, changes) =>
            changes.Any(static change => change is StoreChange.PutMetadata { Name: RestoreReport.MetadataName })
                ? new WriteResult("The disk is full.")
                : null;
        AcceptLoss(c, survivor);
        c.Cluster.InterceptWrite = static (_, _) => null;
        c.Run(5);
        c.Cluster.Kill(first);
        var before = c.Cluster.Observations.Count;
        c.Cluster.Start(first);
        c.Run(5);

        var notes = c.Cluster.Observations.Skip(before).Select(static seen => seen.Observation);
        Assert.Contains("accounts was left out", $"{Assert.Single(notes.OfType<Observation.RestoreNoted>())}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Inserts_that_a_survivor_has_missed_are_recovered_whatever_it_reaped_before(bool isRemovalLost)
    {
        var c = new ConsistentCluster();
        var (first, second, survivor) = (c.Owners[0], c.Owners[1], c.Owners[2]);
        Key[] earlier = [.. Enumerable.Range(0, 40).Select(static i => KeyOf($"e{i}"))];
        foreach (var key in earlier)
            for (var i = 0; i < 5; i++) c.Put(first, i < 4 ? "earlier" : null, key);

        // The other two consent to the removals, but only the survivor stores them.
        c.Cluster.InterceptWrite = (node, changes) =>
            isRemovalLost && node != survivor && changes.Any(static change => change is StoreChange.RemoveRecord)
                ? new WriteResult("The disk has failed.")
                : null;
        c.RunUntil(() => earlier.Any(key => !c.RowAt(survivor, key).Exists));
        if (!isRemovalLost) c.Run(20);
        c.Cluster.Kill(survivor);
        c.Cluster.InterceptWrite = static (_, _) => null;
        c.Run(20);
        PutAll(c, first, "missed");
        var (one, two) = (c.Cluster.TakeBackup(first), c.Cluster.TakeBackup(second));

        Restore(c, first, one);
        Restore(c, second, two);
        c.Cluster.Start(survivor);
        c.Run(60);
        AcceptLoss(c, survivor);

        Assert.All(Keys, key => Assert.Equal("missed", c.Read(survivor, key)));
        Assert.Empty(RestoreReport.In(c.Cluster.Store(first)));
    }

    [Fact]
    public void Inserts_that_a_survivor_has_rejected_for_its_higher_floor_outlive_a_later_removal()
    {
        var c = new ConsistentCluster();
        var (first, second, survivor) = (c.Owners[0], c.Owners[1], c.Owners[2]);
        Key[] earlier = [.. Enumerable.Range(0, 40).Select(static i => KeyOf($"e{i}"))];
        foreach (var key in earlier) c.Put(first, "earlier", key);
        var high = Ballot.Of(c.RowAt(first, earlier[0]).Accepted.Epoch, round: 1000, voter: 0);
        foreach (var key in Enumerable.Range(0, 40).Select(static i => KeyOf($"p{i}")))
            c.Cluster.DeliverAsSent(first, survivor, new PaxosPrepare(default, key, high, default));
        c.Run(30);
        c.Cluster.SyncTimes[survivor] = TimeSpan.FromMilliseconds(20);
        PutAll(c, first, "inserted");
        var (one, two) = (c.Cluster.TakeBackup(first), c.Cluster.TakeBackup(second));
        foreach (var key in earlier) c.Put(first, text: null, key);
        c.RunUntil(() => !earlier.Any(key => c.RowAt(survivor, key).Exists));

        Restore(c, first, one);
        Restore(c, second, two);
        c.Run(20);
        AcceptLoss(c, survivor);

        Assert.All(Keys, key => Assert.Equal("inserted", c.Read(first, key)));
        Assert.All(earlier, key => Assert.Null(c.Read(first, key)));
    }

    [Fact]
    public void A_survivor_of_a_cluster_that_started_again_empty_does_not_supersede_the_backups()
    {
        var c = new ConsistentCluster();
        var (first, second, survivor) = (c.Owners[0], c.Owners[1], c.Owners[2]);
        PutAll(c, first, "old");
        var (one, two) = (c.Cluster.TakeBackup(first), c.Cluster.TakeBackup(second));
        foreach (var node in c.Cluster.Nodes) c.Cluster.Kill(node, wipe: true);
        foreach (var node in c.Cluster.Nodes) c.Cluster.Start(node);
        c.Run(20);
        var properties = new BucketProperties { Consistent = true, NVal = 3 };
        Assert.IsType<Stored>(
            c.Cluster.SetProperties(c.Cluster.Nodes[0], TypedBucket.OfType(ConsistentCluster.Type), properties));
        c.Settle();
        c.Restart(first, wipe: true);
        c.Settle();

        Restore(c, first, one);
        Restore(c, second, two);
        c.Run(60);
        AcceptLoss(c, survivor);

        Assert.All(Keys, key => Assert.Equal("old", c.Read(survivor, key)));
    }

    [Fact]
    public void A_new_voter_keeps_its_old_rows_while_the_group_may_need_them()
    {
        var c = new ConsistentCluster(nodes: 4);
        var (key, partition) = (ConsistentCluster.Key, c.Cluster.Ring.PartitionOf(ConsistentCluster.Key));
        var outsider = c.Cluster.Nodes.Except(c.Owners).Single();
        c.Put(c.Owners[0], "a");
        var row = new StoreChange.PutRecord(partition, key, c.RowAt(c.Owners[0]).ToStored());
        var configuration = c.ReportAt(c.Owners[0], partition)!.Configuration;
        foreach (var owner in c.Owners) c.Cluster.Kill(owner);

        // The node has the row from a backup, and is named a voter although none of the sources is left.
        c.Cluster.Store(outsider).Enqueue([row], static _ => { });
        var voter = new Voter(outsider, c.Cluster.Machine(outsider).View!.VoterId);
        var next = configuration.Successor(configuration.RingNumber, configuration.Voters.SetItem(0, voter));
        var report = new GroupReport(next, GroupRole.None, IsSource: false);
        c.Cluster.DeliverAsSent(outsider, outsider, new GroupStatus(new(ConsistentCluster.Type, partition), report, false));
        c.Run(30);

        Assert.Equal(GroupRole.Clearing, c.ReportAt(outsider, partition)!.Role);
        Assert.True(c.RowAt(outsider).Exists);
    }

    [Fact]
    public void Unreplicated_keys_are_recovered_and_can_be_written_again()
    {
        var c = new ConsistentCluster(nVal: 1);
        var (lost, other) = (c.Cluster.Nodes[1], c.Cluster.Nodes[0]);

        // Each round raises the epoch beyond any that the other members know of from being voters.
        foreach (var text in new[] { "a", "b", "c" })
        {
            PutAll(c, other, text);
            Restore(c, lost, c.Cluster.TakeBackup(lost));
            c.Run(10);
            AcceptLoss(c, other);
            Assert.All(Keys, key => Assert.Equal(text, c.Read(other, key)));
        }
    }

    [Fact]
    public void A_restart_with_the_backup_still_staged_does_not_import_it_again()
    {
        var c = new ConsistentCluster();
        var restored = c.Owners[1];
        c.Put(c.Owners[0], "old");
        c.Run(1);
        var backup = c.Cluster.TakeBackup(restored);
        Restore(c, restored, backup);
        c.Settle();
        c.Put(c.Owners[0], "new");
        c.Run(1);
        var (row, voterId) = (c.RowAt(restored).Accepted, c.Cluster.Machine(restored).View!.VoterId);

        c.Cluster.Kill(restored);
        c.Cluster.Start(restored, backup);
        c.RunUntil(() => c.Cluster.Machine(restored).Restore!.IsOver);

        Assert.Equal((row, voterId), (c.RowAt(restored).Accepted, c.Cluster.Machine(restored).View!.VoterId));
    }

    private static void PutAll(ConsistentCluster c, NodeId at, string text)
    {
        foreach (var key in Keys) c.Put(at, text, key);
        c.Run(1);
    }

    private static void Restore(ConsistentCluster c, NodeId node, MemoryEngine backup)
    {
        c.Cluster.Kill(node, wipe: true);
        c.Cluster.Start(node, backup);
    }

    private static void AcceptLoss(ConsistentCluster c, NodeId at)
    {
        Assert.IsType<Stored>(c.Cluster.Execute(at, new AcceptLossRequest(ConsistentCluster.Type)));
        c.Settle();
    }
}
