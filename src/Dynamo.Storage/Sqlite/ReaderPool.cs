namespace Dynamo.Storage;

/// <summary>A pool of read-only connections, one per concurrent read. Thread-safe.</summary>
internal sealed class ReaderPool(string path, SqliteOptions options, LargeBodyCache? cache = null) : IDisposable
{
    private const int MaxIdle = 32;

    // A scan page takes milliseconds; the timeout keeps a hung disk from blocking shutdown.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);
    private readonly object _lock = new();
    private readonly Stack<ReaderConnection> _idle = [];
    private int _reading;
    private bool _closed;

    /// <summary>Runs a read on a pooled connection. The result must not refer to the connection.</summary>
    /// <exception cref="SqliteFailure">The database cannot be read.</exception>
    /// <exception cref="ObjectDisposedException">The store is closed.</exception>
    public T Read<T>(Func<ReaderConnection, T> read)
    {
        var connection = Rent();
        var succeeded = false;
        try
        {
            connection ??= new ReaderConnection(path, options, cache);
            var result = read(connection);
            succeeded = true;
            return result;
        }
        finally
        {
            Return(connection, succeeded);
        }
    }

    /// <summary>Closes all connections once the reads in flight have finished.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _closed = true;
            var until = Environment.TickCount64 + (long)DrainTimeout.TotalMilliseconds;
            while (_reading > 0 && until - Environment.TickCount64 is > 0 and var left) Monitor.Wait(_lock, (int)left);
            while (_idle.TryPop(out var connection)) connection.Dispose();
        }
    }

    // Returns null if the caller must open a new connection.
    private ReaderConnection? Rent()
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_closed, this);
            _reading++;
            return _idle.TryPop(out var connection) ? connection : null;
        }
    }

    // A connection is not reused after a failed read.
    private void Return(ReaderConnection? connection, bool succeeded)
    {
        lock (_lock)
        {
            if (succeeded && !_closed && _idle.Count < MaxIdle)
            {
                _idle.Push(connection!);
                _reading--;
                return;
            }
        }

        connection?.Dispose();
        lock (_lock)
        {
            _reading--;
            Monitor.PulseAll(_lock);
        }
    }
}
