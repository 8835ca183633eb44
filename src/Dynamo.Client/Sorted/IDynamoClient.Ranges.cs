namespace Dynamo.Client;

/// <content>Range reads of sorted buckets.</content>
public partial interface IDynamoClient
{
    /// <summary>Streams the objects of one partition key, in the order of their sort keys.</summary>
    /// <remarks>
    /// Each object is read linearizably, and none that exists throughout the read is missed. Results are not a
    /// snapshot: concurrent writes may or may not appear. The timeout applies to each page that is fetched.
    /// </remarks>
    /// <param name="bucket">A sorted bucket; see <see cref="BucketName.Sorted"/>.</param>
    /// <param name="query">The partition key, range and direction.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="DynamoException">The read failed, and the objects returned so far are incomplete.</exception>
    /// <exception cref="FormatException">A stored value cannot be deserialized as this type.</exception>
    /// <exception cref="ArgumentException">The bucket is not sorted, or the query is invalid.</exception>
    IAsyncEnumerable<DynamoEntry<T>> ReadRangeAsync<T>(
        string bucket, RangeQuery query, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ReadRangeAsync)}.");

    /// <summary>Returns one page of the objects of one partition key, in the order of their sort keys.</summary>
    /// <remarks>Every page costs about the same, and only the last one can be short.</remarks>
    /// <param name="bucket">A sorted bucket; see <see cref="BucketName.Sorted"/>.</param>
    /// <param name="query">The partition key, range and direction.</param>
    /// <param name="pageSize">The maximum number of objects, 1 to 1,000. It may differ from page to page.</param>
    /// <param name="continuation">The previous page's continuation, or null or empty for the first page.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="DynamoException">The read failed.</exception>
    /// <exception cref="FormatException">A stored value cannot be deserialized as this type.</exception>
    /// <exception cref="ArgumentException">
    /// The bucket is not sorted, or the query, the page size or the continuation is invalid.
    /// <see cref="ArgumentException.ParamName"/> names the parameter.
    /// </exception>
    Task<DynamoPage<DynamoEntry<T>>> ReadRangePageAsync<T>(
        string bucket, RangeQuery query, int pageSize, string? continuation = null,
        CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ReadRangePageAsync)}.");
}
