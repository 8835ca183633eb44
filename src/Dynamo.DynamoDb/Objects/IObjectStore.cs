using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>An object in a listing.</summary>
/// <param name="Key">Its key, relative to the store's location.</param>
/// <param name="Size">Its size in bytes.</param>
/// <param name="ETag">A value that changes when the object is replaced.</param>
/// <param name="Modified">The time of its upload, by the storage's clock.</param>
internal sealed record StoredObject(string Key, long Size, string ETag, DateTimeOffset Modified);

/// <summary>The objects below a prefix of an S3 bucket, or in a directory. It is thread-safe.</summary>
/// <remarks>
/// Keys must satisfy <see cref="ObjectLocation.IsKey"/>. Failures throw <see cref="ObjectStoreException"/>. A missing
/// bucket or directory is a failure, and never looks empty.
/// </remarks>
internal interface IObjectStore
{
    /// <summary>The size of the largest object that <see cref="Get"/> returns.</summary>
    const int MaxBytes = 256 << 20;

    /// <summary>The location, for messages.</summary>
    string Location { get; }

    /// <summary>The clock for the pauses between retries.</summary>
    TimeProvider Time => TimeProvider.System;

    /// <summary>Creates or replaces an object, atomically and durably.</summary>
    Task Put(string key, ReadOnlyMemory<byte> content, CancellationToken cancel);

    /// <summary>Returns an object's content, or null if there is no such object.</summary>
    Task<byte[]?> Get(string key, CancellationToken cancel);

    /// <summary>Returns the objects whose keys start with a string, in any order.</summary>
    IAsyncEnumerable<StoredObject> List(string prefix, CancellationToken cancel);

    /// <summary>Returns the distinct first segments of the keys that have several, in any order.</summary>
    IAsyncEnumerable<string> ListDirectories(CancellationToken cancel);

    /// <summary>Deletes an object if it exists.</summary>
    Task Delete(string key, CancellationToken cancel);

    /// <summary>Returns a range, not empty, of an object that has not changed since it was listed.</summary>
    async Task<byte[]> GetRange(StoredObject listed, long offset, int count, CancellationToken cancel) =>
        await Get(listed.Key, cancel) is { } content && content.Length == listed.Size
            ? content.AsSpan((int)offset, count).ToArray()
            : throw ObjectStoreException.Changed(this, listed.Key);
}
