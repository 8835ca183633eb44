using System.Diagnostics;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>A conversion must keep its source until the result is complete.</summary>
[Trait("Speed", "Slow")]
public sealed class ConversionOnFullDiskTests : IDisposable
{
    // Large enough for SQLite to reuse its write-ahead log, so that commits still succeed when checkpoints fail.
    private const int Keys = 60, ValueBytes = 400_000, DataBytes = Keys * ValueBytes;

    private readonly PersistenceFixture _store = new();
    private readonly TempFolder _disk = new();

    public void Dispose()
    {
        _store.Dispose();
        _disk.Dispose();
    }

    [TmpfsFact]
    public async Task A_switch_to_SQLite_on_a_nearly_full_disk_fails_or_keeps_every_row()
    {
        Assert.True(TmpfsFactAttribute.Run("mount", "-t", "tmpfs", "-o", "size=1m", "dynamo-test", _disk.Path));
        try
        {
            // The journal is on another disk, as with a database server.
            var options = _store.SharedWith(_disk);
            using (var engine = PersistenceFixture.Open(options))
                engine.Store([.. Enumerable.Range(0, Keys).Select(static i => Put(KeyOf(i), Large(), PartitionOf(i)))]);

            var failures = 0;
            for (var size = DataBytes * 5 / 4; PersistenceStartup.HoldsDataOf(_disk.Path); size += DataBytes / 6)
            {
                Assert.InRange(size, 0, DataBytes * 3);
                Assert.True(TmpfsFactAttribute.Run("mount", "-o", $"remount,size={size}", _disk.Path));
                if (await Record.ExceptionAsync(() => PersistenceStartup.ConvertToSqlite(options)) is not { } error) continue;
                Assert.Contains("is full", Assert.IsType<StorageOpenException>(error).Message);
                failures++;
            }

            Assert.True(TmpfsFactAttribute.Run("mount", "-o", $"remount,size={DataBytes * 3}", _disk.Path));
            using var converted = SqliteEngine.Open(_disk.Options);
            Assert.All(Enumerable.Range(0, Keys), i =>
                Assert.Equal(ValueBytes, TextOf(converted.Read(PartitionOf(i), KeyOf(i)))?.Length));
            Assert.NotEqual(0, failures);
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

    private static Core.StoredRecord Large() => StoredBytes(1, new byte[ValueBytes]);

    private static Core.PartitionId PartitionOf(int key) => new(key / 3);

    /// <summary>A test that is skipped unless this process may mount a tmpfs.</summary>
    [AttributeUsage(AttributeTargets.Method)]
    private sealed class TmpfsFactAttribute : FactAttribute
    {
        public TmpfsFactAttribute()
        {
            using var probe = new TempFolder();
            var canMount = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
                && Run("mount", "-t", "tmpfs", "dynamo-test", probe.Path) && Run("umount", probe.Path);
            Skip = canMount ? null : "Needs root on Linux, to mount a tmpfs.";
        }

        public static bool Run(string program, params string[] arguments)
        {
            using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
            process.WaitForExit();
            return process.ExitCode == 0;
        }
    }
}
