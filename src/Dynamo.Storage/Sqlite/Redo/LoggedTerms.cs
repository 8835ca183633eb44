using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The sorted index terms of a record in the memtable, and what queries need to know about it.</summary>
/// <param name="bytes">The first three properties, then each term's field, bytes and expiry. Empty for none.</param>
internal readonly ref struct LoggedTerms(ReadOnlySpan<byte> bytes)
{
    /// <summary>The <see cref="IndexRow.Versions"/> of the record.</summary>
    public ulong Versions => new WireReader(Bytes).Fixed64();

    /// <summary>Whether the record is a tombstone, which has terms only for its pending changes or intent.</summary>
    public bool IsOfTombstone => !Bytes.IsEmpty && Bytes[sizeof(ulong)] != 0;

    public int Count => Bytes.IsEmpty ? 0 : new WireReader(Bytes[(sizeof(ulong) + 1)..]).Count(int.MaxValue);

    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    /// <summary>Appends the terms of a record to a buffer. The result is valid until that is written again.</summary>
    public static LoggedTerms Append(TermBuffer terms, ReadOnlySpan<byte> record, WireWriter to)
    {
        if (terms.Count == 0) return default;
        var start = to.Length;
        to.Fixed64(IndexRows.VersionsOf(record));
        to.Bool(RecordCodec.IsCapturedTombstone(record));
        to.Count(terms.Count);
        for (var i = 0; i < terms.Count; i++)
        {
            var term = terms.At(i, out var field, out var ends);
            to.Text(field);
            to.Bytes(term);
            to.Fixed64((ulong)ends);
        }

        return new LoggedTerms(to.Written[start..]);
    }

    /// <summary>Returns a cursor at the first term.</summary>
    public Cursor First() => new(Bytes.IsEmpty ? default : Bytes[(sizeof(ulong) + 1)..]);

    /// <summary>Returns the expiry of one of the terms.</summary>
    public long ExpiryOf(ReadOnlySpan<byte> field, ReadOnlySpan<byte> term)
    {
        for (var at = First(); ; at.Advance())
        {
            Invariant.Holds(!at.IsAtEnd, "A row in the memtable has each term that refers to it.");
            if (at.Term.SequenceEqual(term) && at.Field.SequenceEqual(field)) return at.Ends;
        }
    }

    internal ref struct Cursor
    {
        private WireReader _from;

        public Cursor(ReadOnlySpan<byte> list)
        {
            _from = new WireReader(list);
            if (!list.IsEmpty) _from.Number();
            Advance();
        }

        public bool IsAtEnd { get; private set; }

        public ReadOnlySpan<byte> Field { get; private set; }

        public ReadOnlySpan<byte> Term { get; private set; }

        public long Ends { get; private set; }

        public void Advance()
        {
            IsAtEnd = _from.Remaining == 0;
            if (IsAtEnd) return;
            Field = _from.Bytes(int.MaxValue);
            Term = _from.Bytes(int.MaxValue);
            Ends = (long)_from.Fixed64();
        }

        /// <summary>Compares two terms in the order of the list, whose end follows every term.</summary>
        /// <remarks>Fields are sorted as strings, which can differ from the order of their bytes.</remarks>
        public readonly int CompareTo(in Cursor other) => IsAtEnd || other.IsAtEnd ? IsAtEnd.CompareTo(other.IsAtEnd)
            : Field.SequenceEqual(other.Field) ? Term.SequenceCompareTo(other.Term)
            : string.CompareOrdinal(InternedName.Of(Field)!.Text, InternedName.Of(other.Field)!.Text);
    }
}
