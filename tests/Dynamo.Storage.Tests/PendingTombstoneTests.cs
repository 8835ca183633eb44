using Dynamo.Core;

namespace Dynamo.Storage.Tests;

/// <summary>A tombstone with pending changes is stored like an indexed value, but must not be listed as one.</summary>
public sealed class PendingTombstoneTests : IDisposable
{
    private static readonly PartitionId Partition = new(0);
    private static readonly Key Deleted = Key.OfSorted("type", "b", "p", "1");
    private static readonly Key Live = Key.OfSorted("type", "b", "p", "2"), End = Key.OfSorted("type", "b", "p", "3");

    private readonly SqliteOptions _options = new() { Folder = Directory.CreateTempSubdirectory("dynamo-").FullName };

    public void Dispose() => Directory.Delete(_options.Folder, recursive: true);

    [Theory]
    [InlineData(10)]
    [InlineData(2_000_000)]
    public async Task It_is_deleted_in_key_scans_of_the_redo_log_and_of_the_database(int imageBytes)
    {
        using (var engine = SqliteEngine.Open(_options))
        {
            await Store(engine, Live, null, imageBytes);
            await Store(engine, Live, null, imageBytes);
            await Store(engine, Deleted, null, imageBytes);
            await Store(engine, Live, new Value(), imageBytes);
            Check(engine);
        }

        using var reopened = SqliteEngine.Open(_options);
        Check(reopened);
    }

    private static void Check(SqliteEngine engine)
    {
        Assert.Equal([(Deleted, true), (Live, false)], engine.ScanKeys(Partition, Live.Bucket, null, 10));
        Assert.Equal([(Live, false), (Deleted, true)], engine.ScanKeysDescending(Partition, End, 10));
    }

    private static async Task Store(SqliteEngine engine, Key key, Value? value, int imageBytes)
    {
        var change = new CapturedChange(new LogId(7, 1), 40, 2, new Value { Body = new byte[imageBytes] }, value);
        var record = ConsistentRow.RecordOf(new Sibling(ConsistentRow.DotOf(40), 2, value)).With(null, [change]);
        var written = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        engine.Enqueue([new StoreChange.PutRecord(Partition, key, new StoredRecord(record, 1, 1))], written.SetResult);
        Assert.True((await written.Task).Ok);
    }
}
