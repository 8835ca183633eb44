using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using static Dynamo.Core.SafetyProblemKind;

namespace Dynamo.Core;

/// <summary>A request to survey the members, whose outcome is a <see cref="SafetyReport"/>.</summary>
/// <remarks>It is never serialized.</remarks>
internal sealed record SafetyRequest : ClientRequest
{
    /// <summary>Members to treat as permanently lost, to preview their removal.</summary>
    public ImmutableArray<NodeId> AssumedDead { get; init; } = [];

    /// <summary>Whether to compare the replicas of ordinary buckets, which a decision to stop a node needs.</summary>
    public bool ComparesBuckets { get; init; } = true;
}

/// <summary>The definition of "this node has its data" and "it is safe to stop a node", for one survey.</summary>
/// <remarks>
/// A condition holds only if the members have just confirmed it, so a missing response is an obstacle too.
/// docs/operations/running.md describes both conditions for operators.
/// </remarks>
/// <param name="Nodes">The surveyed members, including joining and leaving ones.</param>
/// <param name="Problems">The obstacles, most severe first.</param>
/// <param name="Unconfirmed">The members about which too few others have responded.</param>
internal sealed record SafetyReport(
    ImmutableArray<NodeId> Nodes, ImmutableArray<SafetyProblem> Problems, ImmutableArray<NodeId> Unconfirmed) : Outcome
{
    /// <summary>The surveying node if it has left the cluster or not joined it yet, otherwise none.</summary>
    public NodeId Outsider { get; init; }

    /// <summary>The only initial member if it could not report whether it has contacts, otherwise none.</summary>
    public NodeId UncheckedFounder { get; init; }

    /// <summary>The outage of the tables, or null.</summary>
    public TableOutage? TableOutage { get; init; }

    /// <summary>The impact on each kind of data; empty if the surveying node cannot judge it.</summary>
    public IReadOnlyList<Impact> Impact { get; init; } = [];

    /// <summary>The members whose writes to ordinary buckets are not all known to be on another member.</summary>
    public ImmutableArray<NodeId> SoleHolders { get; init; } = [];

    /// <summary>The advice after a comparison that was <see cref="TreeComparison.IsPartial"/>, or null.</summary>
    public string? Caution { get; init; }

    public override bool IsSuccess => true;

    public override string Sentence =>
        Problems.IsEmpty ? "Every node has its data." : string.Join(" ", Problems.Select(static p => p.Message));

    /// <summary>Returns the reasons why a member may lack data; none if it has its data.</summary>
    /// <remarks>A startup probe must not wait for Merkle trees, which do not show who is behind either.</remarks>
    public IEnumerable<SafetyProblem> ObstaclesToData(NodeId node) => Problems.Where(problem =>
        (problem.Node == node && problem.Kind is not (NoContacts or ReplicasDiffer or NotCompared))
        || problem.Kind == Unverified
        || (problem.Kind == Unresponsive && Unconfirmed.Contains(node)));

    /// <summary>Returns the reasons not to stop a node or replace its disk; none if that is safe.</summary>
    /// <param name="node">
    /// The node, or none for any one node. What it lacks is irrelevant, because the others must manage without it.
    /// </param>
    /// <param name="allowDowntime">
    /// Whether the node keeps its disk, and data that has too few replicas to ever spare a node may be unavailable.
    /// </param>
    public IEnumerable<SafetyProblem> ObstaclesToStop(NodeId node = default, bool allowDowntime = false)
    {
        if (!node.IsNone && node == Outsider) return [];
        var obstacles = Problems.Where(problem => problem.Kind switch
        {
            NoRedundancy => !allowDowntime,
            NoContacts => !allowDowntime && (node.IsNone || problem.Node == node),
            ReplicasDiffer or NotCompared when allowDowntime => false,
            _ => node.IsNone || (problem.Node != node && problem.Blocks?.Contains(node) != false),
        });
        return allowDowntime || !SoleHolders.Contains(node) ? obstacles : obstacles.DefaultIfEmpty(new(
            NoRedundancy,
            $"{node} may have the only copy of some writes to buckets, such as those with w=1.",
            "Wait, and start any node that is down. Use --allow-downtime if it keeps its disk, or has lost it."));
    }
}

/// <summary>An obstacle that a safety survey has found.</summary>
/// <param name="Kind">The kind of obstacle.</param>
/// <param name="Message">A description for an operator.</param>
/// <param name="Remedy">The action to take.</param>
internal sealed record SafetyProblem(SafetyProblemKind Kind, string Message, string Remedy)
{
    /// <summary>The node that lacks data or does not respond, or none if the problem is not that of one node.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public NodeId Node { get; init; }

    /// <summary>The consistent bucket type concerned, or null.</summary>
    public string? Type { get; init; }

    /// <summary>The number of the type's partitions that are concerned.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Partitions { get; init; }

    /// <summary>The nodes that must not stop because of the problem, or null for all.</summary>
    internal ImmutableSortedSet<NodeId>? Blocks { get; init; }

    /// <summary>Whether the problem may last until an operator intervenes.</summary>
    internal bool NeedsOperator =>
        Kind is MajorityLost or Damaged or UnmergedRows or Unresponsive or Unverified or MoveStalled;

    /// <summary>Whether no majority is known to have all the keys.</summary>
    internal bool EndangersKeys => Kind is MajorityLost or NoMajority or GroupsSyncing or Unverified;

    public HealthSeverity Severity => Kind switch
    {
        MajorityLost or NoMajority or Damaged or NotServing or NoContacts or UnmergedRows => HealthSeverity.Error,
        Unverified or Unresponsive or NotCompared or Other => HealthSeverity.Unknown,
        RingChanging or NoRedundancy => HealthSeverity.Note,
        _ => HealthSeverity.Warning,
    };

    /// <summary>Returns the problem as a finding, whose check has the name of the kind in the HTTP API.</summary>
    public HealthFinding ToFinding() => new(
        Severity, JsonNamingPolicy.SnakeCaseLower.ConvertName($"{Kind}"), Node.IsNone ? Type ?? "" : Node.Name,
        Message, Remedy);

    public override string ToString() => $"{Message} {Remedy}";
}

/// <summary>The kinds of <see cref="SafetyProblem"/>, most severe first. The HTTP API exposes their names.</summary>
internal enum SafetyProblemKind
{
    /// <summary>Groups stay unavailable until an administrator accepts the loss.</summary>
    MajorityLost,

    /// <summary>Groups have too few voters to serve requests at present.</summary>
    NoMajority,

    /// <summary>A member has the only copy of rows that an accepted loss did not merge.</summary>
    UnmergedRows,

    /// <summary>The surveying node does not know the cluster well enough to judge it.</summary>
    Unverified,

    /// <summary>A member is unreachable or has not reported its state.</summary>
    Unresponsive,

    /// <summary>A member's store has met damage, or its writes fail.</summary>
    Damaged,

    /// <summary>A member is running, but rejects requests.</summary>
    NotServing,

    /// <summary>A member responds, but some other members take it for unreachable.</summary>
    Disconnected,

    /// <summary>A member has not compared its store since it started empty, or since an n_val was raised.</summary>
    Refilling,

    /// <summary>A member's copies of groups are making no progress.</summary>
    MoveStalled,

    /// <summary>Groups serve requests, but most of their voters are still copying.</summary>
    GroupsSyncing,

    /// <summary>A member is not an active voter in groups that it owns.</summary>
    GroupsMissing,

    /// <summary>An active voter has yet to read a journal or to finish a comparison.</summary>
    CatchingUp,

    /// <summary>Groups still have voters that are no longer their owners.</summary>
    GroupsMoving,

    /// <summary>Other members hold hints for a member.</summary>
    HintsPending,

    /// <summary>A member's replicas of ordinary buckets differ from others by more than writes in flight.</summary>
    ReplicasDiffer,

    /// <summary>A member's Merkle trees are not available.</summary>
    NotCompared,

    /// <summary>A membership change is in progress.</summary>
    RingChanging,

    /// <summary>The only initial member would start a new cluster if it lost its disk.</summary>
    NoContacts,

    /// <summary>Some data has too few replicas to spare one, however long the operator waits.</summary>
    NoRedundancy,

    /// <summary>A kind from a later release.</summary>
    Other,
}

/// <summary>A group without an active majority.</summary>
/// <param name="Type">The consistent bucket type.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Down">The voters that have not responded.</param>
/// <param name="Missing">The number of further active voters that a majority needs.</param>
internal sealed record GroupOutage(string Type, PartitionId Partition, ImmutableArray<NodeId> Down, int Missing);
