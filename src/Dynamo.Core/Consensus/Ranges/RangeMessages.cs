using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>A request that a voter compare its keys and accepted ballots in a range with the sender's.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">A key with the partition key, or the result of <see cref="Key.ScopeOf"/>.</param>
/// <param name="Epoch">The sender's epoch.</param>
/// <param name="Range">The range.</param>
/// <param name="Count">The number of rows that the sender has in the range.</param>
/// <param name="Digest">The digest of those rows.</param>
internal sealed record RangeCheck(RequestId Id, Key Partition, int Epoch, SortRange Range, int Count, UInt128 Digest)
    : Message
{
    internal static RangeCheck Read(ref WireReader from) => new(
        from.Id(), from.KeyWithPosition(), from.Count(Ballot.MaxEpoch), from.SortRange(),
        from.Count(RangeReadRequest.MaxLimit), from.Fixed128());

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.KeyWithPosition(Partition);
        to.Count(Epoch);
        to.SortRange(Range);
        to.Count(Count);
        to.Fixed128(Digest);
    }
}

/// <summary>The response to <see cref="RangeCheck"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Result">The result.</param>
/// <param name="Rows">The voter's keys and ballots, in the range's direction, if they differ.</param>
internal sealed record RangeCheckReply(RequestId Id, RangeCheckResult Result, ImmutableArray<RowEntry> Rows)
    : Message, IConsensusResponse
{
    // The result is in the low bits of a byte, and the coverage in the high ones.
    private const int CoverageShift = 4;

    public RowCoverage Coverage { get; init; }

    internal static RangeCheckReply Read(ref WireReader from)
    {
        var (id, code) = (from.Id(), from.Byte());
        var result = (RangeCheckResult)(code & ((1 << CoverageShift) - 1));
        var coverage = (RowCoverage)(code >> CoverageShift);
        if (result > RangeCheckResult.Abstained || coverage > RowCoverage.Partial)
            from.Fail($"A range check has the unknown result {code}.");
        return new(id, result, from.Page(RowEntry.Read)) { Coverage = coverage };
    }

    internal override void Write(WireWriter to)
    {
        to.Id(Id);
        to.Byte((byte)((int)Result | ((int)Coverage << CoverageShift)));
        to.List(Rows, RowEntry.Write);
    }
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
/// <param name="Scope">A key of the rows' bucket, or null if there are no rows.</param>
/// <param name="Rows">The rows, in the range's direction. The coordinator must read those with an empty record.</param>
/// <param name="ContinueAfter">The last sort key or name that the rows cover, or null for the whole range.</param>
internal sealed record RangeRows(Key? Scope, ImmutableArray<RangeRow> Rows, ReadOnlyMemory<byte>? ContinueAfter)
{
    public static RangeRows Of(KeyedRecords page) => new(
        page.Rows.FirstOrDefault().Key,
        ImmutableArray.CreateRange(page.Rows, static row => RangeRow.Of(row.Key, row.Record)), page.ContinueAfter);

    public static RangeRows Read(ref WireReader from)
    {
        var page = KeyedRecords.Read(ref from);
        if (!from.Failed && page.Rows.Any(row => row.Key.Bucket != page.Rows[0].Key.Bucket))
            from.Fail("The items of a range are in several buckets.");
        return Of(from.Failed ? new KeyedRecords([]) : page);
    }

    public void Write(WireWriter to)
    {
        to.Count(Rows.Length);
        Key? previous = null;
        foreach (var row in Rows)
        {
            var key = Scope!.WithName(row.Name);
            to.NextItemKey(key, previous);
            row.Record.Write(to);
            previous = key;
        }

        to.OptionalBound(ContinueAfter);
    }
}
