using Dynamo.Core;

namespace Dynamo.Storage.Tests;

/// <summary>Helpers for calling a storage engine from tests.</summary>
internal static class Engines
{
    // Long enough for any machine, so only a failing test reaches it.
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Writes and waits for the result.</summary>
    public static WriteResult Write(this IStorageEngine engine, params StoreChange[] changes)
    {
        var result = engine.Start(changes);
        Assert.True(result.Wait(WaitTimeout), "The write did not complete.");
        return result.Result;
    }

    /// <summary>Writes without waiting.</summary>
    public static Task<WriteResult> Start(this IStorageEngine engine, params StoreChange[] changes)
    {
        var result = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        // SetResult rather than TrySetResult, so that a second completion throws.
        engine.Enqueue(changes, result.SetResult);
        return result.Task;
    }

    /// <summary>Writes and expects it to be durable.</summary>
    public static void Store(this IStorageEngine engine, params StoreChange[] changes) =>
        Assert.Null(engine.Write(changes).Error);

    /// <summary>Reads the rows of a CRDT page by page. A corrupt row has a null record.</summary>
    public static List<(Key Key, Core.Record? Record)> RowsOf(this IStorageEngine engine, PartitionId partition, Key whole, int limit = 2)
    {
        var rows = new List<(Key Key, Core.Record? Record)>();
        var isMore = true;
        while (isMore)
        {
            var before = rows.Count;
            isMore = engine.ReadRows(partition, whole, before == 0 ? null : rows[^1].Key, limit, Take);
            Assert.InRange(rows.Count - before, isMore ? 1 : 0, limit);
        }

        return rows;

        void Take(ReadOnlySpan<byte> name, ReadOnlySpan<byte> record)
        {
            Assert.True(Key.TryRead(whole.BucketUtf8, name, out var key));
            var read = Core.Record.Empty;
            Assert.True(record.IsEmpty || RecordCodec.TryRead(record.ToArray(), out read));
            rows.Add((key, record.IsEmpty ? null : read));
        }
    }

    public static StoreChange Put(Key key, StoredRecord stored, PartitionId partition = default) =>
        new StoreChange.PutRecord(partition, key, stored);

    public static StoreChange Remove(Key key, PartitionId partition = default) =>
        new StoreChange.RemoveRecord(partition, key);

    public static StoreChange Put(Hint hint) => new StoreChange.PutHint(hint);

    public static StoreChange Remove(Hint hint) => new StoreChange.RemoveHint(hint.Owner, hint.Key, hint.Stamp);
}

/// <summary>A temporary directory that is deleted on disposal.</summary>
/// <param name="isEncrypted">Whether its store is encrypted, with <see cref="KeyFile.SharedDataKey"/>.</param>
internal sealed class TempFolder(bool isEncrypted = false) : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("dynamo-storage-").FullName;

    public string Database => Options.Database;

    public SqliteOptions Options => new() { Folder = Path, DataKey = isEncrypted ? KeyFile.SharedDataKey : null };

    /// <summary>Salvages the store, keeping all rows unless specified otherwise.</summary>
    public SalvageReport? Salvage(bool keepsAll = true)
    {
        using var keys = isEncrypted ? new KeyFile(KeyFile.Shared) : null;
        return StoreSalvage.Run(Path, keepsAll, keys?.Path);
    }

    /// <summary>Copies the files of an open store, as a crash would leave them. Its writer must be paused.</summary>
    /// <remarks>The database comes first, so the write-ahead log has every page of a concurrent checkpoint.</remarks>
    public void CopyStoreTo(TempFolder target)
    {
        foreach (var file in Directory.GetFiles(Path, SqliteEngine.FileName + "*").Order(StringComparer.Ordinal))
        {
            if (file.EndsWith("-shm", StringComparison.Ordinal)) continue;
            using var from = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var to = File.Create(System.IO.Path.Combine(target.Path, System.IO.Path.GetFileName(file)));
            from.CopyTo(to);
        }
    }

    /// <summary>Returns the files that a crash would leave once the engine's queued writes have completed.</summary>
    public TempFolder AfterCrashOf(SqliteEngine engine)
    {
        var (crashed, copied) = (new TempFolder(isEncrypted), new TaskCompletionSource());
        engine.Enqueue([], _ =>
        {
            CopyStoreTo(crashed);
            copied.SetResult();
        });
        Assert.True(copied.Task.Wait(Engines.WaitTimeout), "The files were not copied.");
        return crashed;
    }

    public void Dispose()
    {
        try
        {
            Directory.Delete(Path, recursive: true);
        }
        catch (IOException)
        {
            // Windows keeps files that a dying child still holds; the folder is in the temporary directory anyway.
        }
    }
}

/// <summary>Blocks the writer thread before each transaction until the test releases it.</summary>
internal sealed class TransactionGate
{
    private readonly object _lock = new();
    private int _outstanding;
    private bool _isWaiting, _permit, _open;
    private Action<SqliteHandle>? _fault;

    /// <summary>For <see cref="SqliteOptions.BeforeTransaction"/>.</summary>
    public void Pass(SqliteHandle connection)
    {
        lock (_lock)
        {
            _isWaiting = true;
            Monitor.PulseAll(_lock);
            while (!_open && !_permit) Monitor.Wait(_lock);
            (_isWaiting, _permit) = (false, false);
        }

        // No lock is needed, because the test thread is waiting.
        var fault = _fault;
        _fault = null;
        fault?.Invoke(connection);
    }

    /// <summary>Makes the transaction fail before it begins.</summary>
    public static void FullDisk(SqliteHandle connection) =>
        throw new SqliteFailure(SQLitePCL.raw.SQLITE_FULL, "planted");

    /// <summary>Makes the transaction fail at commit, after all its statements have run.</summary>
    public static void FailCommit(SqliteHandle connection)
    {
        var shouldFail = true;
        SQLitePCL.raw.sqlite3_commit_hook(((PlainHandle)connection).Raw, _ =>
        {
            var result = shouldFail ? 1 : 0;
            shouldFail = false;
            return result;
        }, null!);
    }

    /// <summary>Enqueues a write and counts it as outstanding until it completes.</summary>
    public void Enqueue(
        IStorageEngine engine, IReadOnlyList<StoreChange> changes, Action<WriteResult> done, long? asOf = null)
    {
        lock (_lock) _outstanding++;
        engine.Enqueue(changes, result =>
        {
            lock (_lock)
            {
                done(result);
                _outstanding--;
                Monitor.PulseAll(_lock);
            }
        }, asOf);
    }

    /// <summary>Waits until the writer is blocked at the gate or no write is outstanding.</summary>
    public void AwaitArrival()
    {
        lock (_lock) Await(() => _isWaiting || _outstanding == 0);
    }

    /// <summary>Lets one transaction run, optionally with a fault, and waits until its writes complete.</summary>
    public void Step(Action<SqliteHandle>? fault = null)
    {
        lock (_lock)
        {
            Await(() => _isWaiting || _outstanding == 0);
            if (!_isWaiting) return;
            (_isWaiting, _permit, _fault) = (false, true, fault);
            Monitor.PulseAll(_lock);
            Await(() => _isWaiting || _outstanding == 0);
        }
    }

    /// <summary>Opens the gate permanently.</summary>
    public void Open()
    {
        lock (_lock)
        {
            _open = true;
            Monitor.PulseAll(_lock);
        }
    }

    private void Await(Func<bool> condition)
    {
        while (!condition()) Assert.True(Monitor.Wait(_lock, Engines.WaitTimeout), "The writer thread hangs.");
    }
}
