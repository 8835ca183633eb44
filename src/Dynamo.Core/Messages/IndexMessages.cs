using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A request for a page of a node's secondary index.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partitions">The partitions whose keys to include, in order.</param>
/// <param name="Range">The range of terms and the cursor.</param>
/// <param name="Pattern">The regular expression that terms must match (<see cref="FindRequest.Pattern"/>).</param>
/// <param name="Limit">The maximum number of rows.</param>
internal sealed record IndexPage(RequestId Id, ImmutableArray<PartitionId> Partitions, IndexRange Range, string Pattern, int Limit) : Message;

/// <summary>A page of an index.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Rows">The rows, in order.</param>
/// <param name="After">
/// The cursor for the next page, which may be past the last row, or null at the end. If the page failed, this is the
/// row on which the regular expression timed out, or null if the store could not be read.
/// </param>
/// <param name="KeysLeft">The approximate number of keys not indexed yet. If above 0, no rows are returned.</param>
/// <param name="Failed">Whether the query failed.</param>
internal sealed record IndexPageReply(RequestId Id, ImmutableArray<IndexRow> Rows, IndexPlace? After, long KeysLeft, bool Failed) : Message
{
    /// <inheritdoc cref="ReplicaGetReply.IsUnfilled"/>
    public bool IsUnfilled { get; init; }
}

/// <summary>A key and its partition.</summary>
internal readonly record struct PartitionedKey(PartitionId Partition, Key Key);

/// <summary>A request for the version metadata of some keys: their records without the values.</summary>
internal sealed record OutlineGet(RequestId Id, ImmutableArray<PartitionedKey> Keys) : Message;

/// <summary>The response to <see cref="OutlineGet"/>, for as many leading keys as fit (at least one).</summary>
/// <param name="Id">The request id.</param>
/// <param name="Metadata">Each key's <see cref="RecordCodec.OutlineOf"/>, or an empty record if it is missing.</param>
/// <param name="Failed">Whether the store could not be read.</param>
internal sealed record OutlineGetReply(RequestId Id, ImmutableArray<Record> Metadata, bool Failed) : Message;

/// <summary>A request to check some keys' index entries against their records and repair any mismatch.</summary>
internal sealed record IndexDoubt(ImmutableArray<PartitionedKey> Keys) : Message;
