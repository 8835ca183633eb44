using System.Diagnostics;
using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Compaction returns the space of deleted records to the file system and loses no data.</summary>
public sealed class CompactedStoreTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private string Database => Path.Combine(_folder.Options.Folder, SqliteEngine.FileName);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Compaction_shrinks_the_file_and_keeps_small_and_large_records()
    {
        using (var engine = SqliteEngine.Open(_folder.Options))
        {
            for (var i = 0; i < 40; i++) engine.Store(Put(KeyOf(i), StoredBytes(1, new byte[50_000])));
            engine.Store(Put(KeyOf(100), Stored(1, "short")));
            for (var i = 1; i < 40; i++) engine.Store(Remove(KeyOf(i)));
        }

        using (var engine = SqliteEngine.Open(_folder.Options))
            Assert.InRange(engine.Measures().ReusableBytes, 1_900_000, 2_100_000);
        Assert.InRange(DiskSpace.ReusableIn(_folder.Path), 1_900_000, 2_100_000);
        var size = new FileInfo(Database).Length;
        var (before, after) = CompactedStore.Write(_folder.Options.Folder);

        Assert.Equal((size, new FileInfo(Database).Length), (before, after));
        Assert.InRange(after, 50_000, 150_000);
        using var again = SqliteEngine.Open(_folder.Options);
        Assert.Equal(StoredBytes(1, new byte[50_000]), again.Read(P0, KeyOf(0)).Stored);
        Assert.Equal(Stored(1, "short"), again.Read(P0, KeyOf(100)).Stored);
        Assert.Equal(new StoreCounts(2, 0, 1), again.Counts());
        Assert.Null(again.Error);
        Assert.Equal(0, again.Measures().ReusableBytes);
    }

    [Fact]
    public void A_killed_compaction_of_a_crashed_store_loses_nothing_and_its_copy_is_removed()
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        engine.Store([.. Enumerable.Range(0, 200).Select(static i => Put(KeyOf(i), StoredBytes(1, new byte[50_000])))]);
        engine.Store(Put(KeyOf(200), Stored(1, "logged")));
        using var crashed = _folder.AfterCrashOf(engine);
        CompactedStore.Write(crashed.Path);

        var draft = crashed.Database + CompactedStore.DraftSuffix;
        using var child = Process.Start(
            Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet",
            ["exec", typeof(CompactedStoreTests).Assembly.Location, crashed.Path, "compact"]);
        try
        {
            BlockUntil(() => DiskSpace.SizeOf(draft) > 0, WaitTimeout);
        }
        finally
        {
            child.Kill();
            child.WaitForExit();
        }

        using var again = SqliteEngine.Open(crashed.Options);
        for (var i = 0; i <= 200; i++) Assert.Equal(engine.Read(P0, KeyOf(i)).Stored, again.Read(P0, KeyOf(i)).Stored);
        Assert.Empty(Directory.GetFiles(crashed.Path, "*.compact*"));
    }

    [Fact]
    public void A_store_whose_write_ahead_log_has_lost_commits_is_left_for_a_salvage()
    {
        using var engine = SqliteEngine.Open(_folder.Options with { RedoLogBytes = 0 });
        for (var i = 0; i < 6; i++) engine.Store(Put(KeyOf(i), Stored(1)));
        using var crashed = _folder.AfterCrashOf(engine);
        var log = File.ReadAllBytes(crashed.Database + "-wal");
        log[^10_000] ^= 0xff;
        File.WriteAllBytes(crashed.Database + "-wal", log);

        var error = Assert.Throws<StorageOpenException>(() => CompactedStore.Write(crashed.Path));

        Assert.Contains("write-ahead log is corrupt", error.Message, StringComparison.Ordinal);
        Assert.Equal(log, File.ReadAllBytes(crashed.Database + "-wal"));
    }

    [Fact]
    public void An_open_store_or_a_foreign_database_is_not_compacted()
    {
        using (var engine = SqliteEngine.Open(_folder.Options))
        {
            engine.Store(Put(KeyOf(1), Stored(1, "a")));
            Assert.Contains("in use by another node process", CompactionError(), StringComparison.Ordinal);
        }

        SqliteEngine.Delete(_folder.Options.Folder);
        Assert.Contains("holds no store", CompactionError(), StringComparison.Ordinal);
        using (var other = new Connection(Database, _folder.Options, readOnly: false)) other.Execute("CREATE TABLE t (x)");
        Assert.Contains("not a Dynamo store", CompactionError(), StringComparison.Ordinal);
        Assert.Equal([Database], Directory.GetFiles(_folder.Options.Folder, "store.db*"));

        string CompactionError() => Assert.Throws<StorageOpenException>(() => CompactedStore.Write(_folder.Options.Folder)).Message;
    }
}
