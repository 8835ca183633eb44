using System.Collections.Immutable;
using System.Diagnostics;

namespace Dynamo.Core;

// Secondary index messages, and the fields that they share with client requests.
public static partial class WireCodec
{
    // A position is a length-prefixed term and key name. A row adds a partition, a versions hash and an expiry time.
    private const int MinPositionBytes = 2, MinRowBytes = MinPositionBytes + 1 + 8 + 1;

    private const ulong NeverExpires = 0;

    // The flags of a range. Below protocol level 6, the byte is a Boolean that can only be HasCursor.
    private const int HasCursor = 1, Descending = 2;

    private static void WriteIndex(WireWriter to, Message message)
    {
        switch (message)
        {
            case IndexPage m:
                Id(to, m.Id);
                Partitions(to, m.Partitions);
                Range(to, m.Range);
                to.Text(m.Pattern);
                to.Count(m.Limit);
                break;
            case IndexPageReply m:
                Id(to, m.Id, m.IsUnfilled);
                to.Count(m.Rows.Length);
                foreach (var row in m.Rows) Row(to, row);
                OptionalPosition(to, m.After);
                to.Number((ulong)m.KeysLeft);
                to.Bool(m.Failed);
                break;
            case OutlineGet m:
                Id(to, m.Id);
                KeysIn(to, m.Keys);
                break;
            case OutlineGetReply m:
                Id(to, m.Id);
                to.Count(m.Metadata.Length);
                foreach (var outline in m.Metadata) RecordCodec.Write(to, outline);
                to.Bool(m.Failed);
                break;
            case IndexDoubt m:
                KeysIn(to, m.Keys);
                break;
            default:
                throw new UnreachableException();
        }
    }

    private static Message? ReadIndex(MessageTag tag, ref WireReader from)
    {
        switch (tag)
        {
            case MessageTag.IndexPage:
                return new IndexPage(
                    Id(ref from), Partitions(ref from), Range(ref from), from.Text(Core.FindRequest.MaxTermBytes), from.Count(MaxListed));
            case MessageTag.IndexPageReply:
                return new IndexPageReply(
                    Id(ref from, out var isUnfilled), Rows(ref from), OptionalPosition(ref from), (long)from.Number(), from.Bool())
                { IsUnfilled = isUnfilled };
            case MessageTag.OutlineGet:
                return new OutlineGet(Id(ref from), KeysIn(ref from));
            case MessageTag.OutlineGetReply:
                return new OutlineGetReply(Id(ref from), Outlines(ref from), from.Bool());
            default:
                return new IndexDoubt(KeysIn(ref from));
        }
    }

    private static void Range(WireWriter to, IndexRange range)
    {
        Bucket(to, range.Bucket);
        to.Text(range.Field);
        to.Bytes(range.From.Span);
        to.Bytes(range.To.Span);
        to.Byte((byte)((range.After is null ? 0 : HasCursor) | (range.IsDescending ? Descending : 0)));
        if (range.After is { } after) Position(to, after);
    }

    private static IndexRange Range(ref WireReader from)
    {
        var range = new IndexRange(
            from.Bucket()?.Text ?? "", from.Text(Core.FindRequest.MaxTermBytes), Term(ref from), Term(ref from));
        var flags = from.Byte();
        if (flags > (HasCursor | Descending)) from.Fail("An index range has unknown flags.");
        return range with
        {
            After = (flags & HasCursor) == 0 ? null : Position(ref from),
            IsDescending = (flags & Descending) != 0,
        };
    }

    private static byte[] Term(ref WireReader from) => from.Bytes(Core.FindRequest.MaxTermBytes).ToArray();

    private static void Position(WireWriter to, IndexPlace place)
    {
        to.Bytes(place.Term.Span);
        to.Bytes(place.Name.Span);
    }

    private static IndexPlace Position(ref WireReader from) => new(Term(ref from), from.Bytes(Core.Key.MaxNameBytes).ToArray());

    private static void OptionalPosition(WireWriter to, IndexPlace? place)
    {
        to.Bool(place is not null);
        if (place is { } value) Position(to, value);
    }

    private static IndexPlace? OptionalPosition(ref WireReader from) => from.Bool() ? Position(ref from) : null;

    private static ImmutableArray<IndexPlace> Positions(ref WireReader from, int max)
    {
        var count = from.Count(max);
        if (count == 0 || !from.HasRoomFor(count, MinPositionBytes)) return [];
        var places = ImmutableArray.CreateBuilder<IndexPlace>(count);
        for (var i = 0; i < count && !from.Failed; i++) places.Add(Position(ref from));
        return places.DrainToImmutable();
    }

    private static void Row(WireWriter to, IndexRow row)
    {
        Position(to, row.Place);
        Partition(to, row.Partition);
        to.Fixed64(row.Versions);
        to.Number(row.Ends == long.MaxValue ? NeverExpires : (ulong)row.Ends);
    }

    private static ImmutableArray<IndexRow> Rows(ref WireReader from)
    {
        var count = from.Count(MaxListed);
        if (count == 0 || !from.HasRoomFor(count, MinRowBytes)) return [];
        var rows = ImmutableArray.CreateBuilder<IndexRow>(count);
        for (var i = 0; i < count && !from.Failed; i++)
            rows.Add(new IndexRow(Position(ref from), Partition(ref from), from.Fixed64(), from.Number() is var ends && ends == NeverExpires ? long.MaxValue : (long)ends));
        return rows.DrainToImmutable();
    }

    private static void KeysIn(WireWriter to, ImmutableArray<PartitionedKey> keys)
    {
        to.Count(keys.Length);
        foreach (var (partition, key) in keys)
        {
            Partition(to, partition);
            Key(to, key);
        }
    }

    private static ImmutableArray<PartitionedKey> KeysIn(ref WireReader from)
    {
        var count = from.Count(MaxListed);
        if (count == 0 || !from.HasRoomFor(count, MinKeyBytes + 1)) return [];
        var keys = ImmutableArray.CreateBuilder<PartitionedKey>(count);
        for (var i = 0; i < count && !from.Failed; i++) keys.Add(new PartitionedKey(Partition(ref from), Key(ref from)));
        return keys.DrainToImmutable();
    }

    private static ImmutableArray<Record> Outlines(ref WireReader from)
    {
        var count = from.Count(MaxListed);
        if (count == 0 || !from.HasRoomFor(count, 2)) return [];
        var outlines = ImmutableArray.CreateBuilder<Record>(count);
        for (var i = 0; i < count && !from.Failed; i++) outlines.Add(RecordCodec.ReadRecord(ref from));
        return outlines.DrainToImmutable();
    }
}
