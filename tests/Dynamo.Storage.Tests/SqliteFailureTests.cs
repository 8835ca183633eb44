using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Full, read-only and locked disks: every write completes, reads continue, and the store recovers.</summary>
public sealed class SqliteFailureTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private volatile string _pragma = "";

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_full_disk_fails_writes_with_an_error_until_space_is_available()
    {
        using var engine = Open();
        engine.Store(Put(KeyOf(0), Stored(1, "before")), Put(HintOf(Ann, KeyOf(0), 1)));
        _pragma = "PRAGMA max_page_count = 1";
        var expected = $"The disk that holds {_folder.Database} is full.";
        var big = StoredBytes(1, new byte[100_000]);
        Assert.Equal(expected, engine.Write(Put(KeyOf(1), big), Put(HintOf(Bob, KeyOf(1), 2))).Error);
        Assert.Equal(expected, engine.Error);
        Assert.Equal(StoreReadStatus.Missing, engine.Read(P0, KeyOf(1)).Status);
        Assert.Equal([Ann], engine.HintOwners());
        Assert.Equal("before", TextOf(engine.Read(P0, KeyOf(0))));
        // A write that needs no new page still succeeds.
        engine.Store(Put(KeyOf(0), Stored(2, "during")));
        _pragma = "PRAGMA max_page_count = 1000000";
        engine.Store(Put(KeyOf(1), big));
        Assert.Null(engine.Error);
        Assert.Equal(new StoreCounts(2, 0, 1), engine.Counts());
    }

    [Fact]
    public void A_failed_checkpoint_is_retried_without_a_further_write()
    {
        var isFull = true;
        using var engine = SqliteEngine.Open(_folder.Options with
        {
            RedoLogBytes = 0,
            RetryInterval = TimeSpan.FromMilliseconds(1),
            BeforeCheckpoint = connection =>
            {
                if (Volatile.Read(ref isFull)) TransactionGate.FullDisk(connection);
            },
        });
        for (var i = 0; i < 60; i++) engine.Store(Put(KeyOf(i), StoredBytes(1, new byte[9000])));
        BlockUntil(() => engine.Error == $"The disk that holds {_folder.Database} is full.", WaitTimeout);
        Volatile.Write(ref isFull, false);
        BlockUntil(() => engine.Error is null, WaitTimeout);
    }

    [Fact]
    public void A_read_only_store_fails_writes_and_recovers_automatically_without_a_write()
    {
        using var healed = new ManualResetEventSlim();
        using var engine = Open(retryInterval: TimeSpan.FromMilliseconds(1), then: () =>
        {
            // Signals that a recovery probe has run after the store became writable.
            if (_pragma == "PRAGMA query_only = OFF") healed.Set();
        });
        engine.Store(Put(KeyOf(0), Stored(1)));
        _pragma = "PRAGMA query_only = ON";
        var error = engine.Write(Put(KeyOf(1), Stored(1))).Error;
        Assert.StartsWith(
            $"{_folder.Database} is read-only. The user {Environment.UserName} needs write access to "
            + $"{Path.GetDirectoryName(_folder.Database)} and its files",
            error);
        Assert.Equal(error, engine.Error);
        Assert.Equal(StoreReadStatus.Found, engine.Read(P0, KeyOf(0)).Status);
        _pragma = "PRAGMA query_only = OFF";
        Assert.True(healed.Wait(WaitTimeout));
        BlockUntil(() => engine.Error is null, WaitTimeout);
        Assert.Equal(new StoreCounts(1, 0, 1), engine.Counts());
    }

    [Fact]
    public void A_lock_of_another_program_fails_writes_until_it_is_gone()
    {
        using var engine = Open();
        engine.Store(Put(KeyOf(0), Stored(1)));
        using (var other = new Connection(_folder.Database, _folder.Options, readOnly: false))
        {
            other.Execute("BEGIN IMMEDIATE");
            Assert.Equal(
                $"{_folder.Database} is locked by another program.", engine.Write(Put(KeyOf(1), Stored(1))).Error);
            Assert.Equal(StoreReadStatus.Found, engine.Read(P0, KeyOf(0)).Status);
            Assert.Equal([KeyOf(0)], engine.Scan(P0, null, 9).Select(x => x.Key));
            other.Execute("ROLLBACK");
        }

        engine.Store(Put(KeyOf(1), Stored(1)));
        Assert.Null(engine.Error);
    }

    [Fact]
    public void A_store_locked_exclusively_by_another_program_cannot_be_opened()
    {
        Open().Dispose();
        using var other = new Connection(_folder.Database, _folder.Options, readOnly: false);
        other.Execute("PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE");
        Assert.Equal($"{_folder.Database} is locked by another program.",
            Assert.Throws<StorageOpenException>(() => Open()).Message);
    }

    [Fact]
    public void A_broken_connection_is_reopened()
    {
        var failures = new Queue<int>(
            [SQLitePCL.raw.SQLITE_IOERR, SQLitePCL.raw.SQLITE_CORRUPT, SQLitePCL.raw.SQLITE_NOMEM]);
        var connections = new HashSet<SqliteHandle>(ReferenceEqualityComparer.Instance);
        using var engine = SqliteEngine.Open(_folder.Options with
        {
            RetryInterval = TimeSpan.FromDays(1),
            BeforeTransaction = connection =>
            {
                connections.Add(connection);
                if (failures.TryDequeue(out var code)) throw new SqliteFailure(code, "planted");
            },
        });
        var errors = Enumerable.Range(0, 3).Select(i => engine.Write(Put(KeyOf(i), Stored(1))).Error).ToList();
        Assert.StartsWith($"I/O error on the disk that holds {_folder.Database}: planted", errors[0]);
        Assert.StartsWith($"{_folder.Database} is damaged: planted", errors[1]);
        Assert.Equal("SQLite ran out of memory.", errors[2]);
        engine.Store(Put(KeyOf(9), Stored(1)));
        Assert.Equal(3, connections.Count);
        Assert.Equal([KeyOf(9)], engine.Scan(P0, null, 9).Select(x => x.Key));
    }

    [Fact]
    public void A_callback_that_throws_does_not_affect_other_writes()
    {
        using var engine = Open();
        engine.Enqueue([Put(KeyOf(0), Stored(1))], _ => throw new InvalidOperationException("planted"));
        engine.Store(Put(KeyOf(1), Stored(1)));
        Assert.Equal("A write's completion callback failed: planted", engine.Error);
        Assert.Equal(2, engine.Counts().Records);
    }

    private SqliteEngine Open(TimeSpan? retryInterval = null, Action? then = null)
    {
        return SqliteEngine.Open(_folder.Options with
        {
            LockTimeout = TimeSpan.FromMilliseconds(20),
            RetryInterval = retryInterval ?? TimeSpan.FromDays(1),
            BeforeTransaction = BeforeTransaction,
        });

        void BeforeTransaction(SqliteHandle connection)
        {
            if (_pragma.Length > 0) connection.Execute(_pragma);
            then?.Invoke();
        }
    }
}
