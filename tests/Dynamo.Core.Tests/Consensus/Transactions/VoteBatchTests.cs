using Dynamo.Core.Admission;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using static Dynamo.Core.Tests.ConsistentCluster;
using static Dynamo.Core.Tests.Transactions;

namespace Dynamo.Core.Tests;

/// <summary>The intents of a transaction share their proposer and their messages.</summary>
public sealed class VoteBatchTests
{
    [Theory]
    [InlineData(2)]
    [InlineData(100)]
    public void A_commit_takes_three_round_trips_to_each_peer_however_many_keys_it_has(int keys)
    {
        var c = new ConsistentCluster();
        c.Expect<Committed>(PutAll(keys, "1"));

        var sent = SentFor(c, PutAll(keys, "2"), node: 1);

        Assert.Equal(3 * 2 * 2, sent.Count);
        Assert.Equal("2 2", c.ReadTogether(KeyOf("k0"), KeyOf($"k{keys - 1}")));
    }

    [Fact]
    public void Another_coordinator_takes_over_the_ballots_without_a_prepare()
    {
        var c = new ConsistentCluster();
        foreach (var node in (int[])[0, 1, 2]) c.Expect<Committed>(PutAll(2, "1"), node);

        foreach (var node in (int[])[1, 0, 2])
        {
            var sent = SentFor(c, PutAll(2, "2"), node).SelectMany(static sent => VoteBatcher.PartsOf(sent)).ToList();

            Assert.Equal(2, sent.Count(static message => message is BallotRequest));
            Assert.DoesNotContain(sent, static message => message is PaxosPrepare or ConsistentCall);
        }
    }

    [Fact]
    public void No_batch_is_sent_until_the_upgrade_is_finalized()
    {
        var c = new ConsistentCluster(level: FormatLevel.Floor);

        var sent = SentFor(c, PutAll(2, "1"), node: 1);

        Assert.Contains(sent, static message => message is PaxosAccept);
        Assert.All(sent, static message => Assert.Equal(FormatLevel.Floor, message.Describe().Level));
    }

    [Fact]
    public void A_key_whose_accepts_are_lost_is_retried_without_the_rest_of_its_batch()
    {
        var c = new ConsistentCluster();
        c.Expect<Committed>(PutAll(3, "1"));
        var (lost, others) = (0, 0);
        c.Cluster.Wire = (_, _, message) => message is not PaxosAccept { Record.Intent: not null } accept
            || (accept.Key.Equals(KeyOf("k1")) ? ++lost > 2 : ++others > 0);

        c.Expect<Committed>(PutAll(3, "2"));

        Assert.Equal(2 * 2, others);
        Assert.Equal("2 2 2", c.ReadTogether(KeyOf("k0"), KeyOf("k1"), KeyOf("k2")));
    }

    [Fact]
    public void The_intents_of_an_early_response_are_applied_in_the_next_batch()
    {
        var c = new ConsistentCluster(configure: SlowTimers);
        c.Expect<Committed>(PutAll(4, "1"));
        c.Expect<Committed>(PutAll(2, "2") with { RespondsAtDecision = true });
        Assert.NotNull(c.RowAt(c.Node(1), KeyOf("k0")).Record.Intent);

        var sent = SentFor(c, Commit(Put(KeyOf("k2"), "3"), Put(KeyOf("k3"), "3")), node: 1);

        Assert.Contains(sent, static message => message is VoteRequests { Requests.Length: 4 });
        Assert.Null(c.RowAt(c.Node(1), KeyOf("k0")).Record.Intent);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_read_after_an_early_response_returns_the_new_value_without_waiting_for_the_batch(int node)
    {
        var c = new ConsistentCluster(configure: SlowTimers);
        c.Expect<Committed>(PutAll(2, "1"));
        c.Expect<Committed>(PutAll(2, "2") with { RespondsAtDecision = true });
        var start = c.Cluster.Now;

        Assert.Equal("2", c.Read(c.Node(node), KeyOf("k0")));

        Assert.True(c.Cluster.Now - start < TimeSpan.FromMilliseconds(50));
        c.Run(0.2);
        Assert.DoesNotContain(c.Rows(), static row => row.Record.Intent is not null);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_insert_uses_the_prepare_of_its_read_unless_another_write_has_intervened(bool isOvertaken)
    {
        var c = new ConsistentCluster();
        c.Expect<NotFound>(new GetRequest(A, GetOptions.None) { PrecedesInsert = true });
        c.Run(0.02);
        if (isOvertaken) c.Put(c.Node(0), "other", A);
        Outcome? outcome = null;

        var sent = c.Capture(() => outcome = c.Cluster.Execute(c.Node(1), Write("own", WriteCondition.Absent, key: A)));

        Assert.Equal(!isOvertaken, outcome is Stored);
        Assert.Equal(isOvertaken ? "other" : "own", c.Read(c.Node(2), A));
        if (!isOvertaken) Assert.DoesNotContain(sent, static message => message is PaxosPrepare);
    }

    [Fact]
    public void A_prepare_whose_insert_never_follows_leaves_no_row()
    {
        var c = new ConsistentCluster();

        c.Expect<NotFound>(new GetRequest(A, GetOptions.None) { PrecedesInsert = true });

        c.RunUntil(() => c.RowAt(c.Node(0), A).Exists);
        c.RunUntil(() => c.Rows().Count == 0);
    }

    [Fact]
    public void A_read_prepares_no_insert_while_a_disk_is_low()
    {
        var c = new ConsistentCluster();
        foreach (var low in (int[])[0, 2]) c.Cluster.Deliver(c.Node(low), c.Node(1), new DiskNotice(true));

        c.Expect<NotFound>(new GetRequest(A, GetOptions.None) { PrecedesInsert = true });

        c.Run(0.1);
        Assert.Empty(c.Rows());
    }

    [Fact]
    public void A_commit_that_replaces_large_values_responds_only_once_they_are_gone()
    {
        var c = new ConsistentCluster(configure: SlowTimers);
        c.Expect<Committed>(PutAll(2, new string('1', 5000)));

        c.Expect<Committed>(PutAll(2, "2") with { RespondsAtDecision = true, ReplacedBytes = 5000 });

        Assert.True(c.Cluster.Nodes.Count(node => c.RowAt(node, KeyOf("k0")).Record.Intent is null) >= 2);
    }

    // A batch then waits for 100 ms.
    private static NodeSettings SlowTimers(NodeSettings settings) =>
        settings with { ReplicaTimeout = TimeSpan.FromSeconds(10), RequestTimeout = TimeSpan.FromSeconds(30) };

    private static CommitRequest PutAll(int keys, string text) =>
        Commit([.. Enumerable.Range(0, keys).Select(i => Put(KeyOf($"k{i}"), text))]);

    private static List<Message> SentFor(ConsistentCluster c, CommitRequest request, int node)
    {
        List<Message> sent = [];
        c.Cluster.OnSent = (_, _, message) =>
        {
            if (MessageTable.ServesClient(message)) sent.Add(message);
        };
        c.Expect<Committed>(request, node);
        c.Run(0.05);
        c.Cluster.OnSent = static (_, _, _) => { };
        return sent;
    }
}
