namespace Dynamo.Client;

/// <summary>The state of several keys at one instant. Its methods do not contact the cluster.</summary>
public interface IDynamoSnapshot
{
    /// <summary>Returns an object, or <c>default</c> (null for reference types) if the key was not found.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">One of the keys that were read.</param>
    /// <exception cref="KeyNotFoundException">The key is not one of those that were read.</exception>
    /// <exception cref="FormatException">The stored value cannot be deserialized as this type.</exception>
    T? Read<T>(string bucket, string key);

    /// <summary>Returns an object together with its version and expiry time.</summary>
    /// <inheritdoc cref="Read{T}"/>
    DynamoEntry<T> ReadEntry<T>(string bucket, string key);
}

/// <summary>The keys that a function of <c>TransactAsync</c> has been given, and the changes that it makes.</summary>
/// <remarks>
/// Changes are committed together after the function has returned. Until then, reads return the function's own changes,
/// with the version and expiry time that the key had. A context must not be used after its function has returned.
/// </remarks>
public interface ITransactionContext : IDynamoSnapshot
{
    /// <summary>Writes an object.</summary>
    /// <remarks>
    /// A key that was read keeps its metadata and expiry time, as in <see cref="IDynamoClient.UpdateAsync{T}"/>. Any
    /// other key is overwritten without a condition.
    /// </remarks>
    /// <param name="bucket">The bucket, in the same consistent type as the keys that were read.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The object, which must not be null.</param>
    /// <param name="ttl">A new time to live, or null for the one in the call's options.</param>
    void Write<T>(string bucket, string key, T value, TimeSpan? ttl = null);

    /// <summary>Deletes a key.</summary>
    /// <inheritdoc cref="Write{T}" path="/param[@name='bucket' or @name='key']"/>
    void Delete(string bucket, string key);
}
