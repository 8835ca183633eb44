using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Which rings a node works by at one moment.</summary>
/// <remarks>
/// <code>
///                 reads by   writes by       until
///   settled       R0         R0              a commit makes R1
///   moving        R0         R0 and R1       every gainer holds all that it gains
///   switched      R1         R0 and R1       every node reads by R1
///   settled       R1         R1
/// </code>
/// No two nodes are ever further apart than one row. So a write by any of them is in the ring that any other reads by.
/// A node that has left hands over its rows and hints when all others have settled without it, and says so (<see cref="Standing.Departed"/>).
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.8.2 and 4.9.
/// </remarks>
/// <param name="Settled">The ring that is left behind only when all have switched.</param>
/// <param name="Next">The ring that is coming; null when none is.</param>
/// <param name="ReadsNext">Whether this node reads by the coming ring already.</param>
/// <param name="MayTransfer">Whether every participant writes under the coming ring, so that what is copied now stays complete.</param>
/// <param name="Gone">Nodes that the coming ring or one after it removes as dead: nothing is asked of them.</param>
/// <param name="Leaving">Nodes that have left the settled ring and still hold what they have not handed over.</param>
/// <param name="IsSealed">
/// Whether this node was a member and is none any more, and nobody works by a ring with it: it takes in nothing more.
/// </param>
/// <param name="Stamp">The stamp of this node's own standing that all this follows from.</param>
/// <param name="NVals">The n_vals whose replicas must have moved before the coming ring is read by.</param>
public sealed record RingState(
    RingVersion Settled, RingVersion? Next, bool ReadsNext, bool MayTransfer, ImmutableArray<NodeId> Gone,
    ImmutableArray<NodeId> Leaving, bool IsSealed, ulong Stamp, NValSet NVals)
{
    /// <summary>Why this node takes no requests, one sentence; empty when it takes them.</summary>
    public string Absence { get; init; } = "";

    /// <summary>The same, with a reason beside the membership why the node takes no requests; "" is none, and the membership's goes before.</summary>
    internal RingState OrAbsent(string absence) => absence.Length == 0 || Absence.Length > 0 ? this : this with { Absence = absence };

    /// <summary>Returns a state that holds requests while a refilling member lacks the bucket properties.</summary>
    /// <remarks>With the default n_val it would read from nodes that are not owners, and refill the wrong replicas.</remarks>
    internal RingState OrAwaitingProperties(bool hasProperties) =>
        hasProperties || !IsUnfilled || Absence.Length > 0 ? this : this with { IsAsking = true };

    /// <summary>Whether this node remembers nothing and has heard nobody yet: its ring may long be another one, so requests wait.</summary>
    public bool IsAsking { get; init; }

    /// <summary>What such a node says to whoever wants something of it.</summary>
    public static string AskingSentence(NodeId node) => $"{node} remembers nothing and has not heard yet how the membership stands.";

    /// <summary>
    /// Whether this node's store began empty, and has not been compared with the other owners since: where it has nothing, they may have
    /// something. So it is in a new cluster for a moment, and after the loss of a disk until the rows are back.
    /// </summary>
    public bool IsUnfilled { get; init; }

    /// <summary>
    /// Whether this node has a part in the present ring or in one that is coming, and so may keep what others send it. Who does not
    /// know of it yet would keep rows that belong to no stay in the cluster (<see cref="Membership"/>).
    /// </summary>
    public bool TakesPart { get; init; } = true;

    /// <summary>Whether this node was a member, or was to be one, and is none any more: others act on nothing that it says.</summary>
    public bool HasDeparted { get; init; }

    /// <summary>Whether this node is to be a member again and its store is of an earlier stay: it takes part when that is emptied.</summary>
    public bool IsOver { get; init; }

    /// <summary>
    /// Nodes that are to become members and have not said yet that they know it: if one of them was a member before, it may hold
    /// what has been reaped since, so no record is taken from it until it has.
    /// </summary>
    public ImmutableArray<NodeId> Newcomers { get; init; } = [];

    /// <summary>The level of formats that may be written and sent (<see cref="Core.FormatLevel"/>): every member knows it.</summary>
    public int FormatLevel { get; init; }

    /// <summary>
    /// The level of messages that may be sent: that of <see cref="FormatLevel"/>, or a higher one that the node has heard of and not
    /// written down yet.
    /// </summary>
    public int SpokenLevel { get; init; }

    /// <summary>Whether that is so: a node that remembers nothing speaks the oldest level until a member has told it the present one.</summary>
    public bool KnowsLevel { get; init; } = true;

    /// <summary>Who has said lately that it can name versions (<see cref="VersionAsk"/>), as long as that is not known of all.</summary>
    public ImmutableArray<NodeId> NamesVersions { get; init; } = [];

    /// <summary>
    /// Who has not said lately that it knows the next level, which waits for that. When none is to begin: who is to join and is not let
    /// in, since it has been silent about the present one for long.
    /// </summary>
    public ImmutableArray<NodeId> Unsaid { get; init; } = [];

    /// <summary>The end of a sentence about what waits for the next level: who has not said that it knows it.</summary>
    internal string UnsaidSuffix => Unsaid.IsEmpty ? "." : $"; not yet known to: {string.Join(", ", Unsaid)}.";

    /// <summary>The cluster that this one is linked with, once all members know it and as long as none has heard otherwise; else null.</summary>
    internal ClusterLink? Link => Settled.Link is { } link && (Next is null || link.Equals(Next.Link)) ? link : null;

    /// <summary>The link, also while it is being made, changed or ended; null when there is none.</summary>
    internal ClusterLink? AnyLink => Next?.Link ?? Settled.Link;

    /// <summary>The ring to read by.</summary>
    public Ring Ring => ReadsNext ? Next!.Ring : Settled.Ring;

    /// <summary>The other ring to write by as well; null when there is one only.</summary>
    public Ring? Other => Next is null ? null : ReadsNext ? Settled.Ring : Next.Ring;
}

/// <summary>What a change of the ring means for the replicas of one N: who gets and who loses which.</summary>
/// <remarks>
/// A partition's replicas lie on its preference list, so a node gains or loses some whose owner never changes. The
/// order within the list does not matter here. Ask one transition for each n_val in use.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.8.2 (adding/removing storage nodes) and 6.2.
/// </remarks>
public sealed class RingTransition
{
    private readonly SortedDictionary<NodeId, List<PartitionId>> _gains = [];
    private readonly SortedDictionary<NodeId, List<PartitionId>> _losses = [];

    /// <summary>The transition between two rings with the same number of partitions.</summary>
    /// <param name="from">The old ring.</param>
    /// <param name="to">The new ring.</param>
    /// <param name="nVal">N, 1 or more: how many nodes hold each partition where there are as many.</param>
    public RingTransition(Ring from, Ring to, int nVal)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(nVal);
        Invariant.Holds(from.PartitionCount == to.PartitionCount, "Q is fixed for good when a cluster is created.");
        (From, To, NVal) = (from, to, nVal);
        var changed = ImmutableArray.CreateBuilder<PartitionId>();
        for (var p = 0; p < from.PartitionCount; p++)
        {
            var partition = new PartitionId(p);
            ImmutableArray<NodeId> before = Before(partition), after = After(partition);
            if (before.AsSpan().SequenceEqual(after.AsSpan())) continue;
            var count = Note(partition, after, before, _gains) + Note(partition, before, after, _losses);
            if (count > 0) changed.Add(partition);
        }

        Changed = changed.ToImmutable();
    }

    /// <summary>The old ring.</summary>
    public Ring From { get; }

    /// <summary>The new ring.</summary>
    public Ring To { get; }

    /// <summary>N: how many nodes hold each partition where there are as many.</summary>
    public int NVal { get; }

    /// <summary>The partitions that another set of nodes holds under the new ring, in ring order.</summary>
    public ImmutableArray<PartitionId> Changed { get; }

    /// <summary>The first N nodes of a partition's preference list under the old ring.</summary>
    public ImmutableArray<NodeId> Before(PartitionId partition) => From.PreferenceList(partition, NVal);

    /// <summary>The first N nodes of a partition's preference list under the new ring.</summary>
    public ImmutableArray<NodeId> After(PartitionId partition) => To.PreferenceList(partition, NVal);

    /// <summary>The nodes that hold a partition under the new ring only, in the order of the new list.</summary>
    public ImmutableArray<NodeId> Gainers(PartitionId partition) => Except(After(partition), Before(partition));

    /// <summary>The nodes that hold a partition under the old ring only, in the order of the old list.</summary>
    public ImmutableArray<NodeId> Losers(PartitionId partition) => Except(Before(partition), After(partition));

    /// <summary>The partitions that a node holds under the new ring only, in ring order; none for a stranger.</summary>
    public IReadOnlyList<PartitionId> Gains(NodeId node) => _gains.TryGetValue(node, out var gains) ? gains : [];

    /// <summary>The partitions that a node holds under the old ring only, in ring order; none for a stranger.</summary>
    public IReadOnlyList<PartitionId> Losses(NodeId node) => _losses.TryGetValue(node, out var losses) ? losses : [];

    private static ImmutableArray<NodeId> Except(ImmutableArray<NodeId> nodes, ImmutableArray<NodeId> others) =>
        nodes.RemoveAll(node => others.Contains(node));

    private static int Note(
        PartitionId partition, ImmutableArray<NodeId> nodes, ImmutableArray<NodeId> others,
        SortedDictionary<NodeId, List<PartitionId>> into)
    {
        var count = 0;
        foreach (var node in nodes)
        {
            if (others.Contains(node)) continue;
            if (!into.TryGetValue(node, out var partitions)) into.Add(node, partitions = []);
            partitions.Add(partition);
            count++;
        }

        return count;
    }
}
