using System.Collections.Immutable;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Coordination;

/// <summary>The owners to query per partition, so that a listing has every key that a get would find.</summary>
/// <remarks>
/// R owners are queried and their keys merged, because an acknowledged write may still be in flight to some owner. At
/// least one of them must be complete: no node holds hints for it, and it is not refilling an empty store. If any node
/// misses the hint survey, its hints are unknown, and fewer than R owners are not enough. If all owners started empty,
/// as in a new cluster, they are complete together and are all queried. The keys of a consistent type are on
/// its voters, which do not follow the ring in step, so <see cref="ListVoters"/> chooses among those instead.
/// </remarks>
internal sealed class ListPlan
{
    private readonly ClusterView _view;
    private readonly ImmutableArray<(int N, int R)> _quorums;
    private readonly string? _bucket;
    private readonly ConsistentType? _consistentType;
    private ListVoters? _voters;
    private Func<NodeId, bool>? _isComplete;

    /// <summary>Creates a plan for a bucket's keys, or for the buckets of a type (null for the default type).</summary>
    public ListPlan(ClusterView view, string? bucket)
    {
        _view = view;
        _bucket = bucket;
        _consistentType = bucket is null ? null : view.ConsistentTypeOf(bucket);
        var listed = bucket is not null && !TypedBucket.IsType(bucket)
            ? [view.PropertiesOf(bucket)]
            : view.Properties.Keys.Where(name => TypedBucket.IsOf(name, bucket)).Select(view.PropertiesOf)
                .Append(view.PropertiesOf(bucket ?? TypedBucket.OfType(TypedBucket.Default)));
        _quorums = [.. listed.Select(QuorumOf).Distinct().Order()];
    }

    /// <summary>The owners for which some node holds undelivered hints.</summary>
    public SortedSet<NodeId> WithPendingHints { get; } = [];

    /// <summary>The owners that are refilling an empty store; see <see cref="RingState.IsUnfilled"/>.</summary>
    public SortedSet<NodeId> Refilling { get; } = [];

    /// <summary>The nodes that have timed out or failed during this listing.</summary>
    public SortedSet<NodeId> Unresponsive { get; } = [];

    /// <summary>Whether every node has responded to the <see cref="HintSurvey"/>.</summary>
    public bool IsSurveyed { get; set; }

    public bool IsAvailable(NodeId node) => _view.IsReachable(node) && !Unresponsive.Contains(node);

    /// <summary>Forgets the results of the previous survey.</summary>
    public void BeginSurvey()
    {
        WithPendingHints.Clear();
        Refilling.Clear();
        IsSurveyed = true;
        if (_consistentType is null) return;

        // A node that had given up a group's rows may be needed for other groups.
        Unresponsive.Clear();
        _voters = new ListVoters();
    }

    public ListPage CreateSurvey(RequestId id) => HintSurvey.CreateRequest(id) with { Bucket = _bucket };

    public void OnSurveyReply(NodeId from, ListPageReply reply)
    {
        IsSurveyed &= HintSurvey.TryRead(reply, WithPendingHints);
        _voters?.Add(from, reply);
    }

    /// <summary>Returns the owners to query, indexed by partition, or null if the result would be incomplete.</summary>
    /// <param name="only">The only partition that needs owners, or null for all.</param>
    /// <param name="rejection">The error if the result would be incomplete, otherwise null.</param>
    public ImmutableArray<ImmutableArray<NodeId>>? OwnersOfAll(PartitionId? only, out Outcome? rejection)
    {
        rejection = null;
        var all = ImmutableArray.CreateBuilder<ImmutableArray<NodeId>>(_view.Ring.PartitionCount);
        for (var i = 0; i < _view.Ring.PartitionCount; i++)
        {
            if (only is { } partition && partition.Index != i) all.Add([]);
            else if (OwnersOf(new PartitionId(i), out rejection) is { } owners) all.Add(owners);
            else return null;
        }

        return all.MoveToImmutable();
    }

    /// <summary>Groups partitions by the set of owners to query for them.</summary>
    /// <param name="partitions">The partitions still to list, in order.</param>
    /// <param name="after">The key after which the first partition resumes, or null to start at its beginning.</param>
    /// <param name="rejection">The error if the listing would be incomplete, otherwise null.</param>
    public IReadOnlyList<ListPartitionGroup> GroupByOwners(IEnumerable<PartitionId> partitions, Key? after, out Outcome? rejection)
    {
        rejection = null;
        var groups = new List<(ImmutableArray<NodeId> Owners, ImmutableArray<PartitionId>.Builder Partitions, Key? After)>();
        var known = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var partition in partitions)
        {
            if (OwnersOf(partition, out rejection) is not { } owners) return [];
            var name = string.Join('\n', owners);
            if (!known.TryGetValue(name, out var i))
            {
                known.Add(name, i = groups.Count);
                groups.Add((owners, ImmutableArray.CreateBuilder<PartitionId>(), after));
            }

            after = null;
            groups[i].Partitions.Add(partition);
        }

        return [.. groups.Select(s => new ListPartitionGroup(s.Owners, s.Partitions.ToImmutable(), s.After)
        {
            ConfirmsKeys = _consistentType is not null,
        })];
    }

    private ImmutableArray<NodeId>? OwnersOf(PartitionId partition, out Outcome? rejection)
    {
        if (_voters is not null) return VotersOf(partition, _voters, out rejection);

        rejection = null;
        var list = _view.Ring.PreferenceList(partition, _quorums[^1].N);

        // Every page of an index query plans all partitions, and few of them have a problem.
        if (_quorums is [(_, > 0 and var needed)] && needed <= list.Length && list[..needed] is var first
            && first.All(_isComplete ??= owner => IsAvailable(owner) && !MayBeIncomplete(owner))) return first.Sort();

        var chosen = new List<NodeId>();
        // Lowest N first: its owners are a prefix of the owners for every higher N.
        foreach (var (n, r) in _quorums)
        {
            var owners = list.Take(n).Where(IsAvailable).OrderBy(MayBeIncomplete).ToList();
            if (owners.Count == 0 || (!IsSurveyed && owners.Count < r))
            {
                rejection = new Unavailable(QuorumKind.R, IsSurveyed ? 1 : r, owners.Count);
                return null;
            }

            if (owners.Count == n && owners.TrueForAll(owner => Refilling.Contains(owner) && !WithPendingHints.Contains(owner)))
            {
                chosen.AddRange(owners.Except(chosen).ToList());
                continue;
            }

            if (MayBeIncomplete(owners[0]))
            {
                rejection = new NotReady(owners.Find(WithPendingHints.Contains) is { IsNone: false } lacking
                    ? $"{lacking} is still receiving writes that it missed, so the listing would be incomplete."
                    : $"{owners[0]} started with an empty store and no owner that could refill it is reachable, "
                        + "so the listing would be incomplete.");
                return null;
            }

            if (!chosen.Exists(node => owners.Contains(node) && !MayBeIncomplete(node))) chosen.Add(owners[0]);
            var more = r - chosen.Count(owners.Contains);
            chosen.AddRange(owners.Except(chosen).Take(more).ToList());
        }

        return [.. chosen.Order()];
    }

    private ImmutableArray<NodeId>? VotersOf(PartitionId partition, ListVoters voters, out Outcome? rejection)
    {
        rejection = null;
        var owners = GroupOwners.Of(_view, _consistentType!.Name, _consistentType.NVal, partition);
        if (voters.Choose(partition, owners, IsAvailable) is { } chosen) return chosen;

        var (majority, reachable) = ((owners.Length / 2) + 1, owners.Count(_view.IsReachable));
        rejection = reachable < majority
            ? new Unavailable(QuorumKind.R, majority, reachable)
            : new NotReady($"Too few voters have all the keys of {partition}, so the "
                + "listing would be incomplete. Retry once they have copied them; "
                + "`dynamo status` shows whether they can.");
        return null;
    }

    private bool MayBeIncomplete(NodeId owner) => WithPendingHints.Contains(owner) || Refilling.Contains(owner);

    private (int N, int R) QuorumOf(BucketProperties properties)
    {
        var quorum = ReadQuorum.Resolve(properties, GetOptions.None, _view.Ring.Nodes.Length);
        return (quorum.N, quorum.R);
    }
}
