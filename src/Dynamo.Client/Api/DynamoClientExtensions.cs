namespace Dynamo.Client;

/// <summary>Overloads of the <see cref="IDynamoClient"/> methods that take a token but no options.</summary>
public static class DynamoClientExtensions
{
    /// <inheritdoc cref="IDynamoClient.ReadAsync{T}"/>
    public static Task<T?> ReadAsync<T>(
        this IDynamoClient client, string bucket, string key, CancellationToken cancellationToken) =>
        client.ReadAsync<T>(bucket, key, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.ReadEntryAsync{T}"/>
    public static Task<DynamoEntry<T>> ReadEntryAsync<T>(
        this IDynamoClient client, string bucket, string key, CancellationToken cancellationToken) =>
        client.ReadEntryAsync<T>(bucket, key, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.WriteAsync{T}"/>
    public static Task WriteAsync<T>(
        this IDynamoClient client, string bucket, string key, T value, CancellationToken cancellationToken) =>
        client.WriteAsync(bucket, key, value, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.UpdateAsync{T}"/>
    public static Task<T?> UpdateAsync<T>(
        this IDynamoClient client, string bucket, string key, Func<T?, T?> change,
        CancellationToken cancellationToken) =>
        client.UpdateAsync(bucket, key, change, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.DeleteAsync"/>
    public static Task DeleteAsync(
        this IDynamoClient client, string bucket, string key, CancellationToken cancellationToken) =>
        client.DeleteAsync(bucket, key, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.TryCreateAsync{T}"/>
    public static Task<ConditionalResult> TryCreateAsync<T>(
        this IDynamoClient client, string bucket, string key, T value, CancellationToken cancellationToken) =>
        client.TryCreateAsync(bucket, key, value, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.TryReplaceAsync{T}"/>
    public static Task<ConditionalResult> TryReplaceAsync<T>(
        this IDynamoClient client, string bucket, string key, T value, string version,
        CancellationToken cancellationToken) =>
        client.TryReplaceAsync(bucket, key, value, version, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.TryDeleteAsync"/>
    public static Task<ConditionalResult> TryDeleteAsync(
        this IDynamoClient client, string bucket, string key, string version, CancellationToken cancellationToken) =>
        client.TryDeleteAsync(bucket, key, version, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.ReadManyAsync{T}"/>
    public static Task<IReadOnlyList<KeyResult<T>>> ReadManyAsync<T>(
        this IDynamoClient client, string bucket, IEnumerable<string> keys, CancellationToken cancellationToken) =>
        client.ReadManyAsync<T>(bucket, keys, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.WriteManyAsync{T}"/>
    public static Task<IReadOnlyList<KeyResult>> WriteManyAsync<T>(
        this IDynamoClient client, string bucket, IEnumerable<KeyValuePair<string, T>> values,
        CancellationToken cancellationToken) =>
        client.WriteManyAsync(bucket, values, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.TransactAsync"/>
    public static Task TransactAsync(
        this IDynamoClient client, IEnumerable<(string Bucket, string Key)> keys, Action<ITransactionContext> body,
        CancellationToken cancellationToken) =>
        client.TransactAsync(keys, body, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.TransactAsync{TResult}"/>
    public static Task<TResult> TransactAsync<TResult>(
        this IDynamoClient client, IEnumerable<(string Bucket, string Key)> keys,
        Func<ITransactionContext, TResult> body, CancellationToken cancellationToken) =>
        client.TransactAsync(keys, body, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.TryCommitAsync"/>
    public static Task<TransactionResult> TryCommitAsync(
        this IDynamoClient client, DynamoTransaction transaction, CancellationToken cancellationToken) =>
        client.TryCommitAsync(transaction, null, cancellationToken);

    /// <inheritdoc cref="IDynamoClient.ReadTogetherAsync"/>
    public static Task<IDynamoSnapshot> ReadTogetherAsync(
        this IDynamoClient client, IEnumerable<(string Bucket, string Key)> keys, CancellationToken cancellationToken) =>
        client.ReadTogetherAsync(keys, null, cancellationToken);
}
