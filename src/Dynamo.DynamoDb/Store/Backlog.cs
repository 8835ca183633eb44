namespace Dynamo.DynamoDb;

/// <summary>Requests that a job is to take up, at most one for each key. It is thread-safe.</summary>
/// <remarks>It is not stored, and drops what exceeds its capacity, so a routine pass must cover the same.</remarks>
internal sealed class Backlog<T>(int capacity)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Key, T> _requests = [];

    public bool TryAdd(Key key, T request)
    {
        lock (_lock) return _requests.Count < capacity && _requests.TryAdd(key, request);
    }

    public void Remove(Key key)
    {
        lock (_lock) _requests.Remove(key);
    }

    /// <summary>Drops the requests for buckets that are no longer in use, and returns the others.</summary>
    public List<T> Retain(Func<string, bool> isInUse)
    {
        lock (_lock)
        {
            foreach (var key in _requests.Keys.Where(key => !isInUse(key.Bucket))) _requests.Remove(key);
            return [.. _requests.Values];
        }
    }
}
