using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>How far a linked cluster is behind, as far as one node sees to it.</summary>
/// <param name="Name">What the other cluster is called.</param>
public sealed record LinkProgress(string Name)
{
    /// <summary>Why some keys or all do not go over the link, one sentence; "" when all do.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Keys that the other cluster may not know the latest of.</summary>
    public int Keys { get; init; }

    /// <summary>Partitions that are still to be compared with the other cluster's.</summary>
    public int Pairs { get; init; }

    /// <summary>Since when the first of those keys waits; <see cref="Instant.Never"/> when none does.</summary>
    public Instant Since { get; init; } = Instant.Never;

    /// <summary>For how long the other cluster has lacked something; zero when it lacks nothing.</summary>
    public TimeSpan BehindAt(Instant now) => Since == Instant.Never || now < Since ? TimeSpan.Zero : now - Since;
}

/// <summary>What a node tells whoever links its cluster, or wants to know how a link stands.</summary>
/// <param name="Addresses">Where nodes of a linked cluster reach this one's: what <see cref="ClusterLink.Address"/> has there.</param>
public sealed record LinkStanding(ImmutableArray<string> Addresses)
{
    /// <summary>How far the other cluster is behind, as far as this node sees to it; null without a link that all members know.</summary>
    public LinkProgress? Progress { get; init; }

    /// <summary>For how long the other cluster has lacked something that this node is to bring.</summary>
    public TimeSpan Behind { get; init; }

    /// <summary>What must be the same in both clusters, of active types and of buckets that are not as their type.</summary>
    public ImmutableSortedDictionary<string, string> Buckets { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The nodes of the remote cluster that it reports as unreachable, by their names there.</summary>
    public ImmutableArray<NodeId> RemoteUnreachable { get; init; } = [];

    /// <summary>That of a node.</summary>
    /// <param name="view">The cluster as it sees it.</param>
    /// <param name="addresses">Where its nodes are reached.</param>
    /// <param name="progress">How far it has come.</param>
    /// <param name="behind">For how long the other cluster has lacked something.</param>
    public static LinkStanding Of(ClusterView view, ImmutableArray<string> addresses, LinkProgress? progress, TimeSpan behind) =>
        new(addresses)
        {
            Progress = progress,
            Behind = behind,
            Buckets = Agreement.Of(view.Buckets),
            RemoteUnreachable = view.Abroad is { } remote ? [.. remote.Away.Select(Abroad.OwnNameOf)] : [],
        };
}
