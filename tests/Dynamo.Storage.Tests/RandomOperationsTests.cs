using Dynamo.Core;
using Dynamo.Core.Replication;
using Xunit.Abstractions;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>
/// Random writes, failures and restarts, with every query checked against <see cref="ModelStore"/> after each step.
/// </summary>
[Trait("Speed", "Slow")]
public sealed partial class RandomOperationsTests(ITestOutputHelper output)
{
    private const int Seeds = 12, RedoLogSeeds = 6, Steps = 150;

    private static readonly PartitionId[] Partitions = [P0, P1, P7];
    private static readonly NodeId[] Owners = [Ann, Bob];

    // A map with a nested map, and neighboring keys for both.
    private static readonly DataPath Root = DataPath.Root(DataKind.Map), Home = Root.Field(DataKind.Map, "h"u8);
    private static readonly Key Map = Key.OfData(TypedBucket.Default, "a", "k"), Other = Key.OfData(TypedBucket.Default, "a", "l");
    private static readonly Key[] Keys =
    [
        .. new[] { "a", "aa", "b" }.SelectMany(b => Enumerable.Range(0, 2).Select(i => KeyOf(i, b)))
            .Concat(new[] { Root, Home, Home.Field(DataKind.Flag, [255]), Home.Field(DataKind.Register, []), Root.Field(DataKind.Map, "ha"u8) }.Select(Map.At))
            .Append(Other.At(Root)).Order(),
    ];

    private static readonly Key[] PlainKeys = [.. Keys.Where(key => !key.IsData)];

    // Integer terms are also valid string terms.
    private static readonly string[] Fields = ["x_bin", "x_int", "y_int"], Terms = ["-700", "-1", "0", "7", "70", "800"];

    private readonly SortedDictionary<string, int> _seen = new(StringComparer.Ordinal);

    // The share of writes that put only plain records, which the redo log takes.
    private double _recordsOnly;

    [Fact]
    public void Sqlite_matches_the_model()
    {
        for (var seed = 1UL; seed <= Seeds + RedoLogSeeds; seed++)
        {
            _recordsOnly = seed > Seeds ? 0.7 : 0;
            RunSqlite(new Prng(seed), seed);
        }

        Report("write", "barrier", "barrier failed", "step", "step with several writes", "failed before",
            "failed at commit",
            "failed under later writes of the same rows", "restart", "queued record", "hint removed", "hint kept",
            "hint removal queued above a queued hint", "page ends within", "tombstone", "queued removal", "long value",
            "long hint", "rows", "index row", "index row of a queued record", "page of an index ends within", "siblings with terms");
    }

    [Fact]
    public void Memory_matches_the_model()
    {
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            using var engine = new MemoryEngine();
            var model = new ModelStore();
            var random = new Prng(seed);
            for (var step = 0; step < Steps; step++)
            {
                var write = RandomWrite(random, model);
                model.Pending.Add(write);
                engine.Enqueue(write, result => model.Complete(write, result.Ok));
                Compare(engine, model, random, $"seed {seed}, step {step}");
            }
        }

        Report("write", "barrier", "hint removed", "hint kept", "page ends within", "tombstone", "rows",
            "index row", "page of an index ends within", "siblings with terms");
    }

    private void RunSqlite(Prng random, ulong seed)
    {
        using var folder = new TempFolder();
        var gate = new TransactionGate();
        var options = folder.Options with
        {
            BeforeTransaction = gate.Pass, MaxBatch = 3, BarrierFailureWindow = TimeSpan.Zero,
            RetryInterval = TimeSpan.FromDays(1),
            // No record in memory, a few of them, or all.
            RowCacheBytes = (seed % 3) switch { 0 => 0, 1 => 3_000, _ => 1 << 20 },
            // Segments of a few rows, or one that is never full.
            RedoLogBytes = seed % 2 == 0 ? 16 << 10 : 1 << 20,
        };
        var model = new ModelStore();
        var failures = 0;
        var engine = SqliteEngine.Open(options);
        try
        {
            for (var step = 0; step < Steps; step++)
            {
                switch (random.Below(10))
                {
                    case < 6:
                        Enqueue(RandomWrite(random, model));
                        break;
                    case < 9:
                        Step();
                        break;
                    default:
                        if (!random.Chance(0.3)) break;
                        while (model.Pending.Count > 0) gate.Step();
                        using (var crashed = folder.AfterCrashOf(engine))
                        {
                            engine.Dispose();
                            if (random.Chance(0.5))
                            {
                                SqliteEngine.Delete(folder.Path);
                                crashed.CopyStoreTo(folder);
                            }
                        }

                        engine = SqliteEngine.Open(options);
                        Count("restart");
                        break;
                }

                Compare(engine, model, random, $"seed {seed}, step {step}");
            }
        }
        finally
        {
            gate.Open();
            engine.Dispose();
        }

        using var left = new Connection(folder.Database, options, readOnly: false);
        Assert.Equal(
            left.Number("SELECT (SELECT COUNT(large) FROM record) + (SELECT COUNT(large) FROM hint)"),
            left.Number("SELECT COUNT(*) FROM large"));
        var terms = model.Durable.Records.Sum(static x => IndexRows.TermsOf(RecordCodec.ToBytes(x.Value.Record)).Count);
        Assert.Equal(terms, left.Number("SELECT COUNT(*) FROM term"));

        void Enqueue(IReadOnlyList<StoreChange> write)
        {
            var before = failures;
            model.Pending.Add(write);
            gate.Enqueue(engine, write, result =>
            {
                if (write.Count == 0)
                {
                    Assert.Equal(before == failures, result.Ok);
                    if (!result.Ok) Count("barrier failed");
                }

                model.Complete(write, result.Ok);
            });

            // An idle writer takes queued writes immediately, so waiting for it makes the batches deterministic.
            gate.AwaitArrival();
        }

        void Step()
        {
            var before = model.Pending.ToList();
            if (before.Count == 0) return;
            var fault = random.Below(8);
            if (before.TakeWhile(w => w.Count == 0).Count() is var barriers && barriers == before.Count) fault = 9;
            // The engine, too, counts a failure before it completes the barriers.
            if (fault < 2) failures++;
            gate.Step(fault switch { 0 => TransactionGate.FullDisk, 1 => TransactionGate.FailCommit, _ => null });
            var completed = before.Take(before.Count - model.Pending.Count).ToList();
            Count("step");
            if (completed.Count > 1) Count("step with several writes");
            if (fault == 0) Count("failed before");
            if (fault == 1) Count("failed at commit");
            if (fault >= 2) return;
            Assert.Empty(model.Pending);
            for (var i = 1; i < completed.Count; i++)
                if (completed[i].Any(x => completed.Take(i).Any(w => w.Any(y => SameRow(x, y)))))
                    Count("failed under later writes of the same rows");
        }
    }

    private IReadOnlyList<StoreChange> RandomWrite(Prng random, ModelStore model)
    {
        var count = random.Below(5);
        Count(count == 0 ? "barrier" : "write");
        var changes = new List<StoreChange>();
        var (kinds, keys) = _recordsOnly > 0 && random.Chance(_recordsOnly) ? (3, PlainKeys) : (12, Keys);
        for (var i = 0; i < count; i++)
        {
            var key = keys[random.Below(keys.Length)];
            var partition = Partitions[random.Below(Partitions.Length)];
            var owner = Owners[random.Below(Owners.Length)];
            var number = random.Next() >> 1;
            var stamp = (ulong)random.Below(3);
            changes.Add(random.Below(kinds) switch
            {
                < 3 => new StoreChange.PutRecord(
                    partition, key, random.Chance(0.5) ? Indexed(number | 3) : Stored(number | 1, random.Chance(0.3) ? null : Text(number, "long value"))),
                < 6 => new StoreChange.RemoveRecord(partition, key),
                < 8 => new StoreChange.PutHint(HintOf(owner, key, stamp, Text(stamp, "long hint"))),
                < 10 => new StoreChange.RemoveHint(owner, key, stamp),
                10 => new StoreChange.PutLease(partition, new GenerationLease(number, stamp)),
                _ => new StoreChange.PutMetadata($"cell{stamp}", BitConverter.GetBytes(number)),
            });
            if (changes[^1] is not StoreChange.RemoveHint remove) continue;
            if (model.Visible().Hints.TryGetValue((owner, key), out var hint))
                Count(hint.Stamp == remove.Stamp ? "hint removed" : "hint kept");
            if (model.Pending.Any(write => write.Any(x => x is StoreChange.PutHint && SameRow(x, remove))))
                Count("hint removal queued above a queued hint");
        }

        return changes;

        StoredRecord Indexed(ulong number)
        {
            var versions = new (Value?, long)[1 + random.Below(2)];
            for (var i = 0; i < versions.Length; i++)
            {
                var value = new Value { Body = System.Text.Encoding.UTF8.GetBytes(Text(number, "long value")) };
                foreach (var field in Fields)
                    if (random.Chance(0.6)) value = value.WithIndex(field, Enumerable.Range(0, 1 + random.Below(3)).Select(_ => Terms[random.Below(Terms.Length)]));
                versions[i] = (random.Chance(0.1) ? null : value, random.Chance(0.3) ? 1 + random.Below(9) : 0);
            }

            if (versions.Length > 1) Count("siblings with terms");
            return Siblings(number, versions);
        }

        // Lengths straddle the threshold for storing values out of line, and a few span several pages.
        string Text(ulong number, string what)
        {
            var length = random.Below(6) switch { 0 => 400 + random.Below(200), 1 => 9_000, _ => 0 };
            if (length > LargeBodies.MaxInlineBytes) Count(what);
            return $"{number}".PadLeft(length, '.');
        }
    }

    private void Compare(IStorageEngine engine, ModelStore model, Prng random, string where)
    {
        var expected = model.Visible();
        foreach (var partition in Partitions)
        {
            Assert.True(Equals(expected.Leases.GetValueOrDefault(partition), engine.Lease(partition)), where);
            foreach (var key in Keys)
            {
                var stored = expected.Records.GetValueOrDefault((partition, key));
                var queued = model.IsQueued(partition, key);
                var status = stored is null ? StoreReadStatus.Missing : StoreReadStatus.Found;
                var read = engine.Read(partition, key);
                Assert.True(new StoreRead(status, stored, queued) == read, $"{where}: {partition} {key}");
                if (queued) Count("queued record");
                if (queued && stored is null) Count("queued removal");
            }

            var after = random.Chance(0.4) ? null : Keys[random.Below(Keys.Length)];
            var limit = random.Below(6);
            var bucket = random.Below(4) switch { 0 => "a", 1 => "aa", 2 => "nosuch", _ => null };
            var inRange = expected.Records
                .Where(x => x.Key.Item1 == partition && (after is null || x.Key.Item2.CompareTo(after) > 0)).ToList();
            if (inRange.Count > limit && limit > 0) Count("page ends within");
            var scan = engine.Scan(partition, after, limit);
            Assert.True(inRange.Take(limit).Select(x => (x.Key.Item2, x.Value)).SequenceEqual(scan), $"{where}: scan");
            var outlines = engine.ScanVersionMetadata(partition, after, limit);
            Assert.True(inRange.Take(limit).Select(x => VersionsOf(x.Key.Item2, x.Value)).SequenceEqual(
                outlines.Select(x => VersionsOf(x.Key, x.Stored))), $"{where}: outlines");
            var listed = inRange.Where(x => bucket is null || x.Key.Item2.Bucket == bucket).Take(limit)
                .Select(x => (x.Key.Item2, x.Value.Record.IsDeleted)).ToList();
            if (listed.Exists(x => x.IsDeleted)) Count("tombstone");
            foreach (var whole in (Key[])[Map, Map.At(Home), Other])
            {
                var rows = expected.Records.Where(x => x.Key.Item1 == partition && x.Key.Item2.IsRowOf(whole))
                    .Select(x => (x.Key.Item2, (Core.Record?)x.Value.Record)).ToList();
                Assert.True(rows.SequenceEqual(engine.RowsOf(partition, whole, 1 + random.Below(3))), $"{where}: rows of {whole}");
                if (rows.Count > 2) Count("rows");
            }

            Assert.True(listed.SequenceEqual(engine.ScanKeys(partition, bucket, after, limit)), $"{where}: keys");
            if (after is not null)
            {
                var all = engine.ScanAll(partition, after, limit, valueBytes: 1000)
                    .Select(x => (x.Key, x.Stored ?? engine.Read(partition, x.Key).Stored!));
                Assert.True(scan.SequenceEqual(all), $"{where}: all rows");

                var bounds = new RowBounds(after, Keys.LastOrDefault(key => key.Bucket == after.Bucket && limit % 2 == 0));
                var within = expected.Records
                    .Where(x => x.Key.Item1 == partition && x.Key.Item2.Bucket == after.Bucket && bounds.Contains(x.Key.Item2))
                    .Select(x => (x.Key.Item2, x.Value)).Take(limit).ToList();
                var between = engine.ScanBetween(partition, bounds, limit, valueBytes: 1000)
                    .Select(x => (x.Key, x.Stored ?? engine.Read(partition, x.Key).Stored!));
                Assert.True(within.SequenceEqual(between), $"{where}: rows between");
                Assert.Equal(
                    within.Select(x => (x.Item1, x.Value.Floor)),
                    engine.ScanBetween(partition, bounds, limit, valueBytes: null)
                        .Select(x => (x.Key, (x.Stored ?? engine.Read(partition, x.Key).Stored!).Floor)));

                List<RangeRow> packed = [];
                var isAll = engine.Pack(partition, bounds, new RowPacker(packed, limit, 1 << 20, (_, floor) => floor));
                Assert.Equal(
                    within.Select(x => (Convert.ToHexString(x.Item1.Name), x.Value.Floor)),
                    packed.Select(x => (Convert.ToHexString(x.Name), (ulong)x.Accepted.Value)));
                foreach (var (known, row) in within.Zip(packed))
                    if (row.Record.Bytes.Count > 0) Assert.Equal(known.Value.Record, row.Record.ToRecord());
                Assert.Equal(engine.ScanBetween(partition, bounds, limit + 1, null).Count <= limit, isAll);
            }

            var before = after ?? Keys[^1];
            var preceding = expected.Records
                .Where(x => x.Key.Item1 == partition && x.Key.Item2.Bucket == before.Bucket)
                .Where(x => x.Key.Item2.CompareTo(before) < 0)
                .Select(x => (x.Key.Item2, x.Value.Record.IsDeleted)).Reverse().Take(limit).ToList();
            Assert.True(
                preceding.SequenceEqual(engine.ScanKeysDescending(partition, before, limit)), $"{where}: keys before");
            Assert.Equal(preceding, DescendingScans.OfKeys(engine, partition, before, limit));
        }

        for (var i = 0; i < 4; i++) CompareIndex(engine, model, expected, random, where);
        foreach (var owner in Owners)
        {
            var hints = expected.Hints.Where(x => x.Key.Item1 == owner).Select(x => x.Value).ToList();
            var after = random.Chance(0.4) ? null : Keys[random.Below(Keys.Length)];
            Assert.True(hints.Where(h => after is null || h.Key.CompareTo(after) > 0).Take(3)
                .SequenceEqual(engine.ScanHints(owner, after, 3)), $"{where}: hints of {owner}");
            Assert.True(hints.Where(h => h.Key.IsRowOf(Map.At(Home)) && h.Key.CompareTo(Map.At(Home)) > 0).Take(2)
                .SequenceEqual(engine.ScanHintsOf(Map.At(Home), owner, Map.At(Home), 2)), $"{where}: rows kept for {owner}");
            Assert.True(hints.Count == engine.HintCount(owner), $"{where}: {hints.Count} hints of {owner}");
        }

        foreach (var key in Keys)
        {
            Assert.True(expected.Hints.Where(x => x.Key.Item2.Equals(key)).Select(x => x.Value)
                .SequenceEqual(engine.HintsFor(key)), $"{where}: hints for {key}");
        }

        for (var i = 0; i < 3; i++)
        {
            Assert.True((expected.MetadataEntries.GetValueOrDefault($"cell{i}") ?? []).SequenceEqual(
                engine.MetadataEntry($"cell{i}")?.ToArray() ?? []), $"{where}: cell {i}");
        }

        Assert.Equal(expected.Hints.Keys.Select(x => x.Item1).Distinct(), engine.HintOwners());
        Assert.Equal(expected.Records.Keys.Select(x => x.Item1).Distinct(), engine.Partitions());
        Assert.Equal(
            new StoreCounts(model.Durable.Records.Count, model.Durable.Records.Values.Count(x => x.Record.IsDeleted),
                engine.Partitions().Count),
            engine.Counts());
    }

    private void CompareIndex(IStorageEngine engine, ModelStore model, ModelStore.State expected, Prng random, string where)
    {
        var range = RangeOf(Fields[random.Below(Fields.Length)], Any(), Any(), Keys[random.Below(Keys.Length)].Bucket);
        if (random.Chance(0.3)) range = range with { To = new byte[] { 255 } };
        if (random.Chance(0.5)) range = range with { After = new IndexPlace(TermOf(range.Field, Any()), Keys[random.Below(Keys.Length)].Name.ToArray()) };
        var limit = 1 + random.Below(8);
        var rows = IndexOf(expected.Records.Select(static x => (x.Key.Item1, x.Key.Item2, x.Value)), range).ToList();
        Assert.True(rows.Take(limit).SequenceEqual(engine.ScanIndex(range, limit)), $"{where}: index {range}");
        var descending = range with { IsDescending = true };
        var reversed = IndexOf(expected.Records.Select(static x => (x.Key.Item1, x.Key.Item2, x.Value)), descending)
            .Reverse().Take(limit);
        Assert.True(
            reversed.SequenceEqual(engine.ScanIndexDescending(descending, limit)), $"{where}: index {descending}");
        foreach (var (scanned, page) in new[] { (range, rows.Take(limit)), (descending, reversed) })
        {
            Assert.Equal(
                page.Select(static row => (row.Place, row.Partition)),
                engine.ScanTerms(scanned, limit).Select(static row => (row.Place, row.Partition)));
        }

        if (rows.Count > 0) Count("index row");
        if (rows.Count > limit) Count("page of an index ends within");
        if (rows.Exists(row => Key.TryIn(range.Bucket, row.Place.Name.Span, out var key) && model.IsQueued(row.Partition, key))) Count("index row of a queued record");

        string Any() => Terms[random.Below(Terms.Length)];
    }

    private static object VersionsOf(Key key, StoredRecord stored) => (
        key, VersionsHash.Of(stored.Record), RecordCodec.DigestOf(stored.Record), stored.Record.IsDeleted,
        stored.Record.LatestTimestamp, stored.Generation, stored.Floor);

    private static bool SameRow(StoreChange x, StoreChange y) => Row(x).Equals(Row(y));

    private static object Row(StoreChange change) => change switch
    {
        StoreChange.PutRecord put => (put.Partition, put.Key),
        StoreChange.RemoveRecord remove => (remove.Partition, remove.Key),
        StoreChange.PutHint put => (put.Hint.Owner, put.Hint.Key),
        StoreChange.RemoveHint remove => (remove.Owner, remove.Key),
        StoreChange.PutLease put => put.Partition,
        _ => change,
    };

    private void Count(string what) => _seen[what] = _seen.GetValueOrDefault(what) + 1;

    private void Report(params string[] classes)
    {
        foreach (var (what, times) in _seen) output.WriteLine($"{times,7} {what}");
        Assert.All(classes, what => Assert.True(_seen.GetValueOrDefault(what) >= 10, $"Too few of '{what}'."));
    }
}
