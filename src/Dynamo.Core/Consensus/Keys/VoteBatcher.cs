using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>Combines the prepares and accepts for the keys of transactions into one message per voter.</summary>
/// <remarks>
/// A batch waits only for the inputs that the node has already queued, among which are the other steps of its
/// transaction. Requests that no client awaits wait a few milliseconds for others, whose messages and syncs they then
/// share. Each request keeps its own id, ballot and majority.
/// </remarks>
internal sealed class VoteBatcher(ConsensusNode node) : ConsensusTask(node)
{
    /// <summary>The protocol level at which every voter reads batches.</summary>
    public const int Level = 13;

    public const int MaxRequests = 128;

    private const int MaxBytes = 128 << 10;

    private readonly SortedDictionary<NodeId, ImmutableArray<Message>.Builder> _requests = [];
    private readonly SortedSet<Key> _keys = [];
    private long _bytes;
    private bool _isDue;

    /// <summary>Returns the messages in a batch, or any other message alone.</summary>
    public static ImmutableArray<Message> PartsOf(Message message) => message switch
    {
        VoteRequests batch => batch.Requests,
        VoteReplies batch => ImmutableArray<Message>.CastUp(batch.Replies),
        _ => [message],
    };

    /// <summary>Returns a message with the parts that a function keeps or replaces, or null if none is left.</summary>
    public static Message? WithParts(Message message, Func<Message, Message?> change)
    {
        ImmutableArray<Message> parts = [.. PartsOf(message).Select(change).OfType<Message>()];
        return parts.Length < 2 ? parts.FirstOrDefault()
            : message is VoteRequests ? new VoteRequests(parts)
            : new VoteReplies([.. parts.Cast<PaxosReply>()]);
    }

    /// <summary>Works like <see cref="ConsensusNode.Broadcast"/>, for a request with a record of some size.</summary>
    public VoteCount Broadcast(GroupConfiguration configuration, Key key, Message request, long bytes, bool mayWait)
    {
        // A voter stores a batch only at its end, so a second request for a key would not see the first one's vote.
        if (_keys.Contains(key) || _keys.Count == MaxRequests || _bytes + bytes > MaxBytes) OnTimer();
        if (_keys.Count == 0) WakeAfter(Node.Settings.ReplicaTimeout / 100);
        _keys.Add(key);
        if (!mayWait) TryHurry(key);
        _bytes += bytes;
        var votes = new VoteCount(configuration);
        for (var i = 0; i < configuration.Voters.Length; i++)
        {
            var voter = configuration.Voters[i].Node;
            if (!Node.IsReachable(voter)) continue;
            votes.Expect(i);
            if (!_requests.TryGetValue(voter, out var requests))
                _requests.Add(voter, requests = ImmutableArray.CreateBuilder<Message>());
            requests.Add(request);
        }

        return votes;
    }

    /// <summary>Ends the wait of a key's request. Returns false if none has yet to be sent.</summary>
    public bool TryHurry(Key key)
    {
        if (!_keys.Contains(key)) return false;
        if (!_isDue) Node.Send(Node.Self, new VoteBatchDue());
        return _isDue = true;
    }

    /// <summary>Handles a <see cref="VoteBatchDue"/>, whose batch may have been sent already.</summary>
    public void OnDue()
    {
        if (_isDue) OnTimer();
    }

    public override void OnTimer()
    {
        Stop();
        _isDue = false;
        foreach (var (voter, requests) in _requests)
            Node.Send(voter, requests is [var only] ? only : new VoteRequests(requests.DrainToImmutable()));
        _requests.Clear();
        _keys.Clear();
        _bytes = 0;
    }
}

/// <summary>A node-local notice that the inputs which preceded a <see cref="VoteBatcher"/>'s batch are done.</summary>
internal sealed record VoteBatchDue : Message;

/// <summary>Prepares and accepts for distinct keys of any groups, whose votes a voter stores in one write.</summary>
internal sealed record VoteRequests(ImmutableArray<Message> Requests) : Message
{
    internal static VoteRequests Read(ref WireReader from) => new(from.List(
        VoteBatcher.MaxRequests, 1,
        static Message (ref from) => from.Bool() ? PaxosAccept.Read(ref from) : PaxosPrepare.Read(ref from)));

    internal override void Write(WireWriter to) => to.List(Requests, static (to, request) =>
    {
        to.Bool(request is PaxosAccept);
        request.Write(to);
    });
}

/// <summary>The votes that one write has stored for <see cref="VoteRequests"/>. Rejections are sent singly.</summary>
internal sealed record VoteReplies(ImmutableArray<PaxosReply> Replies) : Message
{
    internal static VoteReplies Read(ref WireReader from) =>
        new(from.List(VoteBatcher.MaxRequests, 1, PaxosReply.Read));

    internal override void Write(WireWriter to) => to.List(Replies, static (to, reply) => reply.Write(to));
}
