using System.Numerics;

namespace Dynamo.Core.Consensus;

/// <summary>The responses of a group's voters to one request. Only a voter's first response counts.</summary>
internal struct VoteCount(GroupConfiguration configuration)
{
    // One bit per voter index.
    private uint _awaited, _granted, _passed;

    public readonly bool HasMajority => BitOperations.PopCount(_granted) >= configuration.Majority;

    /// <summary>Whether there is a majority if every awaited voter grants the request.</summary>
    public readonly bool MayReachMajority => BitOperations.PopCount(_granted | _awaited) >= configuration.Majority;

    public readonly bool IsWaiting => _awaited != 0;

    public readonly bool IsUnanimous => BitOperations.PopCount(_granted) == configuration.Voters.Length;

    /// <summary>Returns whether a node is a voter that has not granted the request.</summary>
    public readonly bool Lacks(NodeId voter) =>
        configuration.IndexOf(voter) is >= 0 and var index && (_granted & (1u << index)) == 0;

    /// <summary>Notes that the request was sent to the voter with this index.</summary>
    public void Expect(int voter) => _awaited |= 1u << voter;

    public bool HasRejection { readonly get; private set; }

    /// <summary>Whether <see cref="ExpectNext"/> has passed all other voters.</summary>
    public readonly bool IsExhausted => BitOperations.PopCount(_passed) == configuration.Voters.Length - 1;

    /// <summary>Returns the next reachable voter after a node's own index, whose response is then awaited.</summary>
    /// <remarks>Suspect voters come last.</remarks>
    public NodeId? ExpectNext(ConsensusNode node, int ownIndex)
    {
        var count = configuration.Voters.Length;
        for (var step = 1; step < 2 * count; step++)
        {
            var index = (ownIndex + step) % count;
            var voter = configuration.Voters[index].Node;
            if (index == ownIndex || (_passed & (1u << index)) != 0 || (step < count && node.IsSuspect(voter))) continue;
            _passed |= 1u << index;
            if (!node.IsReachable(voter)) continue;
            Expect(index);
            node.ExpectResponse(voter);
            return voter;
        }

        return null;
    }

    /// <summary>Returns whether a majority is out of reach without the response of a suspect voter.</summary>
    public readonly bool NeedsSuspect(ConsensusNode node)
    {
        var likely = _granted;
        for (var i = 0; i < configuration.Voters.Length; i++)
            if (!node.IsSuspect(configuration.Voters[i].Node)) likely |= _awaited & (1u << i);
        return BitOperations.PopCount(likely) < configuration.Majority;
    }

    /// <summary>Counts a response. Returns false if none was awaited from the node.</summary>
    public bool Add(NodeId from, bool isGranted)
    {
        var bit = configuration.IndexOf(from) is >= 0 and var index ? 1u << index : 0;
        if ((_awaited & bit) == 0) return false;
        _awaited &= ~bit;
        if (isGranted) _granted |= bit;
        else HasRejection = true;
        return true;
    }
}
