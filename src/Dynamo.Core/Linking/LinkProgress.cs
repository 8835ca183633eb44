using System.Collections.Immutable;

namespace Dynamo.Core.Linking;

/// <summary>One node's share of the cross-cluster replication backlog.</summary>
/// <param name="Name">The local name of the remote cluster.</param>
internal sealed record LinkProgress(string Name)
{
    /// <summary>The reason why some or all keys are not being replicated, or "" if there is none.</summary>
    public string Problem { get; init; } = "";

    /// <summary>The key that <see cref="Problem"/> is about, or null.</summary>
    internal Key? FailedKey { get; init; }

    /// <summary>The problem for <c>dynamo link</c>. Logs and findings must not have the key.</summary>
    internal string ProblemWithKey =>
        FailedKey is null ? Problem : $"{Problem} The key is {TerminalText.Escape($"{FailedKey}")}.";

    /// <summary>The number of keys whose latest version the remote cluster may lack.</summary>
    public int Keys { get; init; }

    /// <summary>The number of partitions that remain to be compared with the remote cluster.</summary>
    public int Pairs { get; init; }

    /// <summary>The time at which the oldest of those keys was queued, or <see cref="Instant.Never"/>.</summary>
    public Instant Since { get; init; } = Instant.Never;

    /// <summary>Returns the replication lag, which is zero if no key is queued.</summary>
    public TimeSpan BehindAt(Instant now) => Since == Instant.Never || now < Since ? TimeSpan.Zero : now - Since;
}

/// <summary>A node's link status, which is used to create a link and to monitor it.</summary>
/// <param name="Addresses">This cluster's addresses, for the remote side's <see cref="ClusterLink.Address"/>.</param>
internal sealed record LinkStanding(ImmutableArray<string> Addresses)
{
    /// <summary>This node's backlog, or null unless there is a link that all members know of.</summary>
    public LinkProgress? Progress { get; init; }

    /// <summary>This node's replication lag.</summary>
    public TimeSpan Behind { get; init; }

    /// <summary>The properties that must match in both clusters, for active types and overriding buckets.</summary>
    public ImmutableSortedDictionary<string, string> Buckets { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The nodes of the remote cluster that it reports as unreachable, by their names there.</summary>
    public ImmutableArray<NodeId> RemoteUnreachable { get; init; } = [];

    /// <summary>Whether the node holds the link because all nodes have new addresses.</summary>
    public bool MayBeCopy { get; init; }

    /// <summary>Returns a node's link status.</summary>
    public static LinkStanding Of(ClusterView view, ImmutableArray<string> addresses, LinkProgress? progress, TimeSpan behind) =>
        new(addresses)
        {
            Progress = progress,
            Behind = behind,
            MayBeCopy = view.Rings?.LinkHold == LinkHold.NewAddresses,
            Buckets = LinkCompatibility.Of(view.Buckets),
            RemoteUnreachable = view.RemoteCluster is { } remote ? [.. remote.Unreachable.Select(RemoteCluster.UnqualifiedNameOf)] : [],
        };
}
