using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>
/// Per-key locks that make one client's updates of a key run in sequence. Concurrent updates would each read and merge
/// the siblings of all the others, and a few hundred of them would time out.
/// </summary>
internal sealed class KeyUpdateLocks
{
    private readonly Dictionary<Key, KeyLock> _locks = [];

    /// <summary>Waits for a key's lock, but proceeds without it after the timeout.</summary>
    /// <remarks>The holder may be waiting for an unreachable node, or even for this very update.</remarks>
    /// <returns>A handle to dispose when the update is complete.</returns>
    public async Task<IDisposable> Acquire(Key key, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var handle = new Handle(this, key, AddReference(key));
        try
        {
            handle.IsAcquired = await handle.KeyLock.Semaphore.WaitAsync(timeout, cancellationToken)
                .ConfigureAwait(false);
            return handle;
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    private KeyLock AddReference(Key key)
    {
        lock (_locks)
        {
            if (!_locks.TryGetValue(key, out var keyLock)) _locks.Add(key, keyLock = new KeyLock());
            keyLock.ReferenceCount++;
            return keyLock;
        }
    }

    private void RemoveReference(Key key, KeyLock keyLock)
    {
        lock (_locks)
        {
            if (--keyLock.ReferenceCount > 0) return;
            _locks.Remove(key);
        }

        keyLock.Semaphore.Dispose();
    }

    private sealed class KeyLock
    {
        public SemaphoreSlim Semaphore { get; } = new(1, 1);

        public int ReferenceCount { get; set; }
    }

    private sealed class Handle(KeyUpdateLocks locks, Key key, KeyLock keyLock) : IDisposable
    {
        public KeyLock KeyLock => keyLock;

        public bool IsAcquired { get; set; }

        public void Dispose()
        {
            if (IsAcquired) keyLock.Semaphore.Release();
            locks.RemoveReference(key, keyLock);
        }
    }
}
