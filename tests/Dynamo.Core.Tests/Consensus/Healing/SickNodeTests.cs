using static Dynamo.Core.Tests.HealingCluster;

namespace Dynamo.Core.Tests;

/// <summary>Healing around members that are reachable, at least at times, but cannot vote.</summary>
public sealed class SickNodeTests
{
    // The first node is the one that would maintain the out set.
    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    public void Keys_survive_a_failed_disk_and_then_a_death(int index)
    {
        var c = new HealingCluster();
        var sick = c.Nodes[index];
        c.FailDisks(sick);
        c.Run();
        Assert.False(c.HasVote(sick));

        c.Cluster.Kill(c.Nodes[2]);
        c.Run(5);

        c.AssertValues("first");
        c.Keys.ForEach(key => c.Store.Put(sick, "second", key));
        c.FailDisks();
        c.Cluster.Start(c.Nodes[2]);
        c.Store.RunUntil(() => c.HasVote(sick) && c.Cluster.Machine(sick).View!.Out.IsEmpty);
    }

    [Fact]
    public void A_stalled_disk_is_reported_and_loses_its_votes()
    {
        var c = new HealingCluster();
        var sick = c.Nodes[4];
        c.Cluster.SyncTimes[sick] = TimeSpan.FromSeconds(60);
        c.Cluster.InterceptWrite = (node, _) => node == sick ? WriteResult.Durable : null;
        c.WriteEveryKey();
        c.Run(After - 1);
        Assert.Empty(Stalls(c));

        c.Run(2 + HealingTime);

        Assert.Matches("has stalled: a write has been pending for more than 12 s", Assert.Single(Stalls(c)));
        Assert.Matches($@"healed: {sick} has been unable to vote for \d+ s", c.Status);
        c.Cluster.Kill(c.Nodes[2]);
        c.Run(5);
        c.AssertValues("first");

        c.Cluster.SyncTimes.Clear();
        c.Store.RunUntil(() => Stalls(c) is [_, null]);
    }

    // An outage of half a second is too short for the failure detector.
    [Theory]
    [InlineData(4, 7)]
    [InlineData(4, 0.5)]
    [InlineData(0, 0.5)]
    public void A_node_in_a_crash_loop_goes_out_once_and_returns_when_it_stays_up(int index, double down)
    {
        var c = new HealingCluster();
        var flapping = c.Nodes[index];

        c.Flap(flapping, down, up: 1.5, times: 16);

        Assert.False(c.HasVote(flapping));
        Assert.True(Assert.Single(c.Cluster.Observations.Where(seen => seen.Node == c.Nodes[1])
            .Select(static seen => seen.Observation).OfType<Observation.MemberMarked>()).IsOut);
        c.Store.Settle();
    }

    [Fact]
    public void Sick_members_count_towards_the_guard_against_mass_failures()
    {
        var c = new HealingCluster();

        c.FailDisks(c.Nodes[3], c.Nodes[4]);
        c.Run();

        Assert.False(c.HasMarkedOut);
        Assert.Contains("more than a third of the members are down or cannot store votes", c.Status);
    }

    [Fact]
    public void A_return_is_undone_when_the_disk_fills_during_the_copy()
    {
        var c = new HealingCluster();
        var owner = c.Nodes[4];
        c.KillAndWait(owner);
        c.Cluster.Start(owner);
        c.Store.RunUntil(() => c.HasVote(owner));

        c.FailDisks(owner);
        c.Run(After - 2);

        Assert.False(c.HasVote(owner));
    }

    [Fact]
    public void A_rolling_restart_and_a_single_failed_write_move_no_vote()
    {
        var c = new HealingCluster();
        foreach (var node in c.Nodes) c.Flap(node, down: 6, up: 1, times: 1);
        c.FailDisks(c.Nodes[4]);
        c.Run(0.1);
        c.FailDisks();

        c.Run();

        Assert.False(c.HasMarkedOut || c.HasMoved);
        Assert.DoesNotContain(Sent(c), static message => message is FitnessNotice or HealingReport);
    }

    [Fact]
    public void A_sick_member_keeps_its_votes_until_the_upgrade_is_finalized()
    {
        var c = new HealingCluster(level: FitnessNotice.Level - 1);
        c.FailDisks(c.Nodes[4]);

        Assert.DoesNotContain(Sent(c), static message => message is FitnessNotice);
        Assert.False(c.HasMarkedOut);
    }

    private static List<string?> Stalls(HealingCluster c) => [.. c.Cluster.Observations
        .Select(static seen => seen.Observation).OfType<Observation.StoreStalled>().Select(static stall => stall.Error)];

    private static List<Message> Sent(HealingCluster c)
    {
        List<Message> sent = [];
        c.Cluster.Wire = (_, _, message) =>
        {
            sent.Add(message);
            return true;
        };
        c.Run();
        return sent;
    }
}
