using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>A conversion must keep its source until the result is complete.</summary>
[Trait("Speed", "Slow")]
public sealed class ConversionOnFullDiskTests : IDisposable
{
    private const int ValueBytes = 400_000;

    private readonly PersistenceFixture _store = new();
    private readonly TempFolder _disk = new();

    public void Dispose()
    {
        _store.Dispose();
        _disk.Dispose();
    }

    // The first partition fills the export's write-ahead log, which is checkpointed and restarted during the small
    // ones. The last partition then fits in that log, so every commit succeeds, but the database cannot grow by it.
    [TmpfsFact]
    public async Task A_switch_to_SQLite_whose_last_checkpoint_fails_keeps_every_row()
    {
        const int SmallPartitions = 400;
        StoreChange[] rows =
        [
            .. Enumerable.Range(0, 43).Select(static i => Put(KeyOf(i), Large(), P0)),
            .. Enumerable.Range(1, SmallPartitions).Select(static i => Put(KeyOf(i), Stored(1), new(i))),
            .. Enumerable.Range(0, 30).Select(static i => Put(KeyOf(i), Large(), new(SmallPartitions + 1))),
        ];
        Assert.True(TmpfsFactAttribute.Run("mount", "-t", "tmpfs", "-o", "size=40m", "dynamo-test", _disk.Path));
        try
        {
            // The journal is on another disk, as with a database server.
            var options = _store.SharedWith(_disk);
            using (var engine = PersistenceFixture.Open(options)) engine.Store(rows);

            var error = await Xunit.Record.ExceptionAsync(() => PersistenceStartup.ConvertToSqlite(options));
            Assert.True(TmpfsFactAttribute.Run("mount", "-o", "remount,size=100m", _disk.Path));
            if (error is not null) await PersistenceStartup.ConvertToSqlite(options);

            using var converted = SqliteEngine.Open(_disk.Options);
            Assert.All(rows.Cast<StoreChange.PutRecord>(), row =>
                Assert.Equal(row.Stored, converted.Read(row.Partition, row.Key).Stored));
            Assert.Contains("is full", Assert.IsType<StorageOpenException>(error).Message);
        }
        finally
        {
            TmpfsFactAttribute.Run("umount", "--lazy", _disk.Path);
        }
    }

    [TmpfsFact]
    public void A_switch_from_SQLite_on_a_nearly_full_disk_keeps_the_store()
    {
        Assert.True(TmpfsFactAttribute.Run("mount", "-t", "tmpfs", "-o", "size=6m", "dynamo-test", _disk.Path));
        try
        {
            for (var i = 0; i < 10; i++)
                using (var sqlite = SqliteEngine.Open(_disk.Options)) sqlite.Store(Put(KeyOf(i), Large()));

            Assert.Throws<StorageOpenException>(() => PersistenceFixture.Open(_store.Options with { Storage = _disk.Options }));

            Assert.True(TmpfsFactAttribute.Run("mount", "-o", "remount,size=16m", _disk.Path));
            using var kept = SqliteEngine.Open(_disk.Options);
            Assert.All(Enumerable.Range(0, 10), i => Assert.Equal(ValueBytes, TextOf(kept.Read(P0, KeyOf(i)))?.Length));
        }
        finally
        {
            TmpfsFactAttribute.Run("umount", "--lazy", _disk.Path);
        }
    }

    [Fact]
    public void A_database_whose_commits_remain_in_its_log_or_that_is_damaged_is_not_finished()
    {
        var path = Path.Combine(_store.Folder, "draft.db");
        using (var writer = new Connection(path, _store.Options.Storage, readOnly: false))
        {
            writer.Execute("PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT zeroblob(50000); BEGIN IMMEDIATE");
            Assert.Contains("incomplete", Assert.Throws<IOException>(() => FinishedDatabase.Checkpoint(path)).Message);
        }

        FinishedDatabase.VerifyAndSync(path);
        using (var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write))
            RandomAccess.Write(file, new byte[8192], 8192);
        Assert.Contains("damaged", Assert.Throws<IOException>(() => FinishedDatabase.VerifyAndSync(path)).Message);
    }

    private static StoredRecord Large() => StoredBytes(1, new byte[ValueBytes]);
}
