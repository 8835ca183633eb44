using System.Globalization;

namespace Dynamo.Core;

/// <summary>The quorum of one get, resolved from its options and its bucket's properties.</summary>
/// <param name="N">The number of replicas: the bucket's n_val, capped at the number of nodes.</param>
/// <param name="R">The number of replicas that must respond.</param>
/// <param name="PR">The number of owners that must respond.</param>
/// <param name="NotFoundOk">Whether an owner's "not found" response counts towards R.</param>
/// <param name="BasicQuorum">Whether a majority of "not found" responses always ends the get.</param>
public readonly record struct ReadQuorum(int N, int R, int PR, bool NotFoundOk, bool BasicQuorum)
{
    /// <summary>Resolves a get's quorum. <paramref name="error"/> is empty unless an option is out of range.</summary>
    public static ReadQuorum Resolve(BucketProperties bucket, GetOptions options, int nodes, out string error)
    {
        error = BucketProperties.CheckSize("r", options.R, 1, bucket.NVal)
            ?? BucketProperties.CheckSize("pr", options.PR, 0, bucket.NVal) ?? "";
        var n = Math.Min(bucket.NVal, nodes);
        return new ReadQuorum(
            n,
            options.R.Or(bucket.R).Or(BucketProperties.Standard.R).Resolve(n),
            options.PR.Or(bucket.PR).Or(BucketProperties.Standard.PR).Resolve(n),
            options.NotFoundOk ?? bucket.NotFoundOk,
            options.BasicQuorum ?? bucket.BasicQuorum);
    }
}

/// <summary>The quorum of one write, resolved from its options and its bucket's properties.</summary>
/// <param name="N">The number of replicas: the bucket's n_val, capped at the number of nodes.</param>
/// <param name="W">The number of replicas, including fallbacks, that must acknowledge.</param>
/// <param name="PW">The number of owners that must acknowledge.</param>
/// <param name="DW">The number of replicas that must sync the write to disk, at most <paramref name="W"/>.</param>
public readonly record struct WriteQuorum(int N, int W, int PW, int DW)
{
    /// <summary>Resolves a put's quorum. <paramref name="error"/> is empty unless an option is out of range.</summary>
    public static WriteQuorum Resolve(BucketProperties bucket, PutOptions options, int nodes, out string error)
    {
        error = BucketProperties.CheckSize("w", options.W, 1, bucket.NVal)
            ?? BucketProperties.CheckSize("pw", options.PW, 0, bucket.NVal)
            ?? BucketProperties.CheckSize("dw", options.DW, 0, bucket.NVal) ?? "";
        var n = Math.Min(bucket.NVal, nodes);
        var w = options.W.Or(bucket.W).Or(BucketProperties.Standard.W).Resolve(n);
        var dw = options.DW.Or(bucket.DW).Or(BucketProperties.Standard.DW).Resolve(n);
        return new WriteQuorum(n, w, options.PW.Or(bucket.PW).Or(BucketProperties.Standard.PW).Resolve(n), Math.Min(dw, w));
    }
}

/// <summary>The number of replicas that a request waits for: a count, or a keyword that depends on N.</summary>
/// <remarks>The <c>default</c> value is <see cref="Default"/>, which defers to the bucket's properties.</remarks>
public readonly record struct QuorumSize
{
    private const int OneKeywordCode = -3;
    private readonly int _code;

    private QuorumSize(int code) => _code = code;

    /// <summary>No override: a request uses the bucket's property, and a bucket uses the built-in default.</summary>
    public static readonly QuorumSize Default;

    /// <summary>A majority of N: N/2 + 1.</summary>
    public static readonly QuorumSize Quorum = new(-1);

    /// <summary>All N replicas.</summary>
    public static readonly QuorumSize All = new(-2);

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
        0 or -1 => n / 2 + 1,
        -2 => n,
        OneKeywordCode => 1,
        _ => _code - 1,
    };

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

    /// <inheritdoc/>
    public override int GetHashCode() => IsOneKeyword ? One._code : _code;

    /// <summary>Returns the keyword or number, in the form that <see cref="TryParse"/> accepts.</summary>
    public override string ToString() => _code switch
    {
        0 => "default",
        -1 => "quorum",
        -2 => "all",
        OneKeywordCode => "one",
        _ => (_code - 1).ToString(CultureInfo.InvariantCulture),
    };
}

/// <summary>The progress of a request towards a quorum.</summary>
public enum QuorumState
{
    /// <summary>The quorum is met.</summary>
    Met,

    /// <summary>Outstanding responses may still meet the quorum.</summary>
    Pending,

    /// <summary>The quorum can no longer be met.</summary>
    Impossible,
}

/// <summary>The responses counted towards one quorum.</summary>
/// <param name="Kind">The quorum.</param>
/// <param name="Needed">The number of responses required, 0 or more.</param>
/// <param name="Got">The number of successful responses so far.</param>
/// <param name="Possible">The number of responses that may still arrive.</param>
public readonly record struct Tally(QuorumKind Kind, int Needed, int Got, int Possible)
{
    /// <summary>Whether the quorum is met, pending or impossible.</summary>
    public QuorumState State =>
        Got >= Needed ? QuorumState.Met
        : Got + Possible >= Needed ? QuorumState.Pending
        : QuorumState.Impossible;
}
