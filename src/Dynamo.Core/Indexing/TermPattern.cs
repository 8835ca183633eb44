using System.Text;
using System.Text.RegularExpressions;

namespace Dynamo.Core;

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

    /// <summary>Compiles a pattern. Returns the error, or null on success.</summary>
    public static DynamoError? Compile(string pattern, out Regex? regex)
    {
        regex = null;
        if (Encoding.UTF8.GetByteCount(pattern) > FindRequest.MaxTermBytes)
        {
            return new DynamoError(
                ErrorCode.LimitExceeded, $"A regular expression must not exceed {FindRequest.MaxTermBytes} bytes.");
        }

        foreach (var (name, characters) in Classes) pattern = pattern.Replace(name, characters, StringComparison.Ordinal);
        try
        {
            var bytes = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(pattern));
            regex = new Regex(bytes, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, MatchTimeout);
            return null;
        }
        catch (ArgumentException error)
        {
            return DynamoError.Invalid($"The regular expression '{pattern}' is invalid: {error.Message}");
        }
        catch (NotSupportedException)
        {
            return new DynamoError(
                ErrorCode.Unsupported,
                $"The regular expression '{pattern}' is not supported. Remove lookaround, backreferences, "
                + "atomic groups and very large repetition counts.");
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
