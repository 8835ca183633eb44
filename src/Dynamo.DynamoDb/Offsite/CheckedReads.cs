using System.Globalization;

namespace Dynamo.DynamoDb;

/// <summary>Tells a damaged object from a faulty response.</summary>
internal static class CheckedReads
{
    /// <summary>Returns an object's decoded content.</summary>
    /// <param name="store">The storage.</param>
    /// <param name="key">The object's key.</param>
    /// <param name="decode">Returns null for the wrong content.</param>
    /// <param name="cancel">Stops the attempts.</param>
    /// <exception cref="DamagedObjectException">Several reads have failed, but listings work.</exception>
    public static Task<byte[]> GetChecked(
        this IObjectStore store, string key, Func<byte[], byte[]?> decode, CancellationToken cancel)
    {
        var isContradicted = false;
        return RetryLoop.Run(store.Time, Read, LimitOf, cancel);

        async Task<byte[]> Read()
        {
            try
            {
                var bytes = await store.Get(key, cancel);
                if (bytes is not null && decode(bytes) is { } content) return content;
                var listed = await store.List(key, cancel).FirstOrDefaultAsync(found => found.Key == key, cancel);
                isContradicted = listed?.Size != bytes?.Length;
                throw DamagedObjectException.Of(store, key, bytes);
            }
            catch (ObjectStoreException error) when (error.Fault == ObjectFault.Archived)
            {
                throw new DamagedObjectException(store, key, "in an archive storage class, and must be restored there")
                {
                    IsArchived = true,
                };
            }
        }

        TimeSpan? LimitOf(Exception error) =>
            error is not DamagedObjectException && !TaskFailure.IsTransient(error) ? null
            : isContradicted ? RetryLoop.Limit
            : TimeSpan.Zero;
    }

    /// <summary>Reads an object once. Returns null if it is missing or archived.</summary>
    public static async Task<byte[]?> GetUnlessArchived(this IObjectStore store, string key, CancellationToken cancel)
    {
        try
        {
            return await store.Get(key, cancel);
        }
        catch (ObjectStoreException error) when (error.Fault == ObjectFault.Archived)
        {
            return null;
        }
    }
}

/// <summary>A failure of off-site backups that a retry does not fix.</summary>
internal class OffsiteException(string message) : IOException(message);

/// <summary>The report of an object that is missing, archived or has the wrong content.</summary>
internal sealed class DamagedObjectException(IObjectStore store, string key, string state)
    : OffsiteException($"The object {store.Location}/{key} is {state}.")
{
    /// <summary>The ids of the restored tables that need the object, or null for all.</summary>
    public IReadOnlyCollection<string>? TableIds { get; set; }

    /// <summary>Whether the object is intact as far as is known, but has to be retrieved from an archive.</summary>
    public bool IsArchived { get; init; }

    /// <summary>The round in the object's name, or 0. No earlier commit depends on the object.</summary>
    public long Round => key.Split('/', '-') is [_, "data" or "commits", var round, ..]
        ? long.Parse(round, CultureInfo.InvariantCulture)
        : 0;

    /// <summary>Returns the report of the wrong content, or for null of a missing object.</summary>
    public static DamagedObjectException Of(IObjectStore store, string key, byte[]? content) =>
        new(store, key, content is null ? "missing" : "truncated or altered");
}
