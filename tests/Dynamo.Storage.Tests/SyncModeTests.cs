namespace Dynamo.Storage.Tests;

public sealed class SyncModeTests
{
    // SQLite reports FULL as 2 and NORMAL as 1.
    [Theory]
    [InlineData(SyncMode.Full, 2)]
    [InlineData(SyncMode.Process, 1)]
    internal void Only_full_sync_mode_syncs_the_write_ahead_log_on_each_commit(SyncMode mode, int synchronous)
    {
        using var folder = new TempFolder();
        var options = folder.Options with { Sync = mode };
        SqliteEngine.Open(options).Dispose();

        using var writer = new WriterConnection(
            folder.Database, options, new RowCache(0), new Memtable(), new StagedTerms(), static () => 1);

        Assert.Equal(synchronous, writer.Number("PRAGMA synchronous"));
    }
}
