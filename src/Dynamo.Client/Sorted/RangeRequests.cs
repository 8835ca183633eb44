using System.Text;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>Converts a <see cref="RangeQuery"/> and its continuation to the protocol's request.</summary>
internal static class RangeRequests
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    /// <summary>Returns the request for the rest of a query, with a limit of one item.</summary>
    /// <exception cref="ArgumentException">An argument is invalid.</exception>
    public static RangeReadRequest Of(string bucket, RangeQuery query, string? continuation)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        ArgumentNullException.ThrowIfNull(query);
        if (!SortedBucket.Is(bucket))
            throw new ArgumentException(
                $"{TypedBucket.Show(bucket)} is not a sorted bucket. Name one with BucketName.Sorted.", nameof(bucket));
        var bounds = new SortBounds(Bytes(query.From), Bytes(query.To), Bytes(query.StartsWith))
        {
            ExcludeFrom = query.ExcludeFrom,
            ExcludeTo = query.ExcludeTo,
            IsDescending = query.Descending,
        };
        var error = Key.CreateSorted(bucket, Bytes(query.PartitionKey), [], out var partition) ?? bounds.Validate();
        if (error is not null) throw new ArgumentException(error.Message, nameof(query));
        if (!string.IsNullOrEmpty(continuation))
        {
            var after = RangeContinuation.Decode(partition, query.Descending, continuation)
                ?? throw new ArgumentException(
                    "The continuation is damaged or belongs to another query. Pass the previous page's Continuation "
                    + "unchanged, with the same bucket, partition key and direction, or pass null for the first page.",
                    nameof(continuation));
            bounds = bounds with { After = after };
        }

        return new RangeReadRequest(partition, bounds.ToRange(), Limit: 1);
    }

    /// <summary>Returns the continuation that resumes a query after a key.</summary>
    public static string ContinuationAfter(Key last, RangeQuery query) =>
        RangeContinuation.Encode(last, query.Descending, last.SortKey);

    private static byte[]? Bytes(string? text) => text is null ? null : StrictUtf8.GetBytes(text);
}
