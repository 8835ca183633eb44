namespace Dynamo.Core.Tests;

/// <summary>A ring caches the latest preference list of its first partitions.</summary>
public sealed class PreferenceListCacheTests
{
    [Fact]
    public void A_list_does_not_depend_on_earlier_lookups()
    {
        // The last member owns no partition, so no list has more than four nodes.
        NodeId[] nodes = [new("a"), new("b"), new("c"), new("d"), new("e")];
        var ring = new Core.Ring(
            nodes.Select(static node => new RingMember(node)),
            [.. Enumerable.Range(0, 2048).Select(p => nodes[p % 4])]);

        foreach (var count in (int[])[3, 3, 1, 5, 4, 9, 2])
            foreach (var partition in (int[])[0, 1, 1023, 1024, 2047])
            {
                Assert.Equal(
                    Enumerable.Range(partition, Math.Min(count, 4)).Select(p => nodes[p % 4]),
                    ring.PreferenceList(new PartitionId(partition), count));
            }
    }
}
