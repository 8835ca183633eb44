using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>A voter's votes on one <see cref="VoteRequests"/>, which share a write and a response.</summary>
internal sealed class CollectedVotes(ConsensusNode node, NodeId proposer)
{
    // The response to a prepare can carry a record of any size.
    private const int MaxBytes = 128 << 10;

    private readonly ImmutableArray<PaxosReply>.Builder _replies = ImmutableArray.CreateBuilder<PaxosReply>();
    private List<StoreChange> _changes = [];
    private long _bytes;

    public NodeId Proposer => proposer;

    public void Add(StoreChange change, PaxosReply reply)
    {
        _changes.Add(change);
        _replies.Add(reply);
        _bytes += reply.Record.EstimatedSize;
        if (_bytes >= MaxBytes) Write();
    }

    /// <summary>Writes the votes so far, and responds once they are durable.</summary>
    public void Write()
    {
        if (_changes.Count == 0) return;
        var (changes, replies, queuedAt) = (_changes, _replies.DrainToImmutable(), node.Now);
        _changes = [];
        _bytes = 0;
        node.Write(changes, () =>
        {
            node.Budget.OnVote(node.Now - queuedAt);
            foreach (var _ in changes) node.Effects.Observe(Observation.ReplicaWritten.Instance);
            node.Send(proposer, replies is [var only] ? only : new VoteReplies(replies));
        });
    }
}
