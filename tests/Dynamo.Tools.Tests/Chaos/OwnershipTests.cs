using Dynamo.Core;

namespace Dynamo.Chaos.Tests;

/// <summary>Tests key ownership in one cluster and in two linked clusters.</summary>
public class OwnershipTests
{
    private static readonly Key Key = Key.Of("b", "k");
    private static readonly string[] Here = ["node1", "node2", "node3", "node4"], There = ["node5", "node6", "node7", "node5"];

    [Fact]
    public void A_key_of_linked_clusters_has_its_owners_in_each()
    {
        var (here, there, both) = (new Ownership([Here]), new Ownership([There]), new Ownership([Here, There]));
        Assert.Equal(3, here.OwnersOf(Key).Count);
        Assert.Equal(["node5", "node6", "node7"], there.OwnersOf(Key).Order());
        Assert.Equal([.. here.OwnersOf(Key), .. there.OwnersOf(Key)], both.OwnersOf(Key));
        for (var node = 0; node < 7; node++)
        {
            Assert.Equal(here.IsFirst(node, Key) || there.IsFirst(node, Key), both.IsFirst(node, Key));
            Assert.Equal(here.IsOwner(node, Key) || there.IsOwner(node, Key), both.IsOwner(node, Key));
        }
    }
}
