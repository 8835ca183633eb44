using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>A query by an index field as Riak's clients ask it, over HTTP and protocol buffers alike.</summary>
internal sealed record IndexQuery
{
    private IndexQuery(IndexRange range, bool isOfRange) => (Range, IsOfRange) = (range, isOfRange);

    /// <summary>Where it looks, and behind which match it begins.</summary>
    public IndexRange Range { get; private init; }

    /// <summary>Whether it names a lowest and a highest term, and not a single one.</summary>
    public bool IsOfRange { get; }

    /// <summary>A regular expression for terms; "" for none.</summary>
    public string Pattern { get; private init; } = "";

    /// <summary>How many matches are wanted; null for all.</summary>
    public long? MaxResults { get; init; }

    /// <summary>Whether the terms are wanted. Riak shows those of ranges, but not of keys.</summary>
    public bool ReturnTerms { get; init; }

    /// <summary>How long nodes may take for all pages together; the node's setting for each when null.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Whether each match is shown with its term.</summary>
    public bool ShowsTerms => ReturnTerms && IsOfRange && !IndexField.IsOfAll(Range.Field);

    /// <summary>Reads one; "" when it is good, else one sentence. The node checks what it is asked once more.</summary>
    /// <param name="bucket">The bucket, as <see cref="Key.Bucket"/> has it.</param>
    /// <param name="field">The field, in any letter case.</param>
    /// <param name="from">The lowest term, as people write it.</param>
    /// <param name="to">The highest one; null when only the other is asked for.</param>
    /// <param name="pattern">A regular expression; "" for none.</param>
    /// <param name="continuation">Where the last page ended; "" for the first.</param>
    /// <param name="query">The query.</param>
    public static string Read(string bucket, string field, byte[] from, byte[]? to, string pattern, string continuation, out IndexQuery query)
    {
        query = null!;
        field = field.ToLowerInvariant();
        if (IndexHeader.Check(field) is { Length: > 0 } unknown) return unknown;
        foreach (var written in (byte[][])[from, to ?? from])
            if (!IndexField.TryRead(field, written, out _)) return IndexField.NoNumber(field, KeyText.Of(written));
        IndexField.TryRead(field, from, out var lowest);
        IndexField.TryRead(field, to ?? from, out var highest);
        if (pattern.Length > 0 && IndexField.IsOfNumbers(field)) return "Can not use term regular expression in integer query";
        var range = new IndexRange(bucket, field, lowest, highest);
        if (continuation.Length > 0)
        {
            if (!IndexContinuation.TryRead(continuation, range, out var after))
                return "The continuation is none of this field: it must be given back as it was received.";
            range = range with { After = after };
        }

        query = new IndexQuery(range, to is not null) { Pattern = pattern };
        return "";
    }

    /// <summary>Asks a node for page after page, each when the one before has been taken.</summary>
    /// <returns><see cref="Matches"/>, or a failure as the last.</returns>
    public async IAsyncEnumerable<Outcome> Pages(INodePort node, [EnumeratorCancellation] CancellationToken gone)
    {
        var (range, left, time) = (Range, MaxResults ?? long.MaxValue, Timeout);
        while (left > 0)
        {
            var began = Stopwatch.GetTimestamp();
            var request = new FindRequest(range, (int)Math.Min(left, FindRequest.MostOnPage)) { Pattern = Pattern, Timeout = time };
            var outcome = await node.Execute(request).ConfigureAwait(false);
            // The reader's time is his own.
            if (time is { } all) time = TimeSpan.FromMilliseconds(Math.Max(1, (all - Stopwatch.GetElapsedTime(began)).TotalMilliseconds));
            yield return outcome;
            if (outcome is not Matches { Last: false } page) yield break;
            left -= page.Places.Length;
            range = range with { After = page.Places[^1] };
            gone.ThrowIfCancellationRequested();
        }
    }

    /// <summary>What asks for the next page; null when fewer matches came than were wanted.</summary>
    /// <remarks>After a full page Riak gives one, whether or not more follows.</remarks>
    /// <param name="count">How many matches there were.</param>
    /// <param name="last">The last one.</param>
    public string? Continuation(long count, IndexPlace last) =>
        count > 0 && count == MaxResults ? IndexContinuation.Write(Range.Field, IsOfRange, last) : null;

    /// <summary>A match's term as people write it, in UTF-8 or whatever bytes it has.</summary>
    public byte[] TermOf(IndexPlace match) => IndexField.Write(Range.Field, match.Term.Span);
}
