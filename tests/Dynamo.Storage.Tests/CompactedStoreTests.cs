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

        var size = new FileInfo(Database).Length;
        var (before, after) = CompactedStore.Write(_folder.Options.Folder);

        Assert.Equal((size, new FileInfo(Database).Length), (before, after));
        Assert.InRange(after, 50_000, 150_000);
        using var again = SqliteEngine.Open(_folder.Options);
        Assert.Equal(StoredBytes(1, new byte[50_000]), again.Read(P0, KeyOf(0)).Stored);
        Assert.Equal(Stored(1, "short"), again.Read(P0, KeyOf(100)).Stored);
        Assert.Equal(new StoreCounts(2, 0, 1), again.Counts());
        Assert.Null(again.Error);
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
