using System.Text;
using Dynamo.Core.Coordination;
using Dynamo.Core.Replication;
using Dynamo.Testing;

namespace Dynamo.Core.Tests.Coordination;

/// <summary>Key and bucket listings are complete or fail, have no duplicates, and apply backpressure.</summary>
public class ListingTests
{
    private static readonly NodeSettings SmallPages = NodeSettings.Standard with { ListPageKeys = 10 };
    private static readonly BucketProperties OneCopy = BucketProperties.Standard with { NVal = 1 };

    [Theory]
    [InlineData(3)]
    [InlineData(7)]
    public void Every_key_and_bucket_is_listed_once(int nodes)
    {
        var cluster = new VirtualCluster(nodes, settings: SmallPages);
        var written = Write(cluster, "a", 400);
        Write(cluster, "b", 30);
        cluster.Delete(cluster.Nodes[0], Key.Of("b", "k7"));
        Assert.Equal(written, List(cluster, "a"));
        Assert.Equal(29, List(cluster, "b").Length);
        Assert.Equal(["a", "b"], List(cluster, null));
        Assert.Empty(List(cluster, "c"));
    }

    [Fact]
    public void A_key_is_listed_until_its_last_value_has_expired()
    {
        var cluster = new VirtualCluster(3, settings: SmallPages);
        var (node, brief) = (cluster.Nodes[0], new PutOptions { Ttl = TimeSpan.FromSeconds(5) });
        foreach (var key in (Key[])[Key.Of("a", "brief"), Key.Of("a", "mixed"), Key.Of("b", "brief")])
            cluster.Put(node, key, "brief", options: brief);
        cluster.Put(node, Key.Of("a", "mixed"), "sibling");
        cluster.Run(TimeSpan.FromSeconds(3));
        Assert.Equal(["brief", "mixed"], List(cluster, "a"));
        Assert.Equal(["a", "b"], List(cluster, null));

        cluster.Run(TimeSpan.FromSeconds(3));

        Assert.Equal(["mixed"], List(cluster, "a"));
        Assert.Equal(["a"], List(cluster, null));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Listings_are_complete_while_a_node_is_down_and_just_after_it_returns(int nodes)
    {
        var cluster = new VirtualCluster(nodes, settings: SmallPages);
        var down = cluster.Nodes[1];
        cluster.Kill(down);
        cluster.Run(TimeSpan.FromSeconds(30));
        var written = Write(cluster, "a", 200);
        Assert.Equal(written, List(cluster, "a"));
        // Block hinted handoff.
        cluster.Wire = (_, to, message) => to != down || message is not ReplicaPut { Reason: PutReason.Handoff };
        cluster.Start(down);
        cluster.Run(TimeSpan.FromSeconds(5));
        Assert.True(cluster.HintsLeft() > 0);
        foreach (var node in cluster.Nodes) Assert.Equal(written, List(cluster, "a", node));
        // Kill the node that holds the hints, so that no node reports that the returned one is behind.
        cluster.Kill(cluster.Nodes[0]);
        cluster.Run(TimeSpan.FromSeconds(30));
        foreach (var node in cluster.Nodes.Skip(1)) Assert.Equal(written, List(cluster, "a", node));
    }

    [Fact]
    public void A_listing_fails_when_the_only_replica_of_some_keys_is_down()
    {
        var cluster = new VirtualCluster(3, settings: SmallPages);
        cluster.SetProperties(cluster.Nodes[0], "one", OneCopy);
        cluster.Run(TimeSpan.FromSeconds(5));
        var written = Write(cluster, "one", 60);
        Assert.Equal(written, List(cluster, "one"));
        cluster.Kill(cluster.Nodes[2]);
        cluster.Run(TimeSpan.FromSeconds(30));
        Assert.IsType<Unavailable>(cluster.Execute(cluster.Nodes[0], new ListRequest("one")));
        Assert.IsType<Unavailable>(cluster.Execute(cluster.Nodes[0], new ListRequest(null)));
    }

    [Fact]
    public void A_listing_waits_for_hints_pending_for_the_only_owner()
    {
        var cluster = new VirtualCluster(3, settings: SmallPages);
        cluster.SetProperties(cluster.Nodes[0], "one", OneCopy);
        cluster.Run(TimeSpan.FromSeconds(5));
        var down = cluster.Nodes[2];
        cluster.Kill(down);
        cluster.Run(TimeSpan.FromSeconds(30));
        var written = Write(cluster, "one", 60);
        cluster.Wire = (_, to, message) => to != down || message is not ReplicaPut { Reason: PutReason.Handoff };
        cluster.Start(down);
        cluster.Run(TimeSpan.FromSeconds(5));
        Assert.Contains("still receiving writes", Assert.IsType<NotReady>(
            cluster.Execute(cluster.Nodes[0], new ListRequest("one", TimeSpan.FromSeconds(3)))).Reason, StringComparison.Ordinal);
        var listing = cluster.Begin(cluster.Nodes[0], new ListRequest("one"));
        cluster.Run(TimeSpan.FromSeconds(2));
        Assert.Empty(listing);
        cluster.Wire = static (_, _, _) => true;
        Assert.True(cluster.RunUntil(() => listing is [.., not Listing { Last: false }], TimeSpan.FromMinutes(1)));
        Assert.Equal(written, Names(listing));
    }

    [Fact]
    public void Other_owners_resume_where_an_unresponsive_node_stopped()
    {
        var cluster = new VirtualCluster(5, settings: SmallPages);
        var written = Write(cluster, "a", 600);
        foreach (var pages in (int[])[0, 1, 4])
        {
            var (hung, left) = (cluster.Nodes[3], pages);
            cluster.Wire = (from, _, message) => from != hung || message is not ListPageReply || left-- > 0;
            var begun = cluster.Now;
            Assert.Equal(written, List(cluster, "a"));
            Assert.True(cluster.Now - begun < TimeSpan.FromSeconds(5), $"{pages}: {cluster.Now - begun}");
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Lost_and_duplicated_messages_do_not_change_the_result(int nVal)
    {
        var cluster = new VirtualCluster(3, settings: SmallPages);
        cluster.SetProperties(cluster.Nodes[0], "a", BucketProperties.Standard with { NVal = nVal });
        cluster.Run(TimeSpan.FromSeconds(5));
        var (written, messages) = (Write(cluster, "a", 300), 0);
        var again = new List<(NodeId From, NodeId To, Message Message)>();
        cluster.Wire = (from, to, message) =>
        {
            if (message is not (ListPage { Partitions.IsEmpty: false } or ListPageReply { Rest.IsEmpty: false })) return true;
            if (++messages % 7 == 3) again.Add((from, to, message));
            return messages % 11 != 5;
        };
        var outcomes = cluster.Begin(cluster.Nodes[0], new ListRequest("a"));
        Assert.True(cluster.RunUntil(
            () =>
            {
                var twice = again.ToArray();
                again.Clear();
                foreach (var (from, to, message) in twice) cluster.DeliverAsSent(from, to, message);
                return outcomes is [.., not Listing { Last: false }];
            },
            TimeSpan.FromMinutes(10)));
        Assert.Equal(written, Names(outcomes));
        Assert.True(messages > 20, $"{messages} messages");
    }

    [Fact]
    public void Pages_are_fetched_on_demand_and_an_abandoned_listing_times_out()
    {
        var cluster = new VirtualCluster(3, settings: SmallPages);
        var written = Write(cluster, "a", 500);
        var (node, pageRequests) = (cluster.Nodes[0], 0);
        cluster.Wire = (_, _, message) =>
        {
            pageRequests += message is ListPage ? 1 : 0;
            return true;
        };
        var (id, pages) = cluster.BeginToRead(node, new ListRequest("a"));
        cluster.Run(TimeSpan.FromSeconds(30));
        Assert.Single(pages);
        Assert.InRange(pageRequests, 1, 12);
        while (pages[^1] is Listing { Last: false })
        {
            var had = pages.Count;
            cluster.ReadOn(node, id);
            Assert.True(cluster.RunUntil(() => pages.Count > had, TimeSpan.FromSeconds(1)));
            Assert.InRange(pages.Count, had + 1, had + 2);
        }

        Assert.Equal(written, Names(pages));
        (_, pages) = cluster.BeginToRead(node, new ListRequest("a"));
        cluster.Run(ListCoordinator.ReaderPatience + TimeSpan.FromSeconds(5));
        Assert.Contains("without a read", Assert.IsType<NotReady>(pages[^1]).Reason, StringComparison.Ordinal);
        Assert.Equal(0, cluster.Machine(node).RequestsInFlight);
    }

    [Fact]
    public void Older_nodes_respond_to_a_hint_survey_with_an_empty_page()
    {
        var store = new Dynamo.Storage.MemoryEngine();
        var survey = HintSurvey.CreateRequest(new RequestId(7));
        var owners = new SortedSet<NodeId>();
        Assert.True(HintSurvey.TryRead(KeyLister.Answer(store, survey, 10), owners));
        Assert.False(HintSurvey.TryRead(new ListPageReply(survey.Id, [], [], null, false), owners));
        Assert.Empty(owners);
    }

    private static string[] Write(VirtualCluster cluster, string bucket, int keys)
    {
        var names = Enumerable.Range(0, keys).Select(static i => $"k{i}").ToArray();
        var up = cluster.Nodes.Where(cluster.IsUp).ToArray();
        foreach (var (i, name) in names.Index()) Assert.IsType<Stored>(cluster.Put(up[i % up.Length], Key.Of(bucket, name), "v"));
        return [.. names.Order(StringComparer.Ordinal)];
    }

    private static string[] List(VirtualCluster cluster, string? bucket, NodeId? at = null)
    {
        var outcomes = cluster.Begin(at ?? cluster.Nodes.First(cluster.IsUp), new ListRequest(bucket));
        Assert.True(cluster.RunUntil(() => outcomes is [.., not Listing { Last: false }], TimeSpan.FromMinutes(5)));
        return Names(outcomes);
    }

    private static string[] Names(IReadOnlyList<Outcome> outcomes) =>
        [.. outcomes.SelectMany(static o => Assert.IsType<Listing>(o).Names).Select(static n => Encoding.UTF8.GetString(n.Span)).Order(StringComparer.Ordinal)];
}
