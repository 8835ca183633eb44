namespace Dynamo.Persistence;

/// <summary>A thread-safe cache by persistence ID that keeps the most recently stored 16 to 32 MiB.</summary>
/// <param name="sizeOf">Returns the bytes that a value holds in addition to a fixed overhead.</param>
internal sealed class RecentCache<T>(Func<T, int> sizeOf) where T : class
{
    private const int GenerationBytes = 16 << 20, EntryOverhead = 512;

    private readonly Lock _gate = new();
    private Dictionary<string, T> _current = [], _previous = [];
    private long _currentBytes;

    public T? Find(string id)
    {
        lock (_gate) return _current.GetValueOrDefault(id) ?? _previous.GetValueOrDefault(id);
    }

    public void Store(string id, T value)
    {
        lock (_gate)
        {
            Remove(id);
            if (_currentBytes >= GenerationBytes)
            {
                _previous = _current;
                _current = [];
                _currentBytes = 0;
            }

            _current[id] = value;
            _currentBytes += EntryOverhead + sizeOf(value);
        }
    }

    /// <summary>Removes a value and returns it, or null if there is none.</summary>
    public T? Remove(string id)
    {
        lock (_gate)
        {
            if (!_current.Remove(id, out var value)) return _previous.Remove(id, out value) ? value : null;
            _currentBytes -= EntryOverhead + sizeOf(value);
            return value;
        }
    }
}
