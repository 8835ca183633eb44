using System.Text;
using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;
using static Dynamo.Core.Tests.ConsistentCluster;
using static Dynamo.Core.Tests.LargeGroup;

namespace Dynamo.Core.Tests;

/// <summary>Listings and index queries of a consistent type omit no keys while its groups move.</summary>
public sealed class ConsistentListingTests
{
    private static readonly string Bucket = ConsistentCluster.Key.Bucket;
    private static readonly string[] Names = [.. Enumerable.Range(10, 60).Select(static i => $"k{i}")];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_result_is_complete_while_a_new_voter_copies_and_another_has_missed_the_writes(bool isIndexQuery)
    {
        var c = new ConsistentCluster(partitions: 16);
        var stale = c.Cluster.Nodes[1];
        c.Run(10);
        c.Cluster.Wire = (from, to, message) => to != stale || from == stale || message is not PaxosAccept;
        WriteAll(c);
        c.Cluster.Wire = static (_, _, message) => !IsPageRequest(message);
        var joined = Join(c, 1)[0];
        c.RunUntil(() => c.Cluster.IsSettled(2));

        Assert.Equal(0, c.Cluster.Store(joined).Counts().Records);
        Assert.All(c.Cluster.Nodes, node => Assert.Equal(Names, NamesOf(Run(c, Begin(c, node, isIndexQuery)))));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 1)]
    [InlineData(false, 3)]
    public void A_query_waits_while_the_new_owners_have_yet_to_copy_the_keys(bool isIndexQuery, int nVal)
    {
        var c = new ConsistentCluster(nVal: nVal);
        WriteAll(c);
        c.Cluster.Wire = static (_, _, message) => !IsPageRequest(message);
        var added = Join(c, 3, [.. c.Cluster.Nodes]);
        c.RunUntil(() => added.All(node => c.Cluster.Machine(node).View?.Ring.Nodes.Contains(node) == true));
        c.Run(5);
        var timedOut = Assert.Single(Run(c, Begin(c, added[0], isIndexQuery)));
        Assert.Contains("would be incomplete", Assert.IsType<NotReady>(timedOut).Message);

        var outcomes = Begin(c, added[0], isIndexQuery, TimeSpan.FromSeconds(60));
        c.Run(1);
        c.Cluster.Wire = static (_, _, _) => true;

        Assert.Equal(Names, NamesOf(Run(c, outcomes)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_gives_up_a_group_after_the_survey_does_not_return_an_empty_page(bool isIndexQuery)
    {
        var c = new ConsistentCluster(nVal: 1);
        WriteAll(c);

        // The new node's transfers never end, so the ring stays the same while the groups move.
        var (at, held) = (c.Cluster.Nodes[0], new List<(NodeId To, Message Page)>());
        c.Cluster.Wire = (_, to, message) =>
        {
            if (message is not (ListPage { Partitions.IsEmpty: false } or IndexPage)) return message is not TreeGet;
            held.Add((to, message));
            return false;
        };
        var outcomes = Begin(c, at, isIndexQuery, TimeSpan.FromSeconds(60));
        var joined = Join(c, 3);
        c.Run(8);
        Assert.Contains(joined, node => c.Cluster.Store(node).Counts().Records > 0);
        c.Cluster.Wire = static (_, _, message) => message is not TreeGet;
        foreach (var (to, page) in held) c.Cluster.DeliverAsSent(at, to, page);

        if (Run(c, outcomes)[^1].IsSuccess) Assert.Equal(Names, NamesOf(outcomes));
        else Assert.IsType<NotReady>(outcomes[^1]);
    }

    [Fact]
    public void A_listing_omits_a_deleted_key_that_one_voter_still_has()
    {
        var c = new ConsistentCluster(partitions: 16);
        var (writer, stale) = (c.Cluster.Nodes[0], c.Cluster.Nodes[1]);
        c.Run(10);
        WriteAll(c);
        c.Cluster.Wire = (from, to, message) => to != stale || from == stale || message is not PaxosAccept;
        foreach (var name in Names[..50]) c.Put(writer, null, KeyOf(name));

        Assert.Equal(Names[50..], NamesOf(Run(c, Begin(c, stale, isIndexQuery: false))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_result_agrees_with_later_reads_after_writes_that_only_one_voter_has_accepted(bool isIndexQuery)
    {
        var c = new ConsistentCluster(partitions: 16);
        var (writer, stale) = (c.Cluster.Nodes[0], c.Cluster.Nodes[1]);
        c.Run(10);
        WriteAll(c);
        c.Cluster.Wire = (from, to, message) => to != stale || from == stale || message is not PaxosAccept;
        foreach (var name in Names[20..40]) c.Put(writer, null, KeyOf(name));
        c.Cluster.Wire = (_, to, message) => to == writer || message is not PaxosAccept;
        List<ConsistentWriteRequest> writes =
        [
            .. Names[..20].Select(static name => Write(null, key: KeyOf(name))),
            .. Names[20..40].Select(static name => Write("again", key: KeyOf(name))),
        ];
        var outcomes = writes.ConvertAll(write => c.Cluster.Begin(writer, write));
        c.RunUntil(() => outcomes.TrueForAll(static outcome => outcome.Count > 0));
        c.Cluster.Wire = static (_, _, _) => true;

        var found = NamesOf(Run(c, Begin(c, writer, isIndexQuery)));
        c.Cluster.Kill(writer);
        c.Run(5);

        Assert.Equal(Names.Where(name => c.Read(stale, KeyOf(name)) is not null), found);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_listing_of_buckets_has_only_those_with_a_key_although_one_voter_has_missed_deletes(int staleVoter)
    {
        var c = new ConsistentCluster(configure: static settings => settings with { ListPageKeys = 4 });
        var (writer, stale) = (c.Cluster.Nodes[(staleVoter + 1) % 3], c.Cluster.Nodes[staleVoter]);
        c.Run(10);
        Key[] keys = [.. Names.SelectMany(static name => (Key[])[In("empty", name), In("last", name)])];
        foreach (var key in keys) c.Put(writer, "v", key);
        c.Cluster.Wire = (from, to, message) => to != stale || from == stale || message is not PaxosAccept;
        foreach (var key in keys[..^1]) c.Put(writer, null, key);

        var outcomes = c.Cluster.Begin(stale, new ListRequest(TypedBucket.OfType(ConsistentCluster.Type)));

        Assert.Equal(["last"], NamesOf(Run(c, outcomes)));
    }

    [Fact]
    public void A_listing_of_buckets_finds_a_key_behind_those_that_each_voter_lists_first()
    {
        var c = new ConsistentCluster();
        c.Run(10);
        var ring = c.Cluster.Ring;
        Key[] keys = [.. Names.Select(static name => In("b", name)).GroupBy(ring.PartitionOf).MaxBy(Enumerable.Count)!];
        foreach (var key in keys[..4]) c.Put(c.Cluster.Nodes[0], "v", key);

        // Each voter misses the delete of another key.
        for (var i = 0; i < 3; i++)
        {
            var (stale, deleted) = (c.Cluster.Nodes[i], keys[i]);
            c.Cluster.Wire = (_, to, message) => to != stale || message is not PaxosAccept;
            c.Put(c.Cluster.Nodes[(i + 1) % 3], null, deleted);
        }

        c.Cluster.Wire = static (_, _, _) => true;
        var outcomes = c.Cluster.Begin(c.Cluster.Nodes[0], new ListRequest(TypedBucket.OfType(ConsistentCluster.Type)));

        Assert.Equal(["b"], NamesOf(Run(c, outcomes)));
    }

    private static Key In(string bucket, string name) => Core.Key.Of(ConsistentCluster.Type, bucket, name);

    private static void WriteAll(ConsistentCluster c)
    {
        foreach (var name in Names) c.Put(c.Cluster.Nodes[0], "v", KeyOf(name));
    }

    private static List<Outcome> Begin(ConsistentCluster c, NodeId at, bool isIndexQuery, TimeSpan? timeout = null) =>
        c.Cluster.Begin(at, isIndexQuery
            ? new FindRequest(new IndexRange(Bucket, IndexField.Bucket, default, default), 100) { Timeout = timeout }
            : new ListRequest(Bucket) { Timeout = timeout });

    private static List<Outcome> Run(ConsistentCluster c, List<Outcome> outcomes)
    {
        c.RunUntil(() => outcomes is [.., not Listing { Last: false }]);
        return outcomes;
    }

    private static string[] NamesOf(List<Outcome> outcomes) =>
    [
        .. outcomes.SelectMany(static outcome => outcome is Matches matches
                ? matches.Places.Select(static place => place.Name)
                : Assert.IsType<Listing>(outcome).Names)
            .Select(static name => Encoding.UTF8.GetString(name.Span)).Order(StringComparer.Ordinal),
    ];
}
