using System.Runtime.InteropServices;
using System.Text;

namespace Dynamo.Core.Values;

// Reads secondary index fields from an encoded record without decoding its values.
internal static partial class RecordCodec
{
    [ThreadStatic]
    private static TermBuffer? t_terms;

    /// <summary>Returns a copy of the terms that <see cref="ReadTerms"/> finds.</summary>
    internal static IndexedTerm[] TermsOf(ReadOnlySpan<byte> record) => ReadTerms(record, t_terms ??= new()).ToArray();

    /// <summary>Fills a buffer with the sorted, distinct terms of a record's live siblings, intent and logs.</summary>
    internal static TermBuffer ReadTerms(ReadOnlySpan<byte> record, TermBuffer found)
    {
        found.Clear();
        if (IsRowSet(record)) return found;
        var from = new WireReader(record);
        SkipRanges(ref from);
        ReadLogTerms(record, found);
        IndexedValue.AddTerms(HeadOfIntent(record), long.MaxValue, found);
        for (var siblings = from.Count(MaxSiblings); siblings > 0 && !from.Failed; siblings--)
        {
            SkipDot(ref from);
            from.Number();
            var kind = ReadKind(ref from, out var expiresAt);
            if (kind is not (Plain or Expiring)) continue;
            var ends = expiresAt == 0 ? long.MaxValue : expiresAt;
            if (ReadIndexEntries(ref from, out var head) is { } entries) AddTerms(entries, ends, found);
            IndexedValue.AddTerms(head, ends, found);
        }

        found.SortDistinct();
        return found;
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

    /// <summary>Joins the version metadata of an <see cref="IndexedValue"/> and another record's payload.</summary>
    /// <returns>The encoded record, or null unless each has one value and nothing else.</returns>
    internal static byte[]? WithPayloadOf(ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> other)
    {
        if (!TryFindOnlyValue(metadata, out var valueAt, out var head) || !TryFindOnlyValue(other, out _, out var body))
            return null;
        if (head.IsEmpty) head = [0];
        var payload = body[IndexedValue.HeadOf(body).Length..];
        var start = new WireWriter(metadata.Length + IndexedValue.ContentType.Length + 16);
        start.Raw(metadata[..valueAt]);
        start.Text(IndexedValue.ContentType);
        start.Text("");
        start.Count(0);
        start.Count(head.Length + payload.Length);

        // With more than three parts, the compiler would add each byte to a list.
        return [.. start.Written, .. head, .. payload];
    }

    private static bool TryFindOnlyValue(ReadOnlySpan<byte> record, out int valueAt, out ReadOnlySpan<byte> body)
    {
        var from = new WireReader(record);
        SkipRanges(ref from);
        var siblings = from.Count(MaxSiblings);
        SkipDot(ref from);
        from.Number();
        var kind = ReadKind(ref from, out _);
        valueAt = from.Position;
        body = SkipValue(ref from);
        return siblings == 1 && kind == Plain && !from.Failed && !HasIntent(record) && !HasChanges(record);
    }

    private static bool HasLogTerm(ReadOnlySpan<byte> record, ReadOnlySpan<byte> term)
    {
        var logs = ReadLogTerms(record, t_terms ??= new());
        for (var i = 0; i < logs.Count; i++)
            if (term.SequenceEqual(logs.At(i, out _, out _))) return true;
        return false;
    }

    private static void AddTerms(List<(string Name, string Text)> entries, long expiry, TermBuffer found)
    {
        var latin = entries.Find(static entry => entry.Name == IndexText.Latin).Text?.Split('\n') ?? [];
        foreach (var (name, text) in entries)
            foreach (var written in IndexText.TermsOf(name, text, latin.Contains(name), out var field))
            {
                if (IndexField.IsBuiltIn(field) || IndexField.Validate(field) is not null
                    || !IndexField.TryRead(field, written, out var term)) continue;
                found.Add(field, term, expiry);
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
