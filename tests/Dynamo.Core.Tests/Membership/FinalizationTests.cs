using Dynamo.Core.Membership;
using Dynamo.Testing;
using static Dynamo.Core.MembershipChange;

namespace Dynamo.Core.Tests.Membership;

/// <summary>An existing cluster keeps the previous release's protocol level until an operator finalizes it.</summary>
public sealed class FinalizationTests
{
    private const int Old = FormatLevel.Floor, New = FormatLevel.Newest;
    private static readonly NodeId First = new("n01"), Second = new("n02"), Third = new("n03"), Fourth = new("n04");
    private static readonly ChangeOrigin Origin = new(First, "test", default);
    private static readonly FinalizeRequest Request = new(New);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_level_stays_until_a_request_which_is_idempotent(int nodes)
    {
        var cluster = Upgraded(nodes);
        AssertStaysAt(Old, cluster);

        Assert.IsType<Finalized>(cluster.Execute(First, Request));
        Assert.All(cluster.Nodes, node => Assert.Equal(New, Rings(cluster, node).FormatLevel));
        Assert.IsType<Finalized>(cluster.Execute(cluster.Nodes[^1], Request));
    }

    [Fact]
    public void A_request_for_an_earlier_level_activates_only_that_level()
    {
        var cluster = Upgraded(3);
        Assert.IsType<Finalized>(cluster.Execute(First, new FinalizeRequest(New - 1)));
        AssertStaysAt(New - 1, cluster);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(Old, true)]
    [InlineData(New, false)]
    public void Features_wait_only_in_a_pending_upgrade_and_not_in_a_cluster_without_a_level(int level, bool waits) =>
        Assert.Equal(waits, Upgrades.WaitingFeatures(level).Any());

    [Fact]
    public void The_automatic_setting_needs_no_request() => AssertStaysAt(New, Upgraded(3, isAutomatic: true));

    [Fact]
    public void A_pending_upgrade_costs_each_node_one_query_per_round()
    {
        var (cluster, queries) = (Upgraded(6), 0);
        cluster.Wire = (from, _, message) =>
        {
            if (from == First && LevelsIn(message) is { WantsReply: true }) queries++;
            return true;
        };
        cluster.Run(NodeSettings.Standard.GossipEvery * 20);
        Assert.InRange(queries, 19, 21);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_request_names_a_member_that_is_down_or_older_and_has_no_later_effect(bool isOlder)
    {
        var cluster = Upgraded(3);
        if (isOlder) Restart(cluster, Third, Old);
        else cluster.Kill(Third);
        AssertRejected(cluster, ": n03.");
        Restart(cluster, Third, New);
        AssertStaysAt(Old, cluster);
    }

    [Fact]
    public void A_request_names_every_older_member()
    {
        var cluster = Upgraded(3);
        Restart(cluster, Second, Old);
        Restart(cluster, Third, Old);
        AssertRejected(cluster, ": n02, n03.");

        cluster.Kill(Second);
        AssertRejected(cluster, $"support protocol level {New}: n03.");
    }

    [Fact]
    public void A_member_that_stops_after_its_response_no_longer_counts()
    {
        var cluster = Upgraded(3);
        cluster.Kill(Third);
        var outcomes = cluster.Begin(First, Request);
        cluster.Run(TimeSpan.FromSeconds(2));
        cluster.Kill(Second);
        cluster.Run(TimeSpan.FromSeconds(3));
        cluster.Start(Third);
        AssertStaysAt(Old, cluster);
        Assert.IsType<NotReady>(Assert.Single(outcomes));
    }

    [Fact]
    public void A_request_is_rejected_during_a_membership_change()
    {
        var cluster = Upgraded(3);
        cluster.Add(Fourth);
        Assert.Equal("", cluster.Change(First, false, new Join(new RingMember(Fourth), Origin)));
        AssertRejected(cluster, "membership change");
    }

    [Fact]
    public void A_coordinator_that_cannot_store_the_level_does_not_use_it()
    {
        var cluster = Upgraded(3);
        cluster.InterceptWrite = static (node, _) => node == First ? new WriteResult("The disk is full.") : null;
        AssertRejected(cluster, ": n01.");
        cluster.InterceptWrite = static (_, _) => null;
        AssertStaysAt(Old, cluster);
    }

    [Fact]
    public void A_coordinator_that_dies_after_storing_the_level_spreads_it_on_its_return()
    {
        var cluster = Upgraded(3);
        cluster.Begin(First, Request);
        Assert.True(cluster.RunUntil(() => Rings(cluster, First).FormatLevel == New, Minute));
        cluster.Kill(First);
        AssertStaysAt(Old, cluster);
        cluster.Start(First);
        AssertStaysAt(New, cluster);
    }

    [Fact]
    public void Joins_removals_and_empty_disks_do_not_finalize()
    {
        var cluster = Upgraded(3);
        JoinAll(cluster, Fourth);
        cluster.Kill(Third);
        Assert.Equal("", cluster.Change(First, true, new Remove(Third, Origin)));
        Assert.True(cluster.RunUntil(() => cluster.IsSettled(2), Minute * 10));
        Wipe(cluster, Second, Fourth);
        AssertStaysAt(Old, cluster);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_restore_into_a_cluster_of_empty_disks_does_not_finalize(int nodes)
    {
        var cluster = Upgraded(nodes);
        using var backup = cluster.SnapshotDisk(First);
        foreach (var node in cluster.Nodes) cluster.Kill(node, wipe: true);
        foreach (var node in cluster.Nodes) cluster.Start(node, node == First ? backup : null);
        AssertStaysAt(Old, cluster);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Initial_members_that_formed_a_new_cluster_diverge_without_announcing_its_level(int count)
    {
        var cluster = Upgraded(count);
        NodeId[] initial = [.. cluster.Nodes];
        JoinAll(cluster, Third, Fourth);
        cluster.Wire = (_, to, message) =>
        {
            if (!initial.Contains(to)) Assert.InRange(LevelsIn(message)?.Active ?? 0, 0, Old);
            return true;
        };
        cluster.Partition([.. initial, Fourth], [Third]);
        Wipe(cluster, [.. initial, Fourth]);
        cluster.Run(Minute);
        foreach (var node in initial) Restart(cluster, node, New);
        cluster.Heal();
        cluster.Run(Minute);

        Assert.All(initial, node => Assert.True(Rings(cluster, node).HasDiverged));
        foreach (var node in initial) cluster.Kill(node);
        AssertStaysAt(Old, cluster);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_empty_initial_member_returns_if_it_has_contacts_or_the_cluster_is_finalized(bool isFinalized)
    {
        var level = isFinalized ? New : Old;
        var cluster = Upgraded(1);
        JoinAll(cluster, Second, Third);
        if (level == New) Assert.IsType<Finalized>(cluster.Execute(First, Request));
        else cluster.Contacts[First] = [Second];
        Wipe(cluster, First);
        AssertStaysAt(level, cluster);
        Assert.True(Rings(cluster, First) is { Settled.Number: 1, NotServingReason: "" });
    }

    [Fact]
    public void A_level_that_is_announced_under_another_history_is_not_adopted()
    {
        var cluster = Upgraded(3);
        cluster.Deliver(Second, First, new FormatLevel(New, New, false, HistoryFingerprint: 1).ToMessage());
        AssertStaysAt(Old, cluster);
    }

    [Fact]
    public void An_empty_initial_member_that_joins_an_old_member_again_diverges_without_announcing_its_level()
    {
        var cluster = Upgraded(1);
        JoinAll(cluster, Second);
        cluster.Kill(Second);
        Wipe(cluster, First);
        cluster.Run(Minute);
        Assert.Equal("", cluster.Change(First, false, new Join(new RingMember(Second), Origin with { At = cluster.Now })));
        cluster.Wire = (_, _, message) =>
        {
            Assert.InRange(LevelsIn(message)?.Active ?? 0, 0, Old);
            return true;
        };
        Restart(cluster, Second, Old);
        Assert.True(cluster.RunUntil(() => Rings(cluster, First).HasDiverged, Minute));
    }

    [Fact]
    public void A_salvaged_store_that_has_lost_its_level_is_not_a_new_cluster()
    {
        var cluster = Upgraded(1);
        cluster.Kill(First, wipe: true);
        cluster.PutBack(First, [new StoreChange.PutMetadata(VoterIdentity.RestoredAtName, new byte[8])]);
        cluster.Start(First);
        AssertStaysAt(Old, cluster);
    }

    [Fact]
    public void The_restore_of_a_finalized_backup_waits_for_finalization()
    {
        var cluster = Upgraded(3);
        using var backup = cluster.TakeBackup(First);
        backup.Enqueue([MembershipMachine.Begun(New)], static _ => { });
        cluster.Kill(First, wipe: true);
        cluster.Start(First, backup);
        AssertStaysAt(Old, cluster);
        Assert.False(cluster.Machine(First).Restore!.IsOver);
        Assert.IsType<Finalized>(cluster.Execute(Second, Request));
        Assert.True(cluster.RunUntil(() => cluster.Machine(First).Restore!.IsOver, Minute));
    }

    private static VirtualCluster Upgraded(int nodes, bool isAutomatic = false)
    {
        var settings = NodeSettings.Standard with { FormatLevel = Old, FinalizesUpgrades = isAutomatic };
        var cluster = new VirtualCluster(nodes, partitions: 16, settings: settings);
        cluster.Run(TimeSpan.FromSeconds(5));
        foreach (var node in cluster.Nodes) Restart(cluster, node, New);
        cluster.Run(TimeSpan.FromSeconds(10));
        return cluster;
    }

    private static void Restart(VirtualCluster cluster, NodeId node, int level)
    {
        if (cluster.IsUp(node)) cluster.Kill(node);
        cluster.FormatLevels[node] = level;
        cluster.Start(node);
    }

    private static void Wipe(VirtualCluster cluster, params NodeId[] nodes)
    {
        foreach (var node in nodes) cluster.Kill(node, wipe: true);
        foreach (var node in nodes) cluster.Start(node);
    }

    private static void JoinAll(VirtualCluster cluster, params NodeId[] nodes)
    {
        foreach (var node in nodes)
        {
            cluster.FormatLevels[node] = New;
            cluster.Add(node);
        }

        Assert.Equal("", cluster.Change(First, false, [.. nodes.Select(node => new Join(new(node), Origin))]));
        Assert.True(cluster.RunUntil(() => cluster.IsSettled(1), Minute * 10));
    }

    private static void AssertRejected(VirtualCluster cluster, string cause) => Assert.Contains(
        cause, Assert.IsType<NotReady>(cluster.Execute(First, Request)).Reason, StringComparison.Ordinal);

    private static void AssertStaysAt(int level, VirtualCluster cluster)
    {
        cluster.Run(Minute);
        Assert.All(
            cluster.Nodes.Where(cluster.IsUp).Select(node => Rings(cluster, node)),
            rings => Assert.Equal((level, level), (rings.AgreedLevel, rings.WireLevel)));
    }

    private static FormatLevel? LevelsIn(Message message) =>
        message is MembershipDigest digest && FormatLevel.TryRead(digest, out var levels) ? levels : null;

    private static RingState Rings(VirtualCluster cluster, NodeId node) => cluster.Machine(node).View!.Rings!;
}
