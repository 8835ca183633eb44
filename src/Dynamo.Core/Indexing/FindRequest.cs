using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;

namespace Dynamo.Core;

/// <summary>Finds keys by an index field; answered with one page, <see cref="Matches"/>.</summary>
/// <remarks>No node keeps anything for the next page: it is another request, <see cref="IndexRange.After"/> the last place of this one, to any node.</remarks>
/// <param name="Range">The terms asked for.</param>
/// <param name="Limit">How many matches at most, 1 to <see cref="MostOnPage"/>.</param>
public sealed record FindRequest(IndexRange Range, int Limit) : ClientRequest
{
    /// <summary>The format level (<see cref="FormatLevel"/>) from which on nodes know it.</summary>
    internal const int Level = 4;

    /// <summary>The most matches on a page.</summary>
    public const int MostOnPage = 1000;

    /// <summary>The longest term and regular expression, in bytes.</summary>
    internal const int MaxTermBytes = Value.MaxMetadataBytes;

    /// <summary>A regular expression that the terms must match somewhere, see <see cref="TermPattern"/>; "" for any.</summary>
    public string Pattern { get; init; } = "";

    /// <summary>When to give up, 1 ms..1 h; the node's setting when null.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Why a request is refused; null when it is not, or is another one.</summary>
    internal static Outcome? Refuse(ClientRequest request, RingState? rings) => request switch
    {
        not FindRequest => null,
        FindRequest find when find.Check() is { Length: > 0 } wrong => new BadRequest(wrong),
        _ when rings is not null and { FormatLevel: < Level } =>
            new NotReady($"Keys can be found by index fields when every member runs a version that knows of it{rings.UnsaidSuffix}"),
        _ => null,
    };

    private string Check() =>
        IndexField.Check(Range.Field) is { Length: > 0 } wrong ? wrong
        : Key.CheckBucket(Range.Bucket) is { Length: > 0 } bucket && !TypedBucket.IsTyped(Range.Bucket) ? bucket
        : Limit is < 1 or > MostOnPage ? $"A page has 1 to {MostOnPage} matches."
        : Range.From.Length > MaxTermBytes || Range.To.Length > MaxTermBytes ? $"A term has at most {MaxTermBytes} bytes."
        : Pattern.Length == 0 ? ""
        : IndexField.IsOfNumbers(Range.Field) ? "Numbers match no regular expression."
        : TermPattern.TryRead(Pattern, out _);
}

/// <summary>A page of what an index field found, in the order of the terms, and of the keys of one term.</summary>
/// <param name="Places">The matches. A key comes once for each of its terms.</param>
/// <param name="Last">Whether nothing follows.</param>
public sealed record Matches(ImmutableArray<IndexPlace> Places, bool Last) : Outcome
{
    /// <inheritdoc/>
    public override bool IsSuccess => true;

    /// <inheritdoc/>
    public override string Sentence => $"{Places.Length} matches.";

    /// <inheritdoc/>
    public bool Equals(Matches? other) => other is not null && Last == other.Last && Places.AsSpan().SequenceEqual(other.Places.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => Places.Length;
}

/// <summary>A regular expression on terms, in which a character is a byte, as in Riak's.</summary>
/// <remarks>
/// What would go back and try again is refused: look-around, back references and atomic groups. The rest goes through a
/// term once. A repetition that is counted in thousands, or within another, can still take minutes, so a term has only
/// <see cref="MatchTimeout"/>.
/// Its language is .NET's, with the named classes of Riak's.
/// </remarks>
internal static class TermPattern
{
    /// <summary>How long a term may take. Good patterns take microseconds, so a busy machine does not reach it.</summary>
    public static readonly TimeSpan MatchTimeout = TimeSpan.FromMilliseconds(250);

    private static readonly (string Name, string Characters)[] Classes =
    [
        ("[:alpha:]", "a-zA-Z"), ("[:digit:]", "0-9"), ("[:alnum:]", "a-zA-Z0-9"), ("[:upper:]", "A-Z"), ("[:lower:]", "a-z"),
        ("[:space:]", @"\s"), ("[:punct:]", @"!-/:-@\[-`{-~"), ("[:xdigit:]", "0-9a-fA-F"), ("[:word:]", @"\w"),
    ];

    /// <summary>Reads one; "" when it is good, else a sentence.</summary>
    public static string TryRead(string pattern, out Regex read)
    {
        read = null!;
        if (Encoding.UTF8.GetByteCount(pattern) > FindRequest.MaxTermBytes) return $"A regular expression has at most {FindRequest.MaxTermBytes} bytes.";
        foreach (var (name, characters) in Classes) pattern = pattern.Replace(name, characters, StringComparison.Ordinal);
        try
        {
            var bytes = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(pattern));
            read = new Regex(bytes, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, MatchTimeout);
            return "";
        }
        catch (ArgumentException wrong)
        {
            return $"The regular expression '{pattern}' cannot be read: {wrong.Message}";
        }
        catch (NotSupportedException)
        {
            return $"The regular expression '{pattern}' could take any time: look-around, back references, atomic groups and repetitions that count so far are not supported.";
        }
    }

    /// <summary>Whether a term matches; null when that takes too long.</summary>
    public static bool? IsMatch(Regex pattern, ReadOnlySpan<byte> term)
    {
        var text = Encoding.Latin1.GetString(term);
        // The machine may have stood still meanwhile, so there is a second try.
        for (var tries = 0; tries < 2; tries++)
        {
            try
            {
                return pattern.IsMatch(text);
            }
            catch (RegexMatchTimeoutException)
            {
            }
        }

        return null;
    }
}
