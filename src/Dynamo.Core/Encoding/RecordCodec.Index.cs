using System.Runtime.InteropServices;
using System.Text;

namespace Dynamo.Core;

// Reads secondary index fields from an encoded record without decoding its values.
public static partial class RecordCodec
{
    /// <summary>Returns the distinct index terms of a record's live siblings and intent, or null for none.</summary>
    internal static List<IndexedTerm>? TermsOf(ReadOnlySpan<byte> record)
    {
        if (IsRowSet(record)) return null;
        var from = new WireReader(record);
        SkipRanges(ref from);
        var found = LogsOf(record)?.ConvertAll(static log => new IndexedTerm(LogId.Field, log.Term(), long.MaxValue));
        if (HeadOfIntent(record) is { IsEmpty: false } intended)
            foreach (var term in IndexedValue.TermsIn(intended))
                (found ??= []).Add(new IndexedTerm(IndexedValue.Field, term, long.MaxValue));
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            SkipDot(ref from);
            from.Number();
            var kind = ReadKind(ref from, out var expiresAt);
            if (kind is not (Plain or Expiring)) continue;
            var ends = expiresAt == 0 ? long.MaxValue : expiresAt;
            if (ReadIndexEntries(ref from, out var head) is { } entries) AddTerms(entries, ends, found ??= []);
            if (head.IsEmpty) continue;
            foreach (var term in IndexedValue.TermsIn(head))
                (found ??= []).Add(new IndexedTerm(IndexedValue.Field, term, ends));
        }

        return found is { Count: > 0 } ? Deduplicate(found) : null;
    }

    /// <summary>Returns one term's <see cref="IndexedTerm.Ends"/>, or null if the record lacks the term.</summary>
    internal static long? ExpiryOfTerm(ReadOnlySpan<byte> record, string field, ReadOnlySpan<byte> term)
    {
        if (IsRowSet(record)) return null;
        if (field == LogId.Field) return HasLogTerm(record, term) ? long.MaxValue : null;
        if (field == IndexedValue.Field && IndexedValue.Contains(HeadOfIntent(record), term)) return long.MaxValue;
        var from = new WireReader(record);
        SkipRanges(ref from);
        long? expiry = null;
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            SkipDot(ref from);
            from.Number();
            if (ReadKind(ref from, out var expiresAt) is not (Plain or Expiring)) continue;
            var entries = ReadIndexEntries(ref from, out var head);
            var hasTerm = (field == IndexedValue.Field && IndexedValue.Contains(head, term)) || (entries is not null
                && IndexText.Has(entry => entries.Find(one => one.Name == entry).Text, field, term));
            if (hasTerm) expiry = Math.Max(expiry ?? 0, expiresAt == 0 ? long.MaxValue : expiresAt);
        }

        return expiry;
    }

    /// <summary>Returns the number of siblings, including tombstones.</summary>
    internal static int CountSiblings(ReadOnlySpan<byte> record)
    {
        var from = new WireReader(record);
        SkipRanges(ref from);
        return from.Count(MaxSiblings);
    }

    private static bool HasLogTerm(ReadOnlySpan<byte> record, ReadOnlySpan<byte> term)
    {
        foreach (var log in LogsOf(record) ?? [])
            if (term.SequenceEqual(log.Term())) return true;
        return false;
    }

    // A term that occurs in several siblings keeps the latest expiry time.
    private static List<IndexedTerm> Deduplicate(List<IndexedTerm> found)
    {
        if (found.Count == 1) return found;
        found.Sort(static (x, y) => IndexedTerm.Compare(x, y) is var order and not 0 ? order : y.Ends.CompareTo(x.Ends));
        var kept = 1;
        for (var next = 1; next < found.Count; next++)
            if (IndexedTerm.Compare(found[kept - 1], found[next]) != 0) found[kept++] = found[next];
        found.RemoveRange(kept, found.Count - kept);
        return found;
    }

    private static void AddTerms(List<(string Name, string Text)> entries, long expiry, List<IndexedTerm> found)
    {
        var latin = entries.Find(static entry => entry.Name == IndexText.Latin).Text?.Split('\n') ?? [];
        foreach (var (name, text) in entries)
            foreach (var written in IndexText.TermsOf(name, text, latin.Contains(name), out var field))
            {
                if (IndexField.IsOfAll(field) || IndexField.Validate(field) is not null
                    || !IndexField.TryRead(field, written, out var term)) continue;
                found.Add(new IndexedTerm(field, term, expiry));
            }
    }

    // Consumes a value. Returns its index metadata, including the list of Latin-1 headers, or null if it has no index.
    // The head is that of an IndexedValue with terms, and otherwise empty.
    private static List<(string Name, string Text)>? ReadIndexEntries(
        scoped ref WireReader from, out ReadOnlySpan<byte> head)
    {
        var isIndexedValue = from.Bytes(Value.MaxContentTypeLength * 3).SequenceEqual(IndexedValue.ContentTypeUtf8);
        from.Bytes(Value.MaxContentTypeLength * 3);
        var (hasIndex, entries) = (false, (List<(string, string)>?)null);
        for (var left = from.Count(Value.MaxMetadataEntries); left > 0 && !from.Failed; left--)
        {
            var name = from.Bytes(Value.MaxMetadataBytes);
            var text = from.Bytes(Value.MaxMetadataBytes);
            var isEntry = IndexText.IsEntry(name);
            hasIndex |= isEntry;
            if (isEntry || name.SequenceEqual("header:latin-1"u8))
                (entries ??= []).Add((Encoding.UTF8.GetString(name), Encoding.UTF8.GetString(text)));
        }

        var body = from.Bytes(MaxBodyBytes);
        head = isIndexedValue && body is [not 0, ..] ? IndexedValue.HeadOf(body) : default;
        return hasIndex ? entries : null;
    }

    // Consumes a value and writes a copy that has only its index fields.
    private static void WriteIndexFieldsOnly(WireWriter to, ref WireReader from)
    {
        var entries = ReadIndexEntries(ref from, out var head);
        to.Text(head.IsEmpty ? "" : IndexedValue.ContentType);
        to.Text("");
        to.Count(entries?.Count ?? 0);
        foreach (var (name, text) in CollectionsMarshal.AsSpan(entries))
        {
            to.Text(name);
            to.Text(text);
        }

        to.Bytes(head);
    }
}
