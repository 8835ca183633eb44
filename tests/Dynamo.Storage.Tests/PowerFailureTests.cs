using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>
/// Cuts the power while a frame of the redo log is not yet synced, so that only some of its sectors reach the disk.
/// </summary>
/// <remarks>
/// Each run continues on the files that the previous cut left. The log is small and its rows outnumber a flush step, so
/// cuts fall into half-flushed segments and reused files.
/// </remarks>
public sealed class PowerFailureTests
{
    private const int Keys = 600, Cuts = 12, SectorBytes = 512;

    [Theory]
    [InlineData(1UL, false)]
    [InlineData(2UL, false)]
    [InlineData(3UL, false)]
    [InlineData(4UL, true)]
    [InlineData(5UL, true)]
    public void Acknowledged_writes_survive_and_the_interrupted_one_is_atomic(ulong seed, bool isEncrypted)
    {
        var random = new Prng(seed);
        var acknowledged = new SortedDictionary<(PartitionId, Key), StoredRecord>();
        using var folder = new TempFolder(isEncrypted);
        for (var cut = 0; cut < Cuts; cut++)
        {
            using var disk = new TempFolder(isEncrypted);
            var interrupted = WriteUntilPowerFails(folder, disk, random, acknowledged);
            SqliteEngine.Delete(folder.Path);
            disk.CopyStoreTo(folder);

            using var engine = SqliteEngine.Open(disk.Options with { RowCacheBytes = 0 });
            var found = engine.Partitions()
                .SelectMany(p => engine.Scan(p, null, Keys).Select(row => KeyValuePair.Create((p, row.Key), row.Stored)))
                .ToList();
            if (!found.SequenceEqual(acknowledged)) Apply(interrupted, acknowledged);
            Assert.Equal(acknowledged, found);
            Assert.Equal(acknowledged.Count, engine.Counts().Records);
            var range = RangeOf("digit_int", "2", "7");
            Assert.Equal(
                IndexOf(acknowledged.Select(row => (row.Key.Item1, row.Key.Item2, row.Value)), range),
                engine.ScanIndex(range, Keys));
        }
    }

    // Returns the write that was in flight.
    private static StoreChange[] WriteUntilPowerFails(
        TempFolder folder, TempFolder disk, Prng random, SortedDictionary<(PartitionId, Key), StoredRecord> acknowledged)
    {
        var (writesLeft, isCut) = (5 + random.Below(40), false);
        byte[][] synced = [];
        using var engine = SqliteEngine.Open(folder.Options with
        {
            RedoLogBytes = 800 << 10,
            BeforeRedoSync = () =>
            {
                if (writesLeft > 0) return;
                folder.CopyStoreTo(disk);
                foreach (var (path, before) in RedoFile.PathsOf(disk.Database).Zip(synced)) LoseSectors(path, before, random);
                isCut = true;
            },
        });
        while (true)
        {
            var write = RandomWrite(random);
            if (--writesLeft <= 0) synced = [.. RedoFile.PathsOf(folder.Database).Select(Read)];
            engine.Store(write);
            if (isCut) return write;
            Apply(write, acknowledged);
        }
    }

    // One write in five removes a record and one in five is bulk, and these go directly to the database.
    private static StoreChange[] RandomWrite(Prng random)
    {
        var removes = random.Chance(0.2);
        var isBulk = random.Chance(0.2);
        return [.. Enumerable.Range(0, 1 + random.Below(60)).Select(index =>
        {
            var i = random.Below(Keys);
            var partition = new PartitionId(i % 3);
            // The typed keys are few and repeat their values, so the log stores back references.
            var isTyped = i % 5 == 0;
            var key = isTyped ? TypedKeyOf(i % 30) : KeyOf(i);
            if (removes && index % 4 == 0) return Remove(key, partition);
            var number = random.Below(1_000_000);
            var stored = isTyped ? Stored((ulong)number + 1, $"{number % 2}".PadLeft(600, '.'))
                : random.Chance(0.5) ? Numbered(number) : Stored(1, $"{number}".PadLeft(random.Below(900), '.'));
            return new StoreChange.PutRecord(partition, key, stored) { IsBulk = isBulk };
        })];
    }

    private static void Apply(StoreChange[] write, SortedDictionary<(PartitionId, Key), StoredRecord> records)
    {
        foreach (var change in write)
        {
            if (change is StoreChange.PutRecord put) records[(put.Partition, put.Key)] = put.Stored;
            if (change is StoreChange.RemoveRecord remove) records.Remove((remove.Partition, remove.Key));
        }
    }

    private static void LoseSectors(string path, byte[] synced, Prng random)
    {
        if (!File.Exists(path)) return;
        var bytes = File.ReadAllBytes(path);
        var chance = random.Below(3) / 2.0;
        Array.Resize(ref synced, bytes.Length);
        for (var at = 0; at < bytes.Length; at += SectorBytes)
            if (random.Chance(chance)) Array.Copy(synced, at, bytes, at, Math.Min(SectorBytes, bytes.Length - at));
        File.WriteAllBytes(path, bytes);
    }

    private static byte[] Read(string path)
    {
        if (!File.Exists(path)) return [];
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        return bytes;
    }
}
