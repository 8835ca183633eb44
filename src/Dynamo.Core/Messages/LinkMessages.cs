using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Asks a node of a linked cluster how that stands.</summary>
/// <param name="Id">Number of the question.</param>
/// <param name="RingDigest">The ring there that is known already; 0 for none.</param>
/// <param name="Agreement">The digest of what must agree (<see cref="Core.Agreement"/>).</param>
/// <param name="Shown">What the asking node's clock shows.</param>
internal sealed record AbroadAsk(RequestId Id, ulong RingDigest, ulong Agreement, Instant Shown) : Message;

/// <summary>How a node sees its cluster, told to one of a linked cluster.</summary>
/// <param name="Id">The number asked with.</param>
/// <param name="RingDigest">The digest of the ring that it works by.</param>
/// <param name="Members">The members, in order.</param>
/// <param name="Owners">The owner of each partition, by its place among them; empty when the ring is known.</param>
/// <param name="Away">Members that do not answer it.</param>
internal sealed record AbroadIs(
    RequestId Id, ulong RingDigest, ImmutableArray<NodeId> Members, ImmutableArray<ushort> Owners, ImmutableArray<NodeId> Away) : Message
{
    /// <summary>Whether no other ring is coming and nobody leaves.</summary>
    public bool IsSettled { get; init; }

    /// <summary>How many partitions there are.</summary>
    public int Partitions { get; init; }

    /// <summary>The properties of its buckets, where they do not agree with those asked with; else null.</summary>
    public ImmutableSortedDictionary<string, PropertyEntry>? Properties { get; init; }

    /// <summary>What its cluster's contexts are checked with (<see cref="ContextCodec.Keys"/>).</summary>
    public ReadOnlyMemory<byte> ContextKeys { get; init; }

    /// <summary>What the asking node's clock showed.</summary>
    public Instant Asked { get; init; }

    /// <summary>What its clock showed then.</summary>
    public Instant Shown { get; init; }
}

/// <summary>Tells a node's link worker that these keys may differ from what the linked cluster has.</summary>
/// <param name="Keys">The keys.</param>
internal sealed record LinkKeys(ImmutableArray<KeyIn> Keys) : Message;

/// <summary>Hands versions to a node of a linked cluster, which has its owners merge them; answered with <see cref="ForwardReply"/>.</summary>
/// <param name="Id">Number of the question.</param>
/// <param name="Key">The key; of a data type without a path.</param>
/// <param name="Record">The versions; of a data type, its rows.</param>
/// <param name="Fence">The receiver's mark.</param>
internal sealed record ForwardMerge(RequestId Id, Key Key, Record Record, Fence Fence = default) : Message;

/// <summary>What this node's link worker has learnt of the linked cluster; null when it hears nothing. It never leaves its node.</summary>
internal sealed record AbroadSeen(Abroad? Abroad) : Message;
