namespace Dynamo.Storage;

/// <summary>Runs the <see cref="Writer"/> thread's transactions, and reconnects after a failure.</summary>
/// <remarks>Methods that return a string return the error message, or null once the transaction is durable.</remarks>
internal sealed class TransactionRunner : IDisposable
{
    // Partition sizes are estimates, and saving them in every commit would cost an extra page.
    private const int CommitsPerSave = 1024;

    private readonly string _path;
    private readonly SqliteOptions _options;
    private readonly PartitionSizes _sizes;
    private readonly RowCache _cache;
    private readonly Func<long> _nextLargeId;
    private readonly Checkpointer _checkpointer;
    private WriterConnection? _connection;
    private long _records, _tombstones, _commits;
    private volatile string? _error;

    public TransactionRunner(
        string path, SqliteOptions options, PartitionSizes sizes, RowCache cache, Func<long> nextLargeId)
    {
        (_path, _options, _sizes, _cache, _nextLargeId) = (path, options, sizes, cache, nextLargeId);
        _connection = new WriterConnection(path, options, cache, nextLargeId);
        _records = _connection.Number("SELECT records FROM tally");
        _tombstones = _connection.Number("SELECT tombstones FROM tally");
        _checkpointer = new Checkpointer(path, options);
    }

    /// <summary>The error of the last batch or probe, or null if it succeeded.</summary>
    public string? Error => _error;

    /// <inheritdoc cref="Checkpointer.Error"/>
    public string? CheckpointError => _checkpointer.Error;

    /// <summary>The number of committed records, and how many of them are tombstones.</summary>
    public (long Records, long Tombstones) Counts => (Volatile.Read(ref _records), Volatile.Read(ref _tombstones));

    /// <summary>Commits a batch, skipping the changes that a later one in the batch replaces.</summary>
    public string? Commit(List<QueuedWrite> batch, Overlay overlay) => _error = Attempt(connection =>
    {
        var last = batch[^1].Number;
        connection.Begin();
        foreach (var write in batch)
            foreach (var change in write.Changes)
                if (!overlay.IsOverwritten(change, last)) connection.Apply(change);
        if (++_commits % CommitsPerSave == 0) connection.SaveSizes(_sizes.TakeUnsaved());
        CommitAndCount(connection);
    });

    /// <summary>Runs maintenance in a transaction. A failure does not set <see cref="Error"/>.</summary>
    public string? Run(Action<WriterConnection> work) => Attempt(connection =>
    {
        connection.Begin();
        work(connection);
        CommitAndCount(connection);
    });

    /// <summary>Tests whether the disk accepts writes, and updates <see cref="Error"/>.</summary>
    public void Probe() => _error = Attempt(static connection => connection.Probe());

    /// <summary>Saves the partition sizes at shutdown. A failure is harmless: the next start corrects them.</summary>
    public void SaveSizes()
    {
        if (_connection is not { } connection || _error is not null) return;
        try
        {
            connection.Begin();
            connection.SaveSizes(_sizes.TakeUnsaved());
            connection.Commit();
        }
        catch (SqliteFailure)
        {
            connection.TryRollback();
        }
    }

    public void StopCheckpoints() => _checkpointer.Dispose();

    /// <summary>Closes the connection. Call <see cref="StopCheckpoints"/> first.</summary>
    public void Dispose() => _connection?.Dispose();

    private void CommitAndCount(WriterConnection connection)
    {
        var (records, tombstones) = connection.Commit();
        _sizes.Add(connection.SizeDeltas);
        Volatile.Write(ref _records, _records + records);
        Volatile.Write(ref _tombstones, _tombstones + tombstones);
    }

    private string? Attempt(Action<WriterConnection> transaction)
    {
        try
        {
            var connection = _connection ??= new WriterConnection(_path, _options, _cache, _nextLargeId);
            _checkpointer.Finish(connection);
            _options.BeforeTransaction?.Invoke(connection.Handle);
            transaction(connection);
            _checkpointer.Wrote(connection.TakePagesWritten());
            return null;
        }
        catch (SqliteFailure e)
        {
            RollBack(disconnect: e.NeedsNewConnection);
            return e.Describe(_path);
        }
#pragma warning disable CA1031 // Any other exception is a bug, but the thread must survive and complete the batch.
        catch (Exception e)
        {
            RollBack(disconnect: true);
            return $"A write to {_path} failed unexpectedly: {e.Message}";
        }
#pragma warning restore CA1031
    }

    private void RollBack(bool disconnect)
    {
        _cache.Clear();
        if (_connection is null || (_connection.TryRollback() && !disconnect)) return;
        _connection.Dispose();
        _connection = null;
    }
}
