using System.Numerics;

namespace Dynamo.Core;

/// <summary>The responses of a group's voters to one request. Only a voter's first response counts.</summary>
internal struct VoteCount(GroupConfiguration configuration)
{
    // One bit per voter index.
    private uint _awaited, _granted;
    private int _passed;

    public readonly bool HasMajority => BitOperations.PopCount(_granted) >= configuration.Majority;

    /// <summary>Whether there is a majority if every awaited voter grants the request.</summary>
    public readonly bool MayReachMajority => BitOperations.PopCount(_granted | _awaited) >= configuration.Majority;

    public readonly bool IsWaiting => _awaited != 0;

    public readonly bool IsUnanimous => BitOperations.PopCount(_granted) == configuration.Voters.Length;

    /// <summary>Notes that the request was sent to the voter with this index.</summary>
    public void Expect(int voter) => _awaited |= 1u << voter;

    /// <summary>Whether <see cref="ExpectNext"/> has passed all other voters.</summary>
    public readonly bool IsExhausted => _passed == configuration.Voters.Length - 1;

    /// <summary>Returns the next reachable voter after a node's own index, whose response is then awaited.</summary>
    public NodeId? ExpectNext(ConsensusNode node, int ownIndex)
    {
        while (!IsExhausted)
        {
            var index = (ownIndex + ++_passed) % configuration.Voters.Length;
            if (!node.IsReachable(configuration.Voters[index].Node)) continue;
            Expect(index);
            return configuration.Voters[index].Node;
        }

        return null;
    }

    /// <summary>Counts a response. Returns false if none was awaited from the node.</summary>
    public bool Add(NodeId from, bool isGranted)
    {
        var bit = configuration.IndexOf(from) is >= 0 and var index ? 1u << index : 0;
        if ((_awaited & bit) == 0) return false;
        _awaited &= ~bit;
        if (isGranted) _granted |= bit;
        return true;
    }
}
