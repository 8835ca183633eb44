namespace Dynamo.Core.Consensus;

/// <summary>A value for each of the most recently added keys. It keeps one to two generations of them.</summary>
internal sealed class RecentKeys<T>(int generationSize)
    where T : struct
{
    private Dictionary<Key, T> _recent = [], _older = [];

    /// <summary>Returns a key's value, or the default if it is unknown.</summary>
    public T Of(Key key) => _recent.TryGetValue(key, out var value) ? value : _older.GetValueOrDefault(key);

    public void Set(Key key, T value)
    {
        if (_recent.Count == generationSize)
        {
            _older = _recent;
            _recent = [];
        }

        _recent[key] = value;
    }

    public void Remove(Key key)
    {
        _recent.Remove(key);
        _older.Remove(key);
    }
}
