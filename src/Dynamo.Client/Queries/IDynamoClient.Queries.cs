namespace Dynamo.Client;

/// <content>Secondary index queries.</content>
public partial interface IDynamoClient
{
    /// <summary>Streams the objects that match a query, in its order, once per matching term.</summary>
    /// <remarks>
    /// Objects are read on demand, several at a time, and those that no longer match are skipped. Results are not a
    /// snapshot: concurrent writes may or may not appear.
    /// </remarks>
    /// <param name="bucket">The bucket.</param>
    /// <param name="query">The query.</param>
    /// <param name="cancellationToken">Cancels the query.</param>
    /// <exception cref="DynamoException">The query or the read of an object failed.</exception>
    /// <exception cref="FormatException">A matching object cannot be deserialized as this type.</exception>
    /// <exception cref="InvalidOperationException">The index is not registered in the client's options.</exception>
    /// <exception cref="ArgumentException">The query's values do not match the index's types.</exception>
    IAsyncEnumerable<DynamoEntry<T>> FindAsync<T>(
        string bucket, IndexQuery query, CancellationToken cancellationToken = default);

    /// <summary>Returns one page of the objects that match a query.</summary>
    /// <remarks>
    /// Every page costs about the same, and only the last one can be short. An object whose term changes between two
    /// pages may appear twice or not at all.
    /// </remarks>
    /// <param name="bucket">The bucket.</param>
    /// <param name="query">The query.</param>
    /// <param name="pageSize">The maximum number of results, 1 to 1,000. It may differ from page to page.</param>
    /// <param name="continuation">The previous page's continuation, or null or empty for the first page.</param>
    /// <param name="cancellationToken">Cancels the query.</param>
    /// <exception cref="DynamoException">The query or the read of an object failed.</exception>
    /// <exception cref="FormatException">A matching object cannot be deserialized as this type.</exception>
    /// <exception cref="InvalidOperationException">The index is not registered in the client's options.</exception>
    /// <exception cref="ArgumentException">
    /// The query, the page size or the continuation is invalid. For the last two,
    /// <see cref="ArgumentException.ParamName"/> names the parameter.
    /// </exception>
    Task<DynamoPage<DynamoEntry<T>>> FindPageAsync<T>(
        string bucket, IndexQuery query, int pageSize, string? continuation = null,
        CancellationToken cancellationToken = default);

    /// <summary>Returns one page of the keys that match a query, without reading their objects.</summary>
    /// <remarks>Pass <see cref="IndexQuery.Keys"/> to page through all the keys of a bucket.</remarks>
    /// <param name="bucket">The bucket.</param>
    /// <param name="query">The query.</param>
    /// <param name="pageSize">The maximum number of keys, 1 to 1,000. It may differ from page to page.</param>
    /// <param name="continuation">The previous page's continuation, or null or empty for the first page.</param>
    /// <param name="cancellationToken">Cancels the query.</param>
    /// <exception cref="DynamoException">The query failed.</exception>
    /// <exception cref="InvalidOperationException">The index is not registered in the client's options.</exception>
    /// <exception cref="ArgumentException">The query, the page size or the continuation is invalid.</exception>
    Task<DynamoPage<string>> FindKeysPageAsync(
        string bucket, IndexQuery query, int pageSize, string? continuation = null,
        CancellationToken cancellationToken = default);
}
