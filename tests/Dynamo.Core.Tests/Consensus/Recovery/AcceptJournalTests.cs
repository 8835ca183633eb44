using static Dynamo.Core.Tests.ConsistentCluster;
using static Dynamo.Core.Tests.LargeGroup;

namespace Dynamo.Core.Tests;

/// <summary>A returning voter gets every missed write, from the journals or else from a comparison.</summary>
public sealed class AcceptJournalTests
{
    // Enough for the peers to move their journals to the store, and for two pages.
    private const int Many = 4_500;

    private readonly ConsistentCluster _c = new();
    private List<Key> _keys = [];

    public AcceptJournalTests() => _c.Run(10);

    private NodeId Behind => _c.Owners[2];

    private NodeId[] Peers => [_c.Owners[0], _c.Owners[1]];

    private int Missing => _keys.Count(key => _c.RowAt(Behind, key).Accepted != _c.RowAt(Peers[0], key).Accepted);

    [Theory]
    [InlineData(300)]
    [InlineData(Many)]
    public void Missed_writes_are_sent_once_in_pages_and_need_no_round(int writes)
    {
        Miss(writes);
        Assert.Equal(writes == Many, HasStoredJournal(Peers[0]));

        var sent = Return();

        Assert.Equal(0, Missing);
        Assert.DoesNotContain(sent, static message => message is PaxosPrepare or PaxosAccept or PageGet);
        Assert.Equal(writes, sent.OfType<AcceptsReply>().Sum(static reply => reply.Rows.Length));
        Assert.InRange(sent.OfType<AcceptsGet>().Count(), 1, 2 + (writes / GroupRows.PageSize));
        Assert.DoesNotContain(Peers, HasStoredJournal);
        Assert.Empty(_c.Capture(() => _c.Run(30)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_comparison_is_needed_only_if_a_majority_has_lost_its_journals(int crashes)
    {
        Miss(50);
        RestartPeers(crashes);

        var sent = Return();

        Assert.Equal(0, Missing);
        Assert.Equal(crashes == 2, sent.Exists(IsPageRequest));
        Assert.Empty(sent.OfType<PaxosPrepare>());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_unreadable_journal_is_a_gap(bool hasPlantedBug)
    {
        Miss(50);
        RestartPeers(crashes: 0);
        var garbage = new StoreChange.PutCell(JournalSegments.MetadataName(0), new byte[1]);
        foreach (var peer in Peers) _c.Cluster.Store(peer).Enqueue([garbage], static _ => { });
        _c.Cluster.Wire = (from, to, message) =>
        {
            if (!hasPlantedBug || message is not JournalReply page) return true;
            _c.Cluster.SendInstead(from, to, page with { HasGap = false });
            return false;
        };

        _c.Cluster.Start(Behind);
        _c.Run(20);

        Assert.Equal(hasPlantedBug, Missing > 0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_voter_that_crashes_while_catching_up_continues(int peerCrashes)
    {
        Miss(50);
        RestartPeers(peerCrashes);
        _c.Cluster.Wire = static (_, _, message) => message is not AcceptsGet;
        _c.Cluster.Start(Behind);
        _c.Run(10);
        Assert.Equal(50, Missing);

        _c.Cluster.Kill(Behind);
        Return();

        Assert.Equal(0, Missing);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_cut_in_one_direction_is_repaired_from_the_journals(bool isInbound)
    {
        foreach (var peer in Peers) _c.Cluster.Cut(isInbound ? peer : Behind, isInbound ? Behind : peer);
        _c.Run(20);
        PutKeys(50);
        Assert.Equal(50, Missing);

        _c.Cluster.Heal();
        var sent = _c.Capture(() => _c.Run(20));

        Assert.Equal(0, Missing);
        Assert.DoesNotContain(sent, IsPageRequest);
    }

    private bool HasStoredJournal(NodeId node) => Enumerable.Range(0, 32)
        .Any(slot => _c.Cluster.Store(node).Cell(JournalSegments.MetadataName(slot)) is { IsEmpty: false });

    private void Miss(int writes)
    {
        _c.Cluster.Stop(Behind);
        PutKeys(writes);
    }

    private void PutKeys(int writes)
    {
        _keys = [.. Enumerable.Range(0, writes).Select(static i => KeyOf($"k{i}"))];
        foreach (var key in _keys) _c.Put(Peers[0], "missed", key);
        _c.Run(40);
    }

    private void RestartPeers(int crashes)
    {
        foreach (var peer in Peers)
        {
            if (crashes-- > 0) _c.Cluster.Kill(peer);
            else _c.Cluster.Stop(peer);
            _c.Cluster.Start(peer);
            _c.Run(40);
        }
    }

    // Returns the messages, except for the peers' own comparisons.
    private List<Message> Return()
    {
        List<Message> sent = [];
        _c.Cluster.Wire = (from, _, message) =>
        {
            if (from == Behind || !IsPageRequest(message)) sent.Add(message);
            return true;
        };
        _c.Cluster.Start(Behind);
        _c.Run(20);
        return sent;
    }
}
