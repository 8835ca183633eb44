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
