using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;

namespace Dynamo.Core;

/// <summary>A secondary index query for one page of <see cref="Matches"/>.</summary>
/// <remarks>Paging is stateless: set <see cref="IndexRange.After"/> to the last match and query any node.</remarks>
/// <param name="Range">The range of terms.</param>
/// <param name="Limit">The maximum number of matches, 1 to <see cref="MostOnPage"/>.</param>
public sealed record FindRequest(IndexRange Range, int Limit) : ClientRequest
{
    /// <summary>The protocol level (<see cref="FormatLevel"/>) that index queries require.</summary>
    internal const int Level = 4;

    /// <summary>The maximum page size.</summary>
    public const int MostOnPage = 1000;

    /// <summary>The maximum length of a term or regular expression, in bytes.</summary>
    internal const int MaxTermBytes = Value.MaxMetadataBytes;

    /// <summary>An unanchored, non-backtracking regular expression that terms must match, or empty for none.</summary>
    public string Pattern { get; init; } = "";

    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the node's default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Returns the rejection for an invalid or unsupported index query, otherwise null.</summary>
    internal static Outcome? Reject(ClientRequest request, RingState? rings) => request switch
    {
        not FindRequest => null,
        FindRequest find when find.Check() is { Length: > 0 } error => new BadRequest(error),
        _ when rings is not null and { FormatLevel: < Level } =>
            new NotReady(
                $"Indexes cannot be queried until every member runs a version that supports them{rings.PendingUpgradeSuffix}"),
        _ => null,
    };

    private string Check() =>
        IndexField.Check(Range.Field) is { Length: > 0 } error ? error
        : Key.CheckBucket(Range.Bucket) is { Length: > 0 } bucket && !TypedBucket.IsTyped(Range.Bucket) ? bucket
        : Limit is < 1 or > MostOnPage ? $"The page size must be 1 to {MostOnPage}."
        : Range.From.Length > MaxTermBytes || Range.To.Length > MaxTermBytes ? $"A term must not exceed {MaxTermBytes} bytes."
        : Pattern.Length == 0 ? ""
        : IndexField.IsOfNumbers(Range.Field) ? "A regular expression cannot be used with an integer field."
        : TermPattern.TryRead(Pattern, out _);
}

/// <summary>One page of results of a secondary index query, sorted by term and then by key.</summary>
/// <param name="Places">The matches. A key appears once per matching term.</param>
/// <param name="Last">Whether this is the final page.</param>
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

/// <summary>A regular expression filter for index terms. As in Riak, it matches bytes, not characters.</summary>
/// <remarks>
/// The syntax is .NET's, plus POSIX character classes. Constructs that need backtracking (lookaround, backreferences,
/// atomic groups) are rejected. Large or nested repetitions can still take minutes, hence <see cref="MatchTimeout"/>.
/// </remarks>
internal static class TermPattern
{
    /// <summary>The timeout per term. Normal patterns take microseconds, far below it even on a busy host.</summary>
    public static readonly TimeSpan MatchTimeout = TimeSpan.FromMilliseconds(250);

    private static readonly (string Name, string Characters)[] Classes =
    [
        ("[:alpha:]", "a-zA-Z"), ("[:digit:]", "0-9"), ("[:alnum:]", "a-zA-Z0-9"), ("[:upper:]", "A-Z"), ("[:lower:]", "a-z"),
        ("[:space:]", @"\s"), ("[:punct:]", @"!-/:-@\[-`{-~"), ("[:xdigit:]", "0-9a-fA-F"), ("[:word:]", @"\w"),
    ];

    /// <summary>Compiles a pattern. Returns an error message, or an empty string on success.</summary>
    public static string TryRead(string pattern, out Regex regex)
    {
        regex = null!;
        if (Encoding.UTF8.GetByteCount(pattern) > FindRequest.MaxTermBytes) return $"A regular expression must not exceed {FindRequest.MaxTermBytes} bytes.";
        foreach (var (name, characters) in Classes) pattern = pattern.Replace(name, characters, StringComparison.Ordinal);
        try
        {
            var bytes = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(pattern));
            regex = new Regex(bytes, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, MatchTimeout);
            return "";
        }
        catch (ArgumentException error)
        {
            return $"The regular expression '{pattern}' is invalid: {error.Message}";
        }
        catch (NotSupportedException)
        {
            return $"The regular expression '{pattern}' is not supported. Remove lookaround, backreferences, "
                + "atomic groups and very large repetition counts.";
        }
    }

    /// <summary>Returns whether a term matches, or null on a timeout.</summary>
    public static bool? IsMatch(Regex pattern, ReadOnlySpan<byte> term)
    {
        var text = Encoding.Latin1.GetString(term);
        // Retry once, since a process pause can also cause a timeout.
        for (var attempt = 0; attempt < 2; attempt++)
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
