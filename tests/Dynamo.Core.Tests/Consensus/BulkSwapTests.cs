using Dynamo.Core.Consensus;
using Dynamo.Testing;
using static Dynamo.Core.Tests.ConsistentCluster;
using static Dynamo.Core.Tests.Transactions;

namespace Dynamo.Core.Tests;

/// <summary>The compare-and-set of many keys under one ballot.</summary>
public sealed class BulkSwapTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void All_keys_share_one_prepare_and_one_accept_which_need_only_a_majority(bool isVoterDown)
    {
        var (c, keys) = Filled(BulkWriteRequest.MaxRows);
        var swap = Swap(c, keys);
        if (isVoterDown) c.Cluster.Cut(c.Cluster.Owners(keys[0])[0], c.Cluster.Owners(keys[0])[2]);

        var sent = c.Capture(() => Assert.IsType<Stored>(c.Cluster.Execute(c.Cluster.Owners(keys[0])[0], swap)));

        Assert.Equal([false, true], sent.OfType<BulkVote>().Select(static vote => vote.IsAccept).Distinct());
        Assert.InRange(sent.Count(static message => message is BulkVote or PaxosPrepare or PaxosAccept), 2, 4);
        Assert.All(keys, key => Assert.Equal("old!", c.Read(c.Cluster.Owners(key)[2], key)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_prepare_goes_only_to_a_majority_unless_a_voter_is_behind_or_unresponsive(bool isUnresponsive)
    {
        var (c, keys) = Filled(3);
        var owners = c.Cluster.Owners(keys[0]);
        var asked = c.Capture(() => c.Expect<Stored>(Swap(c, keys))).OfType<BulkVote>();
        Assert.Equal([false, true, true], asked.Select(static vote => vote.IsAccept));
        var peer = default(NodeId);
        c.Cluster.Wire = (_, to, message) =>
        {
            if (message is BulkVote { IsAccept: false } && to != owners[0] && peer.IsNone) peer = to;
            return message is not BulkVote vote || to != peer || !(isUnresponsive || vote.IsAccept);
        };

        for (var i = 0; i < 2; i++) Assert.IsType<Stored>(c.Cluster.Execute(owners[0], Swap(c, keys, owners[0])));

        Assert.All(keys, key => Assert.Equal("old!!!", c.Read(owners[2], key)));
    }

    [Theory]
    [InlineData("new", false)]
    [InlineData("new", true)]
    [InlineData(null, false)]
    [InlineData(null, true)]
    public void A_later_write_is_kept_even_if_the_proposer_has_missed_it(string? text, bool isMissed)
    {
        var (c, keys) = Filled(3);
        var (swap, owners) = (Swap(c, keys), c.Cluster.Owners(keys[1]));
        c.Cluster.Wire = (_, to, message) => !(isMissed && to == owners[0] && message is PaxosPrepare or PaxosAccept);
        c.Put(owners[1], text, keys[1]);
        Assert.Equal(isMissed, ConsistentRow.VersionOf(c.RowAt(owners[0], keys[1]).Record) == swap.Rows[1].Version);

        c.Expect<ConditionFailed>(swap);

        Assert.Equal(text, c.Read(owners[0], keys[1]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_write_that_was_chosen_unnoticed_is_still_acknowledged(int writer)
    {
        var (c, keys) = Filled(2);
        var node = c.Cluster.Owners(keys[1])[writer];
        var write = Write("new", WriteCondition.Unchanged, c.Cluster.Get(node, keys[1]), keys[1]);
        var accepts = new HashSet<RequestId>();
        c.Cluster.Wire = (_, to, message) =>
        {
            if (message is PaxosAccept accept) accepts.Add(accept.Id);
            return !(to == node && message is PaxosReply reply && accepts.Contains(reply.Id));
        };
        var outcomes = c.Cluster.Begin(node, write);
        c.Run(0.02);

        // The first owner proposes the swap.
        var outcome = c.Cluster.Execute(node, Swap(c, keys));
        Assert.Empty(outcomes);
        c.Cluster.Wire = static (_, _, _) => true;
        c.RunUntil(() => outcomes.Count > 0);

        Assert.IsType<Stored>(outcomes[0]);
        Assert.Equal(writer == 0 ? (false, "new") : (true, "new!"), (outcome is Stored, c.Read(node, keys[1])));
    }

    [Fact]
    public void A_locked_key_keeps_its_intent()
    {
        var (c, keys) = Filled(2);
        var swap = Swap(c, keys);
        var paused = c.PauseAt(Commit(Put(keys[1], "new"), Put(A, "new")), IsDecision);

        c.Expect<ConditionFailed>(swap);

        Assert.IsType<Committed>(paused.Resume());
        Assert.Equal("new new", c.ReadTogether(keys[1], A));
    }

    [Fact]
    public void A_key_keeps_its_TTL()
    {
        var (c, keys) = Filled(2);
        c.Expect<Stored>(Write("brief", key: keys[1], ttl: TimeSpan.FromSeconds(5)));

        c.Expect<ConditionFailed>(Swap(c, keys));

        c.Run(6);
        Assert.Null(c.Read(c.Node(0), keys[1]));
    }

    [Fact]
    public void Swaps_on_a_faulty_network_neither_lose_nor_repeat_an_append()
    {
        var outcomes = Enumerable.Range(1, 40).SelectMany(static seed => Race((ulong)seed)).ToList();

        Assert.InRange(outcomes.Count(static outcome => outcome is Stored), 100, int.MaxValue);
        Assert.InRange(outcomes.Count(static outcome => outcome is ConditionFailed), 100, int.MaxValue);
    }

    // Returns the outcomes of the swaps.
    private static List<Outcome> Race(ulong seed)
    {
        var ((c, keys), random) = (Filled(3, seed), new Prng(seed));
        c.Cluster.Wire = (_, _, message) => message is not (BulkVote or PaxosPrepare or PaxosAccept or PaxosReply)
            || random.Chance(0.85);
        c.Cluster.MessageTime = (_, _) => TimeSpan.FromMilliseconds(1 + random.Below(random.Chance(0.1) ? 200 : 8));
        List<(Key Key, string Token, List<Outcome> Outcomes)> appends = [];
        List<List<Outcome>> swaps = [];
        for (var i = 0; i < 80; i++)
        {
            var (node, key) = (c.Node(random.Below(3)), keys[random.Below(keys.Length)]);
            if (random.Chance(0.5))
            {
                // One voter's rows may be outdated, or not chosen yet.
                swaps.Add(c.Cluster.Begin(node, Swap(c, keys, node)));
            }
            else if (c.Cluster.Get(node, key) is Found found)
            {
                var write = Write($"{VirtualCluster.Texts(found)[0]}<{i}>", WriteCondition.Unchanged, found, key);
                appends.Add((key, $"<{i}>", c.Cluster.Begin(node, write)));
            }

            c.Run(random.Below(40) / 1000.0);
        }

        c.Cluster.Wire = static (_, _, _) => true;
        c.Run(15);
        var texts = keys.ToDictionary(static key => key, key => c.Read(c.Node(0), key)!);
        foreach (var (key, token, outcomes) in appends.Where(static a => a.Outcomes is [Stored or ConditionFailed]))
            Assert.True(
                outcomes[0] is Stored == texts[key].Contains(token, StringComparison.Ordinal),
                $"Seed {seed}: {token} has the outcome {outcomes[0]}, and the value is {texts[key]}.");
        var applied = swaps.Count(static outcomes => outcomes is [Stored]);
        Assert.All(texts.Values, text => Assert.InRange(text.Count(static letter => letter == '!'), applied, 80));
        return swaps.ConvertAll(static outcomes => outcomes.Single());
    }

    [Theory]
    [InlineData(FormatLevel.Floor, 0)]
    [InlineData(FormatLevel.Newest, 3 * 2)]
    public void Stores_may_keep_the_payloads_only_once_the_upgrade_is_finalized(int level, int expected)
    {
        var (c, keys) = Filled(2, level: level);
        List<StoreChange> written = [];
        c.Cluster.OnWrite = written.AddRange;

        c.Expect<Stored>(Swap(c, keys));

        c.Run(0.1);
        Assert.Equal(expected, written.Count(static change => change is StoreChange.PutRecord { IsReindexed: true }));
    }

    private static (ConsistentCluster Cluster, Key[] Keys) Filled(
        int count, ulong seed = 1, int level = FormatLevel.Newest)
    {
        var c = new ConsistentCluster(seed: seed, level: level);
        Key[] keys = [.. Enumerable.Range(0, 10_000).Select(static i => KeyOf($"{i}"))
            .Where(key => c.Cluster.Ring.PartitionOf(key).Index == 0).Take(count)];
        foreach (var key in keys) c.Put(c.Node(0), "old", key);
        c.Run(0.1);
        return (c, keys);
    }

    // Appends "!" to the values that a voter has.
    private static BulkSwapRequest Swap(ConsistentCluster c, Key[] keys, NodeId? voter = null) => new(
    [
        .. from key in keys
           let record = c.RowAt(voter ?? c.Node(1), key).Record
           select (key, ConsistentRow.VersionOf(record),
               new Value { Body = (byte[])[.. record.Siblings[0].Value!.Body.Span, (byte)'!'] }),
    ]);
}
