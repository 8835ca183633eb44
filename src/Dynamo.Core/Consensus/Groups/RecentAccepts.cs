using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node's latest accepts, from which a returning voter learns the keys that it has missed.</summary>
/// <remarks>All accepts are kept, because a voter starts to miss them before its failure is detected.</remarks>
internal sealed class RecentAccepts(ConsensusNode node)
{
    private const int Capacity = 65_536, PageSize = 64, MaxScannedPerPage = 4096;

    // The allowance for failure detection, or for a restart that was too quick for it.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(15);

    // A ring buffer, in which an accept's place is its position modulo the capacity.
    private readonly List<(KeyBallot Accept, GroupConfiguration Configuration, Instant At)> _accepts = [];
    private readonly Dictionary<NodeId, Instant> _lostAt = [];
    private long _count;

    public void Add(Key key, Ballot ballot, GroupConfiguration configuration)
    {
        var entry = (new KeyBallot(key, ballot), configuration, node.Now);
        if (_count < Capacity) _accepts.Add(entry);
        else _accepts[(int)(_count % Capacity)] = entry;
        _count++;
    }

    /// <summary>Notes that a peer is missing accepts, unless it has yet to catch up on earlier ones.</summary>
    public void OnLost(NodeId peer) => _lostAt.TryAdd(peer, node.Now);

    public MissedKeysReply Respond(NodeId peer, MissedKeysGet get)
    {
        OnLost(peer);
        var page = ImmutableArray.CreateBuilder<KeyBallot>();
        var (position, lostAt) = (Math.Clamp(get.Before, 0, _count), _lostAt[peer]);
        for (var scanned = 0; position > _count - _accepts.Count; scanned++)
        {
            if (page.Count == PageSize || scanned == MaxScannedPerPage)
                return new MissedKeysReply(get.Id, position, page.DrainToImmutable());
            var (accept, configuration, at) = _accepts[(int)(--position % Capacity)];
            if (at + Margin < lostAt) break;
            if (configuration.IndexOf(peer) >= 0) page.Add(accept);
        }

        _lostAt.Remove(peer);
        return new MissedKeysReply(get.Id, Next: 0, page.DrainToImmutable());
    }
}
