using System.Runtime.InteropServices;
using System.Text;

namespace Dynamo.Core;

// Index fields, read out of a record's bytes without the values.
public static partial class RecordCodec
{
    /// <summary>The terms of a record's live versions, each once; null when it has none, as most have.</summary>
    internal static List<IndexedTerm>? TermsOf(ReadOnlySpan<byte> record)
    {
        if (IsOfRows(record)) return null;
        var from = new WireReader(record);
        SkipRanges(ref from);
        List<IndexedTerm>? found = null;
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            SkipDot(ref from);
            from.Number();
            var kind = ReadKind(ref from, out var expiresAt);
            if (kind is not (Plain or Expiring)) continue;
            if (ReadIndexEntries(ref from) is not { } entries) continue;
            found ??= [];
            Add(entries, expiresAt == 0 ? long.MaxValue : expiresAt, found);
        }

        return found is { Count: > 0 } ? EachOnce(found) : null;
    }

    /// <summary><see cref="IndexedTerm.Ends"/> of one term, without reading the others; null when no live version has it.</summary>
    internal static long? EndOfTerm(ReadOnlySpan<byte> record, string field, ReadOnlySpan<byte> term)
    {
        if (IsOfRows(record)) return null;
        var from = new WireReader(record);
        SkipRanges(ref from);
        long? ends = null;
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            SkipDot(ref from);
            from.Number();
            if (ReadKind(ref from, out var expiresAt) is not (Plain or Expiring) || ReadIndexEntries(ref from) is not { } entries) continue;
            if (IndexText.Has(entry => entries.Find(one => one.Name == entry).Text, field, term))
                ends = Math.Max(ends ?? 0, expiresAt == 0 ? long.MaxValue : expiresAt);
        }

        return ends;
    }

    /// <summary>How many versions a record has, tombstones among them.</summary>
    internal static int SiblingsOf(ReadOnlySpan<byte> record)
    {
        var from = new WireReader(record);
        SkipRanges(ref from);
        return from.Count(MaxSiblings);
    }

    // A term that several versions have ends with the last of them.
    private static List<IndexedTerm> EachOnce(List<IndexedTerm> found)
    {
        if (found.Count == 1) return found;
        found.Sort(static (x, y) => IndexedTerm.Compare(x, y) is var order and not 0 ? order : y.Ends.CompareTo(x.Ends));
        var kept = 1;
        for (var next = 1; next < found.Count; next++)
            if (IndexedTerm.Compare(found[kept - 1], found[next]) != 0) found[kept++] = found[next];
        found.RemoveRange(kept, found.Count - kept);
        return found;
    }

    private static void Add(List<(string Name, string Text)> entries, long ends, List<IndexedTerm> found)
    {
        var latin = entries.Find(static entry => entry.Name == IndexText.Latin).Text?.Split('\n') ?? [];
        foreach (var (name, text) in entries)
            foreach (var written in IndexText.TermsOf(name, text, latin.Contains(name), out var field))
            {
                if (IndexField.IsOfAll(field) || IndexField.Check(field).Length > 0 || !IndexField.TryRead(field, written, out var term)) continue;
                found.Add(new IndexedTerm(field, term, ends));
            }
    }

    // Over a value; its index fields and what belongs to them, null when there are none.
    private static List<(string Name, string Text)>? ReadIndexEntries(ref WireReader from)
    {
        from.Bytes(Value.MaxContentTypeLength * 3);
        from.Bytes(Value.MaxContentTypeLength * 3);
        var (has, entries) = (false, (List<(string, string)>?)null);
        for (var left = from.Count(Value.MaxMetadataEntries); left > 0 && !from.Failed; left--)
        {
            var name = from.Bytes(Value.MaxMetadataBytes);
            var text = from.Bytes(Value.MaxMetadataBytes);
            var isEntry = IndexText.IsEntry(name);
            has |= isEntry;
            if (isEntry || name.SequenceEqual("header:latin-1"u8))
                (entries ??= []).Add((Encoding.UTF8.GetString(name), Encoding.UTF8.GetString(text)));
        }

        from.Bytes(MaxBodyBytes);
        return has ? entries : null;
    }

    // A value with nothing but its index fields, in place of the one that is read over.
    private static void WriteOutline(WireWriter to, ref WireReader from)
    {
        if (ReadIndexEntries(ref from) is not { } entries)
        {
            Write(to, Nothing);
            return;
        }

        to.Text("");
        to.Text("");
        to.Count(entries.Count);
        foreach (var (name, text) in CollectionsMarshal.AsSpan(entries))
        {
            to.Text(name);
            to.Text(text);
        }

        to.Bytes([]);
    }
}
