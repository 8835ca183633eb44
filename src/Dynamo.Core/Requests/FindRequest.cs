using System.Collections.Immutable;

namespace Dynamo.Core.Contracts;

/// <summary>A secondary index query for one page of <see cref="Matches"/>.</summary>
/// <remarks>Paging is stateless: set <see cref="IndexRange.After"/> to the last match and query any node.</remarks>
/// <param name="Range">The range of terms.</param>
/// <param name="Limit">The maximum number of matches, 1 to <see cref="MaxPageSize"/>.</param>
internal sealed record FindRequest(IndexRange Range, int Limit) : ClientRequest
{
    public const int MaxPageSize = 1000;

    /// <summary>The limit instead of <see cref="MaxPageSize"/> with <see cref="ReturnsCandidates"/>.</summary>
    public const int MaxCandidates = 4096;

    /// <summary>The maximum length of a term or regular expression, in bytes.</summary>
    internal const int MaxTermBytes = Value.MaxMetadataBytes;

    /// <summary>An unanchored, non-backtracking regular expression that terms must match, or empty for none.</summary>
    public string Pattern { get; init; } = "";

    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the node's default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Whether to return the index rows of every available voter, for a caller that reads each key.</summary>
    /// <remarks>
    /// Merging the voters' records prefers the latest version, which may never be chosen, and so can omit a key whose
    /// chosen value has the term. The union of their rows cannot, but includes outdated terms. This is not serialized.
    /// </remarks>
    internal bool ReturnsCandidates { get; init; }

    /// <summary>Whether this node's own candidates are enough, which costs no message. It is not serialized.</summary>
    internal bool IsLocal { get; init; }

    /// <summary>The only partition to search, or null for all. This is not serialized.</summary>
    internal PartitionId? Partition { get; init; }

    /// <summary>A key whose partition key has all terms of the range, or null. This is not serialized.</summary>
    /// <remarks>It requests <see cref="Matches.CollectionSum"/>, and needs <see cref="Partition"/>.</remarks>
    internal Key? Collection { get; init; }

    /// <summary>Returns the rejection for an invalid index query, otherwise null.</summary>
    internal static BadRequest? Reject(ClientRequest request) =>
        (request as FindRequest)?.Validate() is { } error ? new BadRequest(error.Message) : null;

    private DynamoError? Validate()
    {
        if (System.Text.Encoding.UTF8.GetByteCount(Range.Field) > MaxTermBytes)
            return new DynamoError(ErrorCode.LimitExceeded, $"A field name must not exceed {MaxTermBytes} bytes.");
        if (IndexField.Validate(Range.Field) is { } error) return error;
        if (!TypedBucket.IsTyped(Range.Bucket) && Key.ValidateBucket(Range.Bucket) is { } invalid) return invalid;
        if (Limit < 1 || Limit > (ReturnsCandidates ? MaxCandidates : MaxPageSize))
            return DynamoError.Invalid($"The page size must be 1 to {MaxPageSize}.");
        if (Range.From.Length > MaxTermBytes || Range.To.Length > MaxTermBytes)
            return new DynamoError(ErrorCode.LimitExceeded, $"A term must not exceed {MaxTermBytes} bytes.");
        if (Pattern.Length == 0) return null;
        return IndexField.IsInteger(Range.Field)
            ? DynamoError.Invalid("A regular expression cannot be used with an integer field.")
            : TermPattern.Compile(Pattern, out _);
    }
}

/// <summary>One page of results of a secondary index query, sorted by term and then by key, or in reverse.</summary>
/// <param name="Places">The matches. A key appears once per matching term.</param>
/// <param name="Last">Whether this is the final page.</param>
internal sealed record Matches(ImmutableArray<IndexPlace> Places, bool Last) : Outcome
{
    /// <summary>The payloads of the candidates, as far as the query has read them. This is not serialized.</summary>
    internal ImmutableArray<ReadOnlyMemory<byte>?> Payloads { private get; init; } = [];

    /// <summary>The state of <see cref="FindRequest.Collection"/>, or null. This is not serialized.</summary>
    /// <remarks>If it is set, that state was current during the query, and the places include all its terms.</remarks>
    internal UInt128? CollectionSum { get; init; }

    public override bool IsSuccess => true;

    public override string Sentence => $"{Places.Length} matches.";

    /// <summary>Returns a candidate's linearizably read payload, or null if the caller must read its key.</summary>
    internal ReadOnlyMemory<byte>? PayloadAt(int index) => Payloads.IsEmpty ? null : Payloads[index];

    public bool Equals(Matches? other) => other is not null && Last == other.Last && Places.AsSpan().SequenceEqual(other.Places.AsSpan());

    public override int GetHashCode() => Places.Length;
}
