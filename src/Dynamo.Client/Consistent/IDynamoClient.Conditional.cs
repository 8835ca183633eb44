namespace Dynamo.Client;

/// <content>Conditional writes and locks, which need a consistent bucket.</content>
public partial interface IDynamoClient
{
    /// <summary>Writes an object only if the key has no value. Of concurrent calls, at most one succeeds.</summary>
    /// <param name="bucket">A bucket of a consistent bucket type; see <see cref="BucketName.Of"/>.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The object, which must not be null.</param>
    /// <param name="options">The TTL and timeout, or null for the defaults. The quorums are ignored.</param>
    /// <param name="cancellationToken">Cancels the wait. The write may still take effect.</param>
    /// <returns>Whether the condition held, and if so the new version.</returns>
    /// <exception cref="DynamoException">
    /// The bucket is not consistent, or the write failed. If <see cref="DynamoException.MayTakeEffect"/> is true, the
    /// outcome is unknown. Otherwise the write was not applied and never will be.
    /// </exception>
    Task<ConditionalResult> TryCreateAsync<T>(
        string bucket, string key, T value, WriteOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <summary>Replaces an object, its metadata and its TTL only if the key is unchanged (compare-and-set).</summary>
    /// <param name="bucket">A bucket of a consistent bucket type; see <see cref="BucketName.Of"/>.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The object, which must not be null.</param>
    /// <param name="version">
    /// The <see cref="DynamoEntry{T}.Version"/> of a read or the <see cref="ConditionalResult.Version"/> of a write.
    /// The version of a key that was not found requires the key to be absent.
    /// </param>
    /// <param name="options">The TTL and timeout, or null for the defaults. The quorums are ignored.</param>
    /// <param name="cancellationToken">Cancels the wait. The write may still take effect.</param>
    /// <inheritdoc cref="TryCreateAsync{T}" path="/returns|/exception"/>
    Task<ConditionalResult> TryReplaceAsync<T>(
        string bucket, string key, T value, string version, WriteOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <summary>Deletes a key only if it is unchanged.</summary>
    /// <inheritdoc cref="TryReplaceAsync{T}"/>
    Task<ConditionalResult> TryDeleteAsync(
        string bucket, string key, string version, WriteOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <summary>Returns a distributed lock, without acquiring it or contacting the cluster.</summary>
    /// <param name="bucket">A bucket of a consistent bucket type; see <see cref="BucketName.Of"/>.</param>
    /// <param name="name">The lock's name, which is its key.</param>
    /// <param name="options">The duration and renewal interval, or null for the defaults.</param>
    /// <exception cref="ArgumentException">The bucket, the name or the options are invalid.</exception>
    DistributedLock CreateLock(string bucket, string name, LockOptions? options = null);
}
