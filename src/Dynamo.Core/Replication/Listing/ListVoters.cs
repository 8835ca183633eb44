using System.Collections.Immutable;

namespace Dynamo.Core.Replication;

/// <summary>The voters to query for a listing of a consistent type, from the states that the survey has reported.</summary>
/// <remarks>
/// A majority of the latest epoch's voters has every value that was chosen in that epoch. It also has those of earlier
/// epochs if one of them is active, or if enough of them are sources. A voter that is neither is never queried.
/// The states are encoded as extra keys in the response to the <see cref="HintSurvey"/>.
/// </remarks>
internal sealed class ListVoters
{
    private const string Bucket = "groups";

    // A state takes at most 11 bytes, so this many fit in the name of a key.
    private const int StatesPerKey = 256;

    private readonly SortedDictionary<NodeId, List<State>> _states = [];

    /// <summary>Encodes a node's reports for all partitions in order. Null stands for an unreadable one.</summary>
    public static IEnumerable<Key> Encode(IEnumerable<GroupReport?> reports) => reports.Chunk(StatesPerKey).Select(chunk =>
    {
        var to = new WireWriter();
        foreach (var report in chunk)
        {
            to.Count(report?.Configuration.Epoch ?? 0);
            to.Count((int)(report?.Role ?? GroupRole.None));
            to.Bool(report?.IsSource ?? false);
            to.Count(report?.Configuration.Majority ?? 0);
            to.Count(report?.Configuration.SourcesNeeded ?? 0);
        }

        Invariant.Holds(Key.TryIn(Bucket, to.Written, out var key), "The states fit in a key.");
        return key;
    });

    /// <summary>Adds the states in a node's response to the survey.</summary>
    public void Add(NodeId node, ListPageReply reply)
    {
        var states = new List<State>();
        foreach (var key in reply.Keys.Where(static key => key.Bucket == Bucket))
        {
            var from = new WireReader(key.Name);
            while (from.Remaining > 0 && !from.Failed)
            {
                states.Add(new State(
                    from.Count(Ballot.MaxEpoch), (GroupRole)from.Count((int)GroupRole.Resigned), from.Bool(),
                    from.Count(ConsistentType.MaxNVal), from.Count(int.MaxValue)));
            }

            if (from.Failed) return;
        }

        _states[node] = states;
    }

    /// <summary>Returns all usable voters, or null if their keys together would be incomplete.</summary>
    /// <remarks>
    /// In a mere majority, a version that is never chosen can hide the chosen one, or agree with a stale voter.
    /// </remarks>
    /// <param name="partition">The group's partition.</param>
    /// <param name="owners">The partition's owners.</param>
    /// <param name="isAvailable">The test whether a node can be queried.</param>
    public ImmutableArray<NodeId>? Choose(
        PartitionId partition, ImmutableArray<NodeId> owners, Func<NodeId, bool> isAvailable)
    {
        var reported = owners.Union(_states.Keys)
            .Where(node => _states.GetValueOrDefault(node)?.Count > partition.Index)
            .Select(node => (Node: node, State: _states[node][partition.Index])).ToList();
        var epoch = reported.Select(static voter => voter.State.Epoch).DefaultIfEmpty().Max();
        var voters = reported.Where(voter => voter.State.Epoch == epoch && voter.State.IsUsable && isAvailable(voter.Node))
            .OrderBy(static voter => voter.State.Role != GroupRole.Active).ToList();
        if (voters is not [var (_, first), ..]) return null;

        var needed = first.Role == GroupRole.Active ? first.Majority : Math.Max(first.Majority, first.SourcesNeeded);
        if (voters.Count < needed) return null;
        return [.. voters.Select(static voter => voter.Node).Order()];
    }

    private readonly record struct State(int Epoch, GroupRole Role, bool IsSource, int Majority, int SourcesNeeded)
    {
        public bool IsUsable => Role == GroupRole.Active || (Role == GroupRole.Syncing && IsSource);
    }
}
