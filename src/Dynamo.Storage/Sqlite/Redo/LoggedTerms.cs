using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The index terms of a record in the memtable, and its <see cref="IndexRow.Versions"/>.</summary>
/// <param name="bytes">The versions, and each term's field, bytes and expiry. It is empty without terms.</param>
internal readonly ref struct LoggedTerms(ReadOnlySpan<byte> bytes)
{
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    public ulong Versions => new WireReader(Bytes).Fixed64();

    /// <summary>Encodes the terms of a record into a buffer, which it clears first.</summary>
    public static LoggedTerms Of(IReadOnlyList<IndexedTerm> terms, ReadOnlySpan<byte> record, WireWriter to)
    {
        if (terms.Count == 0) return default;
        to.Clear();
        to.Fixed64(IndexRows.VersionsOf(record));
        for (var i = 0; i < terms.Count; i++)
        {
            var (field, term, ends) = terms[i];
            to.Text(field);
            to.Bytes(term);
            to.Fixed64((ulong)ends);
        }

        return new LoggedTerms(to.Written);
    }

    public IReadOnlyList<IndexedTerm> Decode()
    {
        if (Bytes.IsEmpty) return [];
        var terms = new List<IndexedTerm>(2);
        for (var from = new WireReader(Bytes[sizeof(ulong)..]); from.Remaining > 0;)
        {
            var field = from.Name(Bytes.Length)!.Text;
            terms.Add(new IndexedTerm(field, from.Bytes(Bytes.Length).ToArray(), (long)from.Fixed64()));
        }

        return terms;
    }

    /// <summary>Returns the expiry of one of the terms.</summary>
    public long ExpiryOf(ReadOnlySpan<byte> field, ReadOnlySpan<byte> term)
    {
        for (var from = new WireReader(Bytes[sizeof(ulong)..]); ;)
        {
            Invariant.Holds(from.Remaining > 0, "A row in the memtable has each term that refers to it.");
            var isField = from.Bytes(Bytes.Length).SequenceEqual(field);
            var isTerm = from.Bytes(Bytes.Length).SequenceEqual(term);
            var ends = (long)from.Fixed64();
            if (isField && isTerm) return ends;
        }
    }
}
