using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The contexts of the puts in one batch, by which a put replaces an earlier put of its key.</summary>
/// <remarks>
/// Two puts with the same context would be concurrent even if sent in sequence. The later one is therefore sent with
/// the context that the earlier one returned. Thread-safe.
/// </remarks>
internal sealed class PutHistory
{
    // Bounds the memory of a batch that streams millions of puts.
    private const int MaxKeys = 100_000;

    private readonly Dictionary<Key, (ReadOnlyMemory<byte> Given, ReadOnlyMemory<byte> Returned)> _contexts = [];
    private readonly Queue<Key> _oldestFirst = new();

    /// <summary>Returns the context to send. A put that is based on a different read keeps its own.</summary>
    public ReadOnlyMemory<byte> ContextFor(Put put)
    {
        lock (_contexts)
        {
            return _contexts.TryGetValue(put.Key, out var earlier)
                && (put.Context.IsEmpty || put.Context.Span.SequenceEqual(earlier.Given.Span))
                ? earlier.Returned
                : put.Context;
        }
    }

    /// <summary>Records the context that a successful put returned.</summary>
    public void Add(Put put, ReadOnlyMemory<byte> returned)
    {
        lock (_contexts)
        {
            if (!_contexts.TryGetValue(put.Key, out var earlier)) _oldestFirst.Enqueue(put.Key);
            _contexts[put.Key] = (put.Context.IsEmpty ? earlier.Given : put.Context, returned);
            if (_oldestFirst.Count > MaxKeys) _contexts.Remove(_oldestFirst.Dequeue());
        }
    }
}
