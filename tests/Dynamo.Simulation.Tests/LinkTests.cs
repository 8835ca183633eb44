using System.Text;
using Dynamo.Core;

namespace Dynamo.Simulation.Tests;

/// <summary>Two linked clusters, step by step.</summary>
public sealed partial class LinkTests
{
    private const long Second = 1_000_000;
    private static readonly Key Cart = Key.Of("carts", "alice");
    private readonly Crossing _crossing = new();
    private Simulator _here, _there;

    public LinkTests() => (_here, _there) = Clusters(Usual, Usual);

    private static NodeSettings Usual => NodeSettings.Standard with
    {
        ReapEvery = TimeSpan.FromSeconds(2),
        ReapAfter = TimeSpan.FromSeconds(5),
        SyncEvery = TimeSpan.FromMinutes(1),
        SyncAfterReturn = TimeSpan.FromSeconds(1),
    };

    // Where only the link's own doing may bring a key over.
    private static NodeSettings WithoutRounds => Usual with { SyncEvery = TimeSpan.FromDays(1) };

    [Fact]
    public void A_write_is_there_within_a_second_and_its_context_replaces_it_on_either_side()
    {
        Link(1);
        var put = Put(_here, "milk");
        _here.Run(Second);
        Assert.Equal(["milk"], Texts(Get(_there)));
        Put(_there, "bread", WorkloadClient.TokenOf(put));
        _here.Run(Second);
        Assert.Equal(["bread"], Texts(Get(_here)));
        // Two who do not know of each other.
        Put(_here, "tea", WorkloadClient.TokenOf(Get(_here)));
        Put(_there, "soap", WorkloadClient.TokenOf(Get(_there)));
        _here.Run(Second);
        Assert.Equal(["soap", "tea"], Texts(Get(_here)));
        Assert.Equal(["soap", "tea"], Texts(Get(_there)));
    }

    [Fact]
    public void Who_moves_over_because_a_cluster_is_silent_brings_its_contexts_along()
    {
        Link(1);
        var put = Put(_there, "milk");
        _here.Run(Second);
        (_here.LinkCutUntil, _there.LinkCutUntil) = (long.MaxValue, long.MaxValue);
        _here.Run(60 * Second);
        var next = Put(_here, "bread", WorkloadClient.TokenOf(put));
        Assert.Equal(["bread"], Texts(Get(_here)));
        foreach (var node in _there.Nodes)
        {
            _there.Kill(node);
            _there.Start(node);
        }

        _here.Run(10 * Second);
        Put(_there, "tea", WorkloadClient.TokenOf(next));
        Assert.Equal(["tea"], Texts(Get(_there)));
    }

    [Fact]
    public void What_was_written_before_the_clusters_were_linked_and_while_the_link_was_cut_comes_over()
    {
        Put(_here, "milk");
        Link(1);
        Assert.True(_here.Run(60 * Second, () => Texts(Get(_there)).Length > 0));
        (_here.LinkCutUntil, _there.LinkCutUntil) = (long.MaxValue, long.MaxValue);
        Put(_there, "bread", WorkloadClient.TokenOf(Get(_there)));
        _here.Run(60 * Second);
        Assert.Equal(["milk"], Texts(Get(_here)));
        (_here.LinkCutUntil, _there.LinkCutUntil) = (0, 0);
        Assert.True(_here.Run(60 * Second, () => Texts(Get(_here)) is ["bread"]));
    }

    [Fact]
    public void A_tombstone_waits_for_the_link_and_then_goes_everywhere()
    {
        Link(1);
        Put(_here, "milk");
        _here.Run(Second);
        (_here.LinkCutUntil, _there.LinkCutUntil) = (long.MaxValue, long.MaxValue);
        Delete(_here);
        _here.Run(1_800 * Second);
        Assert.Equal(3, Rows(_here));
        (_here.LinkCutUntil, _there.LinkCutUntil) = (0, 0);
        Assert.True(_here.Run(300 * Second, () => Rows(_here) + Rows(_there) == 0));
        Assert.Empty(Texts(Get(_there)));
    }

    [Fact]
    public void A_value_that_was_late_on_the_link_does_not_come_back_when_its_tombstone_has_gone()
    {
        Link(1);
        _crossing.Keeps = static message => message is ForwardMerge;
        Put(_there, "milk");
        _here.Run(Second);
        Assert.Equal(["milk"], Texts(Get(_here)));
        var (from, late) = Assert.Single(_crossing.Kept);
        Delete(_here);
        Assert.True(_here.Run(300 * Second, () => Rows(_here) + Rows(_there) == 0));
        foreach (var node in _here.Nodes) _here.HearAbroad(1, from, node.Name, Bytes(late));
        _here.Run(60 * Second);
        Assert.Equal(0, Rows(_here) + Rows(_there));
        // It is the fence that keeps it out: with today's mark it would be taken.
        foreach (var node in _here.Nodes) _here.HearAbroad(1, from, node.Name, Bytes(((ForwardMerge)late) with { Fence = node.Machine!.Fence }));
        _here.Run(Second);
        Assert.Equal(["milk"], Texts(Get(_here)));
    }

    [Fact]
    public void A_link_that_has_ended_holds_nothing_up_and_is_made_again_only_by_who_accepts_that_deletes_return()
    {
        Link(1);
        Put(_here, "milk");
        _here.Run(Second);
        Assert.Equal("", Change(_here, static at => new MembershipChange.Unlink("west", at)));
        _here.Run(5 * Second);
        Delete(_here);
        Assert.True(_here.Run(300 * Second, () => Rows(_here) == 0));
        Assert.Equal(["milk"], Texts(Get(_there)));
        // The other side has not heard of the end, and is not listened to.
        _here.Run(60 * Second);
        Assert.Equal(0, Rows(_here));
        Assert.Contains("was linked with west before", Change(_here, at => Linking(_there, "west", 2, at)));
        Assert.Equal("", Change(_here, at => Linking(_there, "west", 2, at), force: true));
        _here.Run(30 * Second);
        Assert.Equal(0, Rows(_here));
        Assert.Equal("", Change(_there, static at => new MembershipChange.Unlink("east", at)));
        _here.Run(5 * Second);
        Assert.Equal("", Change(_there, at => Linking(_here, "east", 2, at), force: true));
        Assert.True(_here.Run(60 * Second, () => Texts(Get(_here)) is ["milk"]));
    }

    [Fact]
    public void A_bucket_with_another_n_val_and_a_pause_hold_writes_back_with_a_sentence()
    {
        _here.SetProperties(_here.Nodes[0], "carts", new BucketProperties { NVal = 2 });
        _here.Run(5 * Second);
        Link(1);
        Put(_here, "milk");
        _here.Run(30 * Second);
        Assert.Empty(Texts(Get(_there)));
        Assert.All(_here.Nodes, static node => Assert.Contains("The bucket carts has n_val=2", node.Machine!.Link!.Problem));
        _there.SetProperties(_there.Nodes[0], "carts", new BucketProperties { NVal = 2 });
        Assert.True(_here.Run(60 * Second, () => Texts(Get(_there)) is ["milk"]));
        Assert.Equal("", Change(_here, at => Linking(_there, "west", 1, at, isPaused: true)));
        _here.Run(5 * Second);
        Put(_here, "bread", WorkloadClient.TokenOf(Get(_here)));
        _here.Run(30 * Second);
        Assert.Equal(["milk"], Texts(Get(_there)));
        Assert.Equal("", Change(_here, at => Linking(_there, "west", 1, at)));
        Assert.True(_here.Run(60 * Second, () => Texts(Get(_there)) is ["bread"]));
    }

    [Fact]
    public void A_bucket_that_stays_at_home_is_two_buckets_and_each_side_reaps_its_own()
    {
        foreach (var side in (Simulator[])[_here, _there]) side.SetProperties(side.Nodes[0], "carts", new BucketProperties { Replicate = false });
        _here.Run(5 * Second);
        Link(1);
        Put(_here, "milk");
        Put(_there, "bread");
        _here.Run(120 * Second);
        Assert.Equal(["milk"], Texts(Get(_here)));
        Assert.Equal(["bread"], Texts(Get(_there)));
        Delete(_here);
        Assert.True(_here.Run(300 * Second, () => Rows(_here) == 0));
        Assert.Equal(["bread"], Texts(Get(_there)));
        Delete(_there);
        Assert.True(_here.Run(300 * Second, () => Rows(_there) == 0));
        // What one side has deleted meanwhile could return.
        _here.SetProperties(_here.Nodes[0], "carts", new BucketProperties { R = QuorumSize.Of(1) });
        Put(_here, "milk");
        _here.Run(120 * Second);
        Assert.Empty(Texts(Get(_there)));
    }

    [Fact]
    public void A_cluster_is_linked_with_one_other_and_not_with_its_twin()
    {
        Assert.Contains("same configuration", Change(_here, at => Linking(_here, "west", 1, at)));
        Link(1);
        Assert.Contains("can have one link", Change(_here, at => new MembershipChange.Link(new ClusterLink("south", "another", 5, ""), at)));
        Assert.Contains("south is not linked", Change(_here, static at => new MembershipChange.Unlink("south", at)));
    }

    [Fact]
    public void A_node_that_begins_while_the_link_is_cut_rests_while_its_keys_wait()
    {
        Link(1);
        (_here.LinkCutUntil, _there.LinkCutUntil) = (long.MaxValue, long.MaxValue);
        foreach (var node in _here.Nodes)
        {
            _here.Kill(node);
            _here.Start(node);
        }

        _here.Run(10 * Second);
        Put(_here, "milk");
        var before = _here.Events;
        _here.Run(3 * Second);
        Assert.InRange(_here.Events - before, 1, 2_000);
    }

    [Fact]
    public void How_far_the_other_side_is_behind_counts_from_the_write_however_often_it_was_tried()
    {
        Link(1);
        _crossing.Loses = static message => message is ForwardMerge;
        Put(_here, "milk");
        _here.Run(45 * Second);
        Assert.InRange(Behind(_here).TotalSeconds, 44, 46);
        Assert.Equal("", Change(_here, at => Linking(_there, "west", 1, at, isPaused: true)));
        _here.Run(45 * Second);
        Assert.InRange(Behind(_here).TotalSeconds, 89, 91);
        _crossing.Loses = static _ => false;
        Assert.Equal("", Change(_here, at => Linking(_there, "west", 1, at)));
        _here.Run(20 * Second);
        Assert.Equal(["milk"], Texts(Get(_there)));
        Assert.All(_here.Nodes, static node => Assert.Equal(new LinkProgress("west"), node.Machine!.Link));
    }

    [Theory]
    [InlineData(100_000, 20)]
    [InlineData(0, 2)]
    public void Long_values_that_have_waited_leave_at_the_rate_that_is_set_and_few_at_once(long bytesPerSecond, int seconds)
    {
        const int Values = 400, Length = 100_000;
        (_here, _there) = Clusters(WithoutRounds with { LinkBytesPerSecond = bytesPerSecond }, WithoutRounds);
        Link(1);
        (_here.LinkCutUntil, _there.LinkCutUntil) = (long.MaxValue, long.MaxValue);
        _here.Run(10 * Second);
        for (var i = 0; i < Values; i++) Put(_here, new string('x', Length), key: Key.Of("carts", $"k{i}"));
        _crossing.Keeps = static message => message is ForwardMerge;
        // Without a rate it is the answers that set the pace.
        _crossing.Loses = message => bytesPerSecond == 0 && message is ForwardReply;
        (_here.LinkCutUntil, _there.LinkCutUntil) = (0, 0);
        _here.Run(seconds * Second);
        var most = bytesPerSecond == 0 ? NodeSettings.BackgroundBytes : bytesPerSecond * (seconds + 1);
        Assert.All(_here.Nodes, node => Assert.InRange(_crossing.Kept.Count(kept => kept.From == node.Name) * Length, most / 2, most + Length));
        _crossing.Loses = static _ => false;
        _here.Run(200 * Second);
        for (var i = 0; i < Values; i++) Assert.IsType<Found>(Get(_there, Key.Of("carts", $"k{i}")));
        if (bytesPerSecond > 0) Assert.Equal(Values, _crossing.Kept.Count);
    }

    [Fact]
    public void A_bucket_that_does_not_agree_waits_alone_and_follows_when_it_does()
    {
        (_here, _there) = Clusters(WithoutRounds, WithoutRounds);
        Link(1);
        _there.SetProperties(_there.Nodes[0], "carts", new BucketProperties { LastWriteWins = true });
        _here.Run(5 * Second);
        var note = Key.Of("notes", "alice");
        Put(_here, "milk");
        Put(_here, "call Bob", key: note);
        _here.Run(Second);
        Assert.Equal(["call Bob"], Texts(Get(_there, note)));
        _here.Run(30 * Second);
        Assert.Empty(Texts(Get(_there)));
        Assert.All(_here.Nodes, static node => Assert.Contains("The bucket carts has", node.Machine!.Link!.Problem));
        _there.SetProperties(_there.Nodes[0], "carts", BucketProperties.Standard);
        Assert.True(_here.Run(20 * Second, () => Texts(Get(_there)) is ["milk"]));
    }

    [Fact]
    public void Buckets_agree_by_what_is_in_force_for_them_whoever_has_set_it()
    {
        var type = TypedBucket.OfType(TypedBucket.Default);
        foreach (var side in (Simulator[])[_here, _there]) side.SetProperties(side.Nodes[0], type, new BucketProperties { AllowMult = false });
        // The same as its type in all that must agree; and what stays at home need agree in nothing else.
        _here.SetProperties(_here.Nodes[0], "carts", new BucketProperties { AllowMult = false, R = QuorumSize.One });
        _here.SetProperties(_here.Nodes[0], "logs", new BucketProperties { Replicate = false, NVal = 1 });
        _there.SetProperties(_there.Nodes[0], "logs", new BucketProperties { Replicate = false });
        _here.Run(5 * Second);
        Link(1);
        Assert.All(_here.Nodes, static node => Assert.Equal("", node.Machine!.Link!.Problem));
        // As buckets usually are, and not as this one is there.
        _here.SetProperties(_here.Nodes[0], "carts", BucketProperties.Standard);
        _here.Run(5 * Second);
        Assert.All(_here.Nodes, static node => Assert.Contains("The bucket carts has n_val=3, allow_mult=true", node.Machine!.Link!.Problem));
    }

    [Fact]
    public void A_bucket_that_stays_at_home_by_its_type_does_not_leave_while_there_is_a_link()
    {
        var type = TypedBucket.OfType(TypedBucket.Default);
        foreach (var side in (Simulator[])[_here, _there]) side.SetProperties(side.Nodes[0], type, new BucketProperties { Replicate = false });
        _here.Run(5 * Second);
        Link(1);
        _here.SetProperties(_here.Nodes[0], "carts", BucketProperties.Standard);
        _here.Run(5 * Second);
        Assert.False(_here.Nodes[0].Machine!.View!.PropertiesOf("carts").Replicate);
    }

    [Fact]
    public void A_link_that_is_being_paused_is_a_link_for_contexts_and_for_buckets_at_home()
    {
        foreach (var side in (Simulator[])[_here, _there]) side.SetProperties(side.Nodes[0], "logs", new BucketProperties { Replicate = false });
        Link(1);
        var put = Put(_there, "milk");
        _here.Run(Second);
        // The change waits for this one.
        _here.Kill(_here.Nodes[2]);
        Assert.Equal("", Change(_here, at => Linking(_there, "west", 1, at, isPaused: true)));
        _here.Run(10 * Second);
        Put(_here, "bread", WorkloadClient.TokenOf(put));
        Assert.Equal(["bread"], Texts(Get(_here)));
        _here.SetProperties(_here.Nodes[0], "logs", BucketProperties.Standard);
        _here.Run(5 * Second);
        Assert.False(_here.Nodes[0].Machine!.View!.PropertiesOf("logs").Replicate);
    }

    [Fact]
    public void A_value_that_the_other_side_refuses_is_told_of_and_not_sent_again_and_again()
    {
        (_here, _there) = Clusters(WithoutRounds, WithoutRounds with { MaxValueBytes = 10 });
        Link(1);
        _crossing.Keeps = static message => message is ForwardMerge;
        var put = Put(_here, "milk, bread and butter");
        _here.Run(50 * Second);
        Assert.Single(_crossing.Kept);
        Assert.Contains(_here.Nodes, static node => node.Machine!.Link!.Problem
            == "west does not take a key of the bucket carts: The value has 22 bytes; at most 10 are allowed.");
        Put(_here, "milk", WorkloadClient.TokenOf(put));
        _here.Run(Second);
        Assert.Equal(["milk"], Texts(Get(_there)));
        Assert.All(_here.Nodes, static node => Assert.Equal(new LinkProgress("west"), node.Machine!.Link));
    }

    [Fact]
    public void A_side_that_is_heard_and_cannot_store_is_told_of_until_it_can()
    {
        (_here, _there) = Clusters(WithoutRounds, WithoutRounds);
        Link(1);
        foreach (var node in _there.Nodes.Skip(1)) _there.Kill(node);
        _here.Run(20 * Second);
        Put(_here, "milk");
        _here.Run(20 * Second);
        Assert.Contains(_here.Nodes, static node => node.Machine!.Link!.Problem.StartsWith("west does not take a key of the bucket carts", StringComparison.Ordinal));
        foreach (var node in _there.Nodes) _there.Start(node);
        _here.Run(30 * Second);
        Assert.Equal(["milk"], Texts(Get(_there)));
        Assert.All(_here.Nodes, static node => Assert.Equal(new LinkProgress("west"), node.Machine!.Link));
    }

    [Fact]
    public void Keys_of_a_type_wait_until_the_other_side_has_it()
    {
        (_here, _there) = Clusters(WithoutRounds, WithoutRounds);
        Link(1);
        var key = Key.Of("kv", "carts", "alice");
        Create(_here);
        Put(_here, "milk", key: key);
        _here.Run(5 * Second);
        Assert.All(_here.Nodes, static node => Assert.StartsWith("The type kv is not active in west", node.Machine!.Link!.Problem));
        Create(_there);
        Assert.True(_here.Run(20 * Second, () => Texts(Get(_there, key)) is ["milk"]));

        void Create(Simulator side)
        {
            foreach (var name in (string[])[TypedBucket.OfType("kv"), TypedBucket.ActivationOf("kv")])
            {
                side.SetProperties(side.Nodes[0], name, BucketProperties.Standard);
                _here.Run(2 * Second);
            }
        }
    }

    private (Simulator Here, Simulator There) Clusters(NodeSettings settings, NodeSettings settingsThere)
    {
        var environment = SimulationEnvironment.Draw(7, FaultProfile.Find("calm")!, nodes: 3) with { Partitions = 16 };
        var there = new Simulator(environment with { Settings = settingsThere }, _crossing, new Trace(null), "w") { LinkDelay = 40_000 };
        var here = new Simulator(environment with { Settings = settings }, _crossing, new Trace(null)) { LinkDelay = 40_000, Linked = there };
        foreach (var side in (Simulator[])[here, there]) side.StartAll();
        here.Run(5 * Second);
        return (here, there);
    }

    private static TimeSpan Behind(Simulator side) => side.Nodes.Max(node => node.Machine!.Link!.BehindAt(node.Clock.At(side.Now)));

    private void Link(ulong number)
    {
        Assert.Equal("", Change(_here, at => Linking(_there, "west", number, at)));
        Assert.Equal("", Change(_there, at => Linking(_here, "east", number, at)));
        _here.Run(5 * Second);
    }

    private static MembershipChange.Link Linking(Simulator with, string name, ulong number, ChangeOrigin at, bool isPaused = false) =>
        new(new ClusterLink(name, with.ClusterId, number, "") { IsPaused = isPaused }, at);

    private static string Change(Simulator side, Func<ChangeOrigin, MembershipChange> change, bool force = false) =>
        side.Change(side.Nodes[0], now => change(new ChangeOrigin(side.Nodes[0].Name, "test", now)), force);

    private Stored Put(Simulator side, string text, ReadOnlyMemory<byte> context = default, Key? key = null) => Assert.IsType<Stored>(
        Ask(side, new PutRequest(key ?? Cart, context, new Value { Body = Encoding.UTF8.GetBytes(text) }, PutOptions.None)));

    private Outcome Get(Simulator side, Key? key = null) => Ask(side, new GetRequest(key ?? Cart, GetOptions.None));

    private void Delete(Simulator side) => Assert.IsType<Stored>(Ask(side, new DeleteRequest(Cart, default, PutOptions.None, GetOptions.None)));

    private Outcome Ask(Simulator side, ClientRequest request)
    {
        Outcome? outcome = null;
        side.Request(side.Nodes[1], request, answer => outcome = answer);
        _here.Run(10 * Second, () => outcome is not null);
        return outcome!;
    }

    private static int Rows(Simulator side) => side.Nodes.Count(node => node.Disk.Durable.Record(side.Ring.PartitionOf(Cart), Cart) is not null);

    private static string[] Texts(Outcome outcome) => outcome is Found found
        ? [.. found.Siblings.Select(static sibling => Encoding.UTF8.GetString(sibling.Value!.Body.Span)).Order(StringComparer.Ordinal)] : [];

    private static byte[] Bytes(Message message)
    {
        var writer = new WireWriter();
        WireCodec.Write(writer, message);
        return writer.ToArray();
    }

    private sealed class Crossing : Mutant
    {
        public Func<Message, bool> Keeps { get; set; } = static _ => false;

        public Func<Message, bool> Loses { get; set; } = static _ => false;

        public List<(NodeId From, Message Message)> Kept { get; } = [];

        public override Message? OnCross(NodeId from, Message message)
        {
            if (Keeps(message)) Kept.Add((from, message));
            return Loses(message) ? null : message;
        }
    }
}
