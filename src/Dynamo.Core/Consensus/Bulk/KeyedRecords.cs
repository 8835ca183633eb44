using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>The records of a bulk write or swap. <see cref="RangeRows"/> have the same encoding.</summary>
/// <param name="Rows">The rows, all of one sorted bucket.</param>
/// <param name="ContinueAfter">Null, except in the result of a range read.</param>
internal sealed record KeyedRecords(ImmutableArray<KeyedRecord> Rows, ReadOnlyMemory<byte>? ContinueAfter = null)
{
    public static KeyedRecords Read(ref WireReader from)
    {
        var rows = ImmutableArray.CreateBuilder<KeyedRecord>();
        for (var left = from.Count(WireFields.MaxListed); left > 0 && !from.Failed; left--)
            rows.Add(new(from.NextItemKey(rows.Count == 0 ? null : rows[^1].Key), RecordCodec.ReadRecord(ref from)));
        return new(rows.DrainToImmutable(), from.OptionalBound());
    }

    public void Write(WireWriter to)
    {
        to.Count(Rows.Length);
        for (var i = 0; i < Rows.Length; i++)
        {
            to.NextItemKey(Rows[i].Key, i == 0 ? null : Rows[i - 1].Key);
            RecordCodec.Write(to, Rows[i].Record);
        }

        to.OptionalBound(ContinueAfter);
    }
}

/// <summary>A key and its record.</summary>
internal readonly record struct KeyedRecord(Key Key, Record Record);
