using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>Optional parameters of S3 requests. Some servers reject them, so they are sent only on request.</summary>
/// <param name="BucketOwner">The account that must own the bucket.</param>
/// <param name="Encryption">The server-side encryption of new objects: <c>AES256</c> or <c>aws:kms</c>.</param>
/// <param name="KmsKeyId">The key for <c>aws:kms</c>.</param>
internal sealed record S3Headers(string? BucketOwner = null, string? Encryption = null, string? KmsKeyId = null);

/// <summary>The object storage of a node or a command. It is thread-safe, and the simulator replaces it.</summary>
/// <param name="s3">The S3 server; null if only directories can be opened.</param>
/// <param name="time">The clock for timeouts.</param>
internal class ObjectStorage(S3Settings? s3, TimeProvider time) : IDisposable
{
    // A node that does not use S3 never loads the SDK.
    private readonly Lazy<S3Connection> _connection = new(() => new S3Connection(s3!, time));

    public S3Settings? S3 => s3;

    /// <summary>The settings of off-site backups; null if they have no location.</summary>
    public OffsiteSettings? Offsite { get; init; }

    /// <summary>Returns the store at a location, without contacting it.</summary>
    /// <exception cref="ObjectStoreException">The configuration does not support the arguments.</exception>
    public virtual IObjectStore Open(ObjectLocation location, S3Headers? headers = null)
    {
        if (location.Bucket is not { } bucket) return new DirectoryStore(location.Path);
        if (s3 is null)
            throw new ObjectStoreException(ObjectFault.Rejected, $"{location} needs the setting dynamo.s3.endpoint.");
        if (!s3.Endpoint.IsFile) return new S3Store(_connection.Value, location, headers ?? new S3Headers());
        return headers?.Encryption is null
            ? new DirectoryStore(Path.Join(s3.Endpoint.LocalPath, bucket), location.KeyOf(""))
            : throw new ObjectStoreException(
                ObjectFault.Rejected, $"{s3.NameOf("endpoint")} is a directory, which has no server-side encryption.");
    }

    public void Dispose()
    {
        if (_connection.IsValueCreated) _connection.Value.Dispose();
        GC.SuppressFinalize(this);
    }
}
