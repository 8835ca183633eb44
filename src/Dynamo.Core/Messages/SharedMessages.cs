using System.Collections.Immutable;
using Dynamo.Core.Linking;

namespace Dynamo.Core.Contracts;

/// <summary>The outcome of a forwarded put.</summary>
internal sealed record ForwardReply(RequestId Id, Outcome Outcome) : Message
{
    internal static ForwardReply Read(ref WireReader from) => new(from.Id(), RequestCodec.ReadOutcome(ref from)!);

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        RequestCodec.WriteOutcome(to, Outcome);
    }
}

/// <summary>A key and its partition.</summary>
internal readonly record struct PartitionedKey(PartitionId Partition, Key Key);

/// <summary>A notification to a <see cref="LinkWorker"/> that these keys may differ in the remote cluster.</summary>
internal sealed record LinkKeys(ImmutableArray<PartitionedKey> Keys) : Message
{
    internal static LinkKeys Read(ref WireReader from) => new(from.PartitionedKeys());

    internal override void Write(WireWriter to) => to.PartitionedKeys(Keys);
}

/// <summary>A digest of the sender's membership state [section 4.8.1]. If it matches, no state is sent.</summary>
/// <param name="ClusterId">The sender's cluster id. Messages from other clusters are rejected.</param>
/// <param name="Digest">A hash of the membership history and of every member's status.</param>
internal sealed record MembershipDigest(string ClusterId, ulong Digest) : Message
{
    internal static MembershipDigest Read(ref WireReader from) =>
        new(from.Text(WireFields.MaxClusterIdBytes), from.Fixed64());

    internal override void Write(WireWriter to)
    {
        to.Text(ClusterId);
        to.Fixed64(Digest);
    }
}

/// <summary>A node-local report of a corrupt row. The key is null if the row was discarded.</summary>
internal sealed record RowDamaged(PartitionId Partition, Key? Key) : Message
{
    /// <summary>Whether the row is in an ordinary bucket, so that the report goes to its replica.</summary>
    public bool IsOrdinary { get; init; }
}

/// <summary>A node-local notice to the coordinator that the connection to a peer has closed.</summary>
internal sealed record PeerDisconnected(NodeId Node) : Message;

/// <summary>A replica's report to its own node that writes to keys in watched buckets have completed.</summary>
internal sealed record RowsChanged(ImmutableArray<Key> Keys) : Message
{
    /// <summary>The report that the store has lost rows which it does not name, so every watch must reset.</summary>
    public static RowsChanged Unknown { get; } = new([]) { HasUnknownKeys = true };

    public bool HasUnknownKeys { get; private init; }
}
