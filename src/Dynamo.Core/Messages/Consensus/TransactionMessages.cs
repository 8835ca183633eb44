using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node-local request that the coordinator finish a transaction whose row has not changed for a while.</summary>
/// <param name="Key">The locked key, or the key of a transaction record or of a leftover spill row.</param>
/// <param name="Intent">The header of the key's intent, or null for a transaction record.</param>
/// <param name="Version">The version of the transaction record.</param>
internal sealed record RecoverRow(Key Key, Intent? Intent, long Version) : Message;

/// <summary>A notice that a slow transaction's coordinator is alive, which postpones recovery.</summary>
/// <param name="RecordKey">The key of the transaction record.</param>
/// <param name="Attempt">The current attempt, or 0 before the first.</param>
internal sealed record TransactionHeartbeat(Key RecordKey, ulong Attempt) : Message
{
    public const int Level = 9;
}

/// <summary>A request that a voter compare its keys and accepted ballots in a range with the sender's.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">A key with the partition key, or the result of <see cref="Key.ScopeOf"/>.</param>
/// <param name="Epoch">The sender's epoch.</param>
/// <param name="Range">The range.</param>
/// <param name="Count">The number of rows that the sender has in the range.</param>
/// <param name="Digest">The digest of those rows.</param>
internal sealed record RangeCheck(RequestId Id, Key Partition, int Epoch, SortRange Range, int Count, UInt128 Digest)
    : Message;

/// <summary>The response to <see cref="RangeCheck"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Result">The result.</param>
/// <param name="Rows">The voter's keys and ballots, in the range's direction, if they differ.</param>
internal sealed record RangeCheckReply(RequestId Id, RangeCheckResult Result, ImmutableArray<RowEntry> Rows)
    : Message, IConsensusResponse
{
    public RowCoverage Coverage { get; init; }
}

/// <summary>The extent to which a node has the keys of earlier epochs.</summary>
internal enum RowCoverage
{
    /// <summary>Enough such nodes have them together. Below protocol level 9, active voters report this too.</summary>
    Source,

    /// <summary>The node is an active voter, and has them all.</summary>
    Complete,

    /// <summary>The node is a new voter, and is certain to have only what it has accepted in this epoch.</summary>
    Partial,
}

/// <summary>The results of a <see cref="RangeCheck"/>.</summary>
internal enum RangeCheckResult
{
    Same,

    /// <summary>The rows differ, and all are listed.</summary>
    Different,

    /// <summary>The rows differ, and only the first ones are listed.</summary>
    Truncated,

    /// <summary>The node is neither a voter nor a source of the epoch, or its store is failing.</summary>
    Abstained,
}

/// <summary>A voter's result for <see cref="OperationKind.Range"/>: every key that may have a value.</summary>
/// <param name="Rows">The rows, in the range's direction.</param>
/// <param name="ContinueAfter">The last sort key or name that the rows cover, or null if they cover the whole range.</param>
internal sealed record RangeRows(ImmutableArray<RangeRow> Rows, ReadOnlyMemory<byte>? ContinueAfter);

/// <summary>A key and its chosen record. The record is empty if the coordinator must read the key.</summary>
internal readonly record struct RangeRow(Key Key, Record Record);
