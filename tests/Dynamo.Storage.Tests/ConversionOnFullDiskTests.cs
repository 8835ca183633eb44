using System.Diagnostics;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>A conversion must keep its source until the result is complete.</summary>
public sealed class ConversionOnFullDiskTests : IDisposable
{
    private const int Keys = 100, ValueBytes = 20_000, DataBytes = Keys * ValueBytes;

    private readonly PersistenceFixture _store = new();

    public void Dispose() => _store.Dispose();

    [TmpfsFact]
    public async Task A_switch_in_either_direction_on_a_nearly_full_disk_loses_nothing()
    {
        Assert.True(TmpfsFactAttribute.Run("mount", "-t", "tmpfs", "-o", "size=32m", "dynamo-test", _store.Folder));
        try
        {
            using (var sqlite = SqliteEngine.Open(_store.Options.Storage))
                for (var i = 0; i < Keys; i++) sqlite.Store(Put(KeyOf(i), StoredBytes(1, new byte[ValueBytes])));

            LeaveFree(DataBytes / 2);
            Assert.Throws<StorageOpenException>(_store.Open);
            LeaveFree(DataBytes * 8);
            using (var imported = _store.Open()) AssertComplete(imported);

            // The copy's write-ahead log fits, but its checkpoint does not.
            LeaveFree(DataBytes * 7 / 4);
            var error = await Assert.ThrowsAsync<StorageOpenException>(
                () => PersistenceStartup.ConvertToSqlite(_store.Options));
            Assert.Contains("is full", error.Message);
            Assert.True(PersistenceStartup.HoldsDataOf(_store.Folder));

            LeaveFree(DataBytes * 4);
            await PersistenceStartup.ConvertToSqlite(_store.Options);
            using var converted = SqliteEngine.Open(_store.Options.Storage);
            AssertComplete(converted);
        }
        finally
        {
            TmpfsFactAttribute.Run("umount", "--lazy", _store.Folder);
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

    private static void AssertComplete(IStorageEngine engine) =>
        Assert.All(Enumerable.Range(0, Keys), i => Assert.Equal(ValueBytes, TextOf(engine.Read(P0, KeyOf(i)))?.Length));

    private void LeaveFree(long bytes)
    {
        var filler = Path.Combine(_store.Folder, "filler");
        File.Delete(filler);
        File.WriteAllBytes(filler, new byte[DiskSpace.Free(_store.Folder)!.Value - bytes]);
    }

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
