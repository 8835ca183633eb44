using System.Globalization;

namespace Dynamo.Core;

/// <summary>The number of replicas that a request waits for: a count, or a keyword that depends on N.</summary>
/// <remarks>The <c>default</c> value is <see cref="Default"/>, which defers to the bucket's properties.</remarks>
public readonly record struct QuorumSize
{
    private const int MajorityCode = -1, AllCode = -2, OneKeywordCode = -3;

    // 0 for the default, a negative code for a keyword, or the number of replicas plus 1.
    private readonly int _code;

    private QuorumSize(int code) => _code = code;

    /// <summary>No override: a request uses the bucket's property, and a bucket uses the built-in default.</summary>
    public static readonly QuorumSize Default;

    /// <summary>A majority of N: N/2 + 1.</summary>
    public static readonly QuorumSize Quorum = new(MajorityCode);

    /// <summary>All N replicas.</summary>
    public static readonly QuorumSize All = new(AllCode);

    /// <summary>One replica.</summary>
    public static readonly QuorumSize One = Of(1);

    /// <summary>The keyword "one". It equals <see cref="One"/>, but is printed as the user wrote it.</summary>
    internal static readonly QuorumSize OneKeyword = new(OneKeywordCode);

    /// <summary>No replicas, which disables the requirement. Valid for PR, PW and DW.</summary>
    public static readonly QuorumSize Zero = Of(0);

    /// <summary>Whether this is <see cref="Default"/>.</summary>
    public bool IsDefault => _code == 0;

    /// <summary>The fixed number of replicas, or null for the default, a majority or all.</summary>
    public int? Number => _code > 0 ? _code - 1 : IsOneKeyword ? 1 : null;

    /// <summary>Whether this is the keyword "one" rather than the number 1.</summary>
    internal bool IsOneKeyword => _code == OneKeywordCode;

    /// <summary>The largest count that <see cref="Of"/> accepts.</summary>
    public const int MaxNumber = 255;

    /// <summary>Returns a fixed number of replicas.</summary>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="count"/> is not 0 to 255.</exception>
    public static QuorumSize Of(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MaxNumber);
        return new QuorumSize(count + 1);
    }

    /// <summary>Returns this size, or <paramref name="other"/> if this is <see cref="Default"/>.</summary>
    public QuorumSize Or(QuorumSize other) => IsDefault ? other : this;

    /// <summary>Returns the count for <paramref name="n"/> replicas. <see cref="Default"/> gives a majority.</summary>
    public int Resolve(int n) => _code switch
    {
        0 or MajorityCode => n / 2 + 1,
        AllCode => n,
        OneKeywordCode => 1,
        _ => _code - 1,
    };

    /// <summary>Returns an error for the option <paramref name="name"/> if its number is out of range.</summary>
    internal DynamoError? Validate(string name, int min, int n) => Number is { } number && (number < min || number > n)
        ? DynamoError.Invalid(
            $"{name} is {number}; it must be {min} to {n}, the bucket's n_val, or one of quorum, all, one, default.")
        : null;

    /// <summary>Attempts to parse "quorum", "all", "one" or "default" (ignoring case), or 0 to 255.</summary>
    public static bool TryParse(string? text, out QuorumSize size)
    {
        text = text?.ToLowerInvariant();
        size = text switch { "quorum" => Quorum, "all" => All, "one" => OneKeyword, _ => Default };
        if (!size.IsDefault || text == "default") return true;
        if (!byte.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)) return false;
        size = Of(number);
        return true;
    }

    /// <summary>Returns whether two sizes are equal. The keyword "one" equals the number 1.</summary>
    public bool Equals(QuorumSize other) => _code == other._code || (Number == 1 && other.Number == 1);

    public override int GetHashCode() => IsOneKeyword ? One._code : _code;

    /// <summary>Returns the keyword or number, in the form that <see cref="TryParse"/> accepts.</summary>
    public override string ToString() => _code switch
    {
        0 => "default",
        MajorityCode => "quorum",
        AllCode => "all",
        OneKeywordCode => "one",
        _ => (_code - 1).ToString(CultureInfo.InvariantCulture),
    };
}
