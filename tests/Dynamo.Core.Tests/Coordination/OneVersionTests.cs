using Dynamo.Testing;

namespace Dynamo.Core.Tests.Coordination;

/// <summary>
/// A request creates one version even if an owner pauses, so replaced or deleted values never reappear.
/// </summary>
public class OneVersionTests
{
    private static readonly Key Cart = Key.Of("carts", "alice");
    private static readonly Key Elements = Key.OfData(TypedBucket.Default, "carts", "alice");
    private static readonly DataPath Set = DataPath.Root(DataKind.Set);

    // The index of the paused owner, and the pause in seconds.
    public static TheoryData<int, double> Cases => new() { { 0, 0.6 }, { 0, 4 }, { 0, 40 }, { 1, 1 }, { 2, 1 } };

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_deleted_value_does_not_reappear(int owner, double seconds)
    {
        var world = new World(owner);
        Assert.IsType<Stored>(world.Cluster.Put(world.Receiver, Cart, "old"));
        var read = world.Cluster.Get(world.Receiver, Cart);
        Assert.Equal(["old"], VirtualCluster.Texts(read));
        Assert.IsType<Stored>(world.Cluster.Delete(world.Receiver, Cart, VirtualCluster.ContextOf(read)));

        world.Resume(TimeSpan.FromSeconds(seconds));
        world.AssertOnAllNodes();
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_replaced_value_does_not_reappear(int owner, double seconds)
    {
        var world = new World(owner);
        Assert.IsType<Stored>(world.Cluster.Put(world.Receiver, Cart, "old"));
        var read = world.Cluster.Get(world.Other, Cart);
        Assert.IsType<Stored>(world.Cluster.Put(world.Other, Cart, "new", VirtualCluster.ContextOf(read)));

        world.Resume(TimeSpan.FromSeconds(seconds));
        world.AssertOnAllNodes("new");
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void The_later_write_wins_in_a_last_write_wins_bucket(int owner, double seconds)
    {
        var world = new World(owner);
        world.Cluster.SetProperties(world.Receiver, Cart.Bucket, new BucketProperties { LastWriteWins = true });
        Assert.IsType<Stored>(world.Cluster.Put(world.Receiver, Cart, "old"));
        world.Cluster.Run(TimeSpan.FromSeconds(4));
        Assert.IsType<Stored>(world.Cluster.Put(world.Other, Cart, "new"));

        world.Resume(TimeSpan.FromSeconds(seconds));
        world.AssertOnAllNodes("new");
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_removed_element_does_not_reappear(int owner, double seconds)
    {
        var world = new World(owner);
        Assert.IsType<Stored>(world.Cluster.Execute(world.Receiver, new DataUpdate(DataKind.Set).Add(Set, "milk"u8).ToRequest(Elements)));
        var read = Assert.IsType<Found>(world.Cluster.Get(world.Other, Elements));
        Assert.IsType<Stored>(
            world.Cluster.Execute(world.Other, new DataUpdate(DataKind.Set).Remove(Set, "milk"u8).ToRequest(Elements, read.Context)));

        world.Resume(TimeSpan.FromSeconds(seconds));
        foreach (var node in world.Cluster.Nodes)
            Assert.IsType<NotFound>(world.Cluster.Get(node, Elements.At(Set.Of("milk"u8, out _)), new GetOptions { R = QuorumSize.All }));
    }

    [Fact]
    public void The_clock_grows_with_the_number_of_owners_not_coordinators()
    {
        var cluster = new VirtualCluster(7);
        for (var round = 0; round < 20; round++)
        {
            foreach (var node in cluster.Nodes)
            {
                // Other keys of the partition are written in between.
                cluster.Put(node, Key.Of("carts", $"beside{round}"), "x");
                cluster.Put(node, Cart, $"{round} {node}", VirtualCluster.ContextOf(cluster.Get(node, Cart)));
            }
        }

        Assert.InRange(cluster.Local(cluster.Owners(Cart)[0], Cart).Clock.Ranges.Length, 1, 3);
    }

    [Fact]
    public void No_write_claims_a_dot_that_was_issued_but_never_used()
    {
        var world = new World(pausedOwner: 0);
        // The owner issues its dot so late that the put has already used a dot from another owner.
        var response = world.Cluster.Put(world.Receiver, Cart, "a");
        world.Resume(TimeSpan.FromSeconds(1));
        for (var i = 0; i < 3; i++)
        {
            var sibling = Assert.IsType<Stored>(world.Cluster.Put(world.Owner, Cart, $"b{i}", VirtualCluster.ContextOf(response)));
            Assert.False(sibling.Context.IsEmpty);
        }

        world.AssertOnAllNodes("b0", "b1", "b2");
    }

    // Five nodes. One owner of the cart is paused and receives its messages when it resumes.
    private sealed class World
    {
        private readonly List<(NodeId From, NodeId To, Message Message)> _held = [];

        public World(int pausedOwner)
        {
            Cluster = new VirtualCluster(5);
            var owners = Cluster.Owners(Cart);
            Owner = owners[pausedOwner];
            var others = Cluster.Nodes.Where(node => !owners.Contains(node)).ToList();
            (Receiver, Other) = (others[0], others[1]);
            Cluster.Wire = (from, to, message) =>
            {
                if (from != Owner && to != Owner) return true;
                if (from != to) _held.Add((from, to, message));
                return false;
            };
        }

        public VirtualCluster Cluster { get; }

        public NodeId Owner { get; }

        public NodeId Receiver { get; }

        public NodeId Other { get; }

        public void Resume(TimeSpan after)
        {
            Cluster.Run(after);
            Cluster.Wire = static (_, _, _) => true;
            foreach (var (from, to, message) in _held) Cluster.DeliverAsSent(from, to, message);
            Cluster.Run(TimeSpan.FromMinutes(2));
        }

        public void AssertOnAllNodes(params string[] texts)
        {
            foreach (var node in Cluster.Nodes)
                Assert.Equal(texts, VirtualCluster.Texts(Cluster.Get(node, Cart, new GetOptions { R = QuorumSize.All })));
        }
    }
}
