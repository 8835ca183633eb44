using System.Buffers.Binary;
using Dynamo.Core;
using Dynamo.Core.Replication;
using Dynamo.Core.Restoring;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Rows whose terms change keep their payloads, and their index rows are staged and merged in order.</summary>
public sealed class ReindexTests : IDisposable
{
    private static readonly IndexRange All = new(ItemKey(0).Bucket, IndexedValue.Field, new byte[1], new byte[] { 9 });

    private readonly TempFolder _folder = new();
    private readonly SortedDictionary<Key, StoredRecord> _expected = [];
    private long _version = 1;

    private SqliteOptions NeverMerges => _folder.Options with { FlushAfterIdle = TimeSpan.FromDays(1) };

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_backfill_writes_neither_the_payloads_nor_a_page_for_each_term()
    {
        const int Items = 8192, PayloadBytes = 2000;
        using (var engine = Open(NeverMerges)) Backfill(engine, Items, PayloadBytes, indexes: [1]);
        MergeAll();
        var bodies = Number("SELECT TOTAL(sum) FROM large");

        // The write-ahead log is never restarted while a reader uses it, so its size counts every page.
        using var reader = new Connection(_folder.Database, _folder.Options, readOnly: false);
        reader.Execute("PRAGMA wal_checkpoint(TRUNCATE); BEGIN; SELECT COUNT(*) FROM tally");
        using (var engine = Open(NeverMerges))
        {
            Backfill(engine, Items, PayloadBytes, indexes: [1, 2]);
            Check(engine);
        }

        MergeAll();
        Assert.InRange(new FileInfo(_folder.Database + "-wal").Length, Items * 100, Items * PayloadBytes / 2);
        Assert.Equal(bodies, Number("SELECT TOTAL(sum) FROM large"));
        Assert.Equal(2 * Items, Number("SELECT COUNT(*) FROM term"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_size_of_a_partition_counts_the_current_terms(bool isCached)
    {
        Fill();
        using var engine = Open(NeverMerges);
        Backfill(engine, items: 3, payloadBytes: 1000, indexes: [1, 2, 3]);
        if (isCached) Check(engine);
        engine.Store(Write(0, 1000, [1], isReindexed: false));
        engine.Store(Write(1, 1000, [1], isReindexed: false) with { IsBulk = true });

        Assert.Equal(
            _expected.Sum(static row =>
                row.Key.BucketUtf8.Length + row.Key.Name.Length + RecordCodec.ToBytes(row.Value.Record).Length),
            engine.Sizes()![P0].Bytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_item_that_has_changed_leaves_no_outdated_candidate(bool isReindexed)
    {
        Fill();
        MergeAll();
        using (var engine = Open(NeverMerges)) engine.Store(Write(0, 900, [3], isReindexed));

        using var reopened = Open(NeverMerges);
        Assert.Equal(1, Number(reopened, $"SELECT COUNT(*) FROM staged WHERE state = {(int)TermState.ToAdd}"));
        Assert.Equal(
            ExpectedRows().Select(static row => row.Place),
            ((INodeStore)reopened).ScanTerms(All, 99).Select(static row => row.Place));
    }

    [Fact]
    public void Removing_the_last_term_keeps_the_payload_and_removes_the_index_row()
    {
        Fill();
        using (var engine = Open(NeverMerges))
        {
            Backfill(engine, items: 3, payloadBytes: 1000, indexes: []);
            Check(engine);
        }

        MergeAll();
        Assert.Equal(3, Number("SELECT COUNT(*) FROM record WHERE large < 0 AND deleted = 0"));
        Assert.Equal(0, Number("SELECT COUNT(*) FROM term"));
    }

    [Fact]
    public void The_format_stays_until_the_upgrade_is_finalized()
    {
        using (var engine = SqliteEngine.Open(NeverMerges))
        {
            engine.Store(Write(1, 1000, [1], isReindexed: true));
            engine.Store(Write(1, 1000, [1, 2], isReindexed: true));
        }

        Assert.Equal(Schema.TransactionalVersion, Number("PRAGMA user_version"));
        Assert.Equal(0, Number("SELECT COUNT(*) FROM sqlite_master WHERE name = 'staged'"));
        using (var engine = Open(NeverMerges))
        {
            engine.Store(Write(1, 1000, [1, 2, 3], isReindexed: true));
            engine.Store(Write(2, 1000, [1], isReindexed: false));
            Assert.Equal(15, Number(engine, "PRAGMA user_version"));
        }

        Assert.Equal(14, Number("PRAGMA user_version"));
    }

    [Fact]
    public async Task A_backup_has_the_kept_payloads_and_the_staged_terms()
    {
        Fill();
        using var backup = new TempFolder();
        using (var engine = Open(NeverMerges))
        {
            using var job = new BackupJob(_folder.Path, "akka");
            var mark = new BackupMark(Ann, "cluster", 1, new Instant(1));
            Assert.Equal("", job.Begin(backup.Path, BackupJob.StandardRate, mark));
            await job.WhenOver.WaitAsync(WaitTimeout);
        }

        Assert.Equal(14, BackupManifest.Verify(backup.Path).Format);
        BackupStore.ConvertToStore(backup.Database, key: null);
        using var restored = Open(backup.Options);
        Check(restored);
    }

    [Theory]
    [InlineData("compact")]
    [InlineData("encrypt")]
    [InlineData("rebuild")]
    [InlineData("salvage")]
    public void Maintenance_keeps_the_payloads_and_the_staged_terms(string operation)
    {
        Fill();
        using var keys = new KeyFile(KeyFile.Shared);
        if (operation == "compact") CompactedStore.Write(_folder.Path);
        if (operation == "rebuild") Number("UPDATE field SET sum = sum + 1");
        if (operation == "salvage") Number("INSERT INTO cell VALUES ('damaged', 0, x'00')");
        if (operation == "salvage") Assert.NotNull(_folder.Salvage());
        using var engine = Open(
            NeverMerges with { EncryptionKeyFile = operation == "encrypt" ? keys.Path : null });
        BlockUntil(() => engine.KeysToIndex == 0, WaitTimeout);
        Check(engine);
    }

    [Fact]
    public void A_corrupt_payload_is_reported_and_is_not_kept()
    {
        Fill();
        Number("UPDATE large SET sum = sum + 1");
        using var engine = Open(NeverMerges);
        Assert.Equal(StoreReadStatus.Corrupt, engine.Read(P0, ItemKey(0)).Status);
        Backfill(engine, items: 3, payloadBytes: 1000, indexes: [1, 2, 3]);
        Check(engine);
    }

    [Fact]
    public async Task A_scan_misses_no_row_while_staged_terms_are_merged()
    {
        const int Items = 512;
        using var engine = Open(_folder.Options with { MaxStagedBytes = 16 << 10 });
        Backfill(engine, Items, payloadBytes: 10, indexes: [1]);
        for (byte index = 2; index < 9; index++)
        {
            var range = All with { From = new[] { index }, To = new[] { index, byte.MaxValue, byte.MaxValue } };
            var writes = Enumerable.Range(0, Items).Select(i => Write(i, 10, [index], isReindexed: true)).Chunk(32)
                .Select(batch => engine.Start([.. batch])).ToList();
            var written = Task.WhenAll(writes);
            do Assert.Equal(Items, ((INodeStore)engine).ScanTerms(range, Items + 1).Count);
            while (!written.IsCompleted);
            Assert.All(await written, static result => Assert.True(result.Ok));
        }
    }

    [Fact]
    public void Terms_that_are_staged_during_a_merge_survive_its_end_and_a_restart()
    {
        const int Items = 3 * MergeSchedule.RowsPerStep;
        using (var engine = Open(NeverMerges)) Backfill(engine, Items, payloadBytes: 10, indexes: [2]);

        // The new term is behind the merge, and the removal of the old one in a table that the merge has finished.
        var (staged, options) = (new StagedTerms { IsAllowed = true }, NeverMerges);
        var change = Write(0, 10, [1], isReindexed: true);
        using (var writer = new WriterConnection(
            _folder.Database, options, new RowCache(0), new Memtable(), staged, static () => 0))
        {
            IndexWriter.Recover(writer, staged);
            Commit(writer.MergeStagedTerms);
            Commit(() => writer.Apply(change));
            while (staged.Merge is not null) Commit(writer.MergeStagedTerms);

            void Commit(Action work)
            {
                writer.Begin();
                work();
                writer.Commit();
            }
        }

        Assert.Equal(2, Number("SELECT COUNT(*) FROM staged"));
        using (var engine = Open(options)) Check(engine);
        MergeAll();
        Assert.Equal(Items, Number("SELECT COUNT(*) FROM term"));
    }

    [Theory]
    [InlineData(false, 16, 5)]
    [InlineData(true, 16, 45)]
    [InlineData(true, 20, 22)]
    [InlineData(true, 24, 5)]
    public void A_merge_yields_to_writes_unless_it_falls_behind(bool isWriting, int kibibytes, long pause)
    {
        var staged = new StagedTerms();
        var change = new StagedChange(new RecordRow(P0, ItemKey(0)), Term(1, 0), TermState.ToAdd);
        while (staged.Bytes < kibibytes << 10) staged.Apply([change]);
        var schedule = new MergeSchedule(staged, _folder.Options with { MaxStagedBytes = 16 << 10 }, openedAt: 0);
        if (isWriting) schedule.OnWrite(100);
        schedule.OnStep(began: 100, now: 105, succeeded: true);
        Assert.InRange(schedule.NextStep(105)!.Value - 105, pause - 1, pause);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2_000)]
    [InlineData(3, 1 << 20)]
    public void Random_writes_failures_and_crashes_leave_the_index_exact(ulong seed, long maxStagedBytes)
    {
        var random = new Prng(seed);
        Action<SqliteHandle>? fault = null;
        var merges = 0;
        var options = NeverMerges with
        {
            MaxStagedBytes = maxStagedBytes,
            RedoLogBytes = 16 << 10,
            RetryInterval = TimeSpan.FromMilliseconds(1),
            BeforeTransaction = connection => Interlocked.Exchange(ref fault, null)?.Invoke(connection),
            BeforeFlush = connection =>
            {
                if (++merges % 5 == 0) TransactionGate.FullDisk(connection);
            },
        };
        var engine = Open(options);
        for (var step = 0; step < 200; step++)
        {
            var before = _expected.ToList();
            StoreChange[] changes = [.. Enumerable.Range(0, 8).Where(_ => random.Chance(0.3)).Select(RandomChange)];
            if (changes.Length > 0 && random.Chance(0.1)) Volatile.Write(ref fault, TransactionGate.FailCommit);
            if (changes.Length > 0 && !engine.Write(changes).Ok)
            {
                _expected.Clear();
                before.ForEach(row => _expected.Add(row.Key, row.Value));
            }

            if (random.Chance(0.05))
            {
                using var crashed = _folder.AfterCrashOf(engine);
                engine.Dispose();
                SqliteEngine.Delete(_folder.Path);
                crashed.CopyStoreTo(_folder);
                Volatile.Write(ref fault, null);
                engine = Open(options);
            }

            Check(engine, pageSize: 1 + random.Below(9));
        }

        engine.Dispose();
        MergeAll();
        Assert.Equal(ExpectedRows().Count, Number("SELECT COUNT(*) FROM term"));
        Assert.Equal(Number("SELECT COUNT(large) FROM record"), Number("SELECT COUNT(*) FROM large"));

        StoreChange RandomChange(int item)
        {
            if (random.Chance(0.1) && _expected.Remove(ItemKey(item))) return Remove(ItemKey(item));
            byte[] indexes = [.. ((byte[])[1, 2, 3]).Where(_ => random.Chance(0.5))];
            var payloadBytes = random.Chance(0.1) ? 700 : item % 3 == 0 ? 10 : item == 1 ? 400 : 1000;
            return Write(item, payloadBytes, indexes, isReindexed: random.Chance(0.7));
        }
    }

    private static SqliteEngine Open(SqliteOptions options)
    {
        var engine = SqliteEngine.Open(options);
        ((IReindexingStore)engine).AllowReindexedFormat();
        return engine;
    }

    private static Key ItemKey(int item) => Key.OfSorted("type", "b", "p", $"{item:d5}");

    // The terms of adjacent items are scattered.
    private static byte[] Term(byte index, int item)
    {
        var term = new byte[32];
        term[0] = index;
        BinaryPrimitives.WriteUInt64BigEndian(term.AsSpan(1), VersionsHash.Mix((ulong)item + 1) >> 1);
        return term;
    }

    private StoreChange.PutRecord Write(int item, int payloadBytes, byte[] indexes, bool isReindexed)
    {
        var payload = new byte[payloadBytes];
        Array.Fill(payload, (byte)item);
        var value = IndexedValue.Create([.. indexes.Select(index => Term(index, item))], payload);
        var record = ConsistentRow.RecordOf(new Sibling(ConsistentRow.DotOf(++_version), _version, value));
        var stored = _expected[ItemKey(item)] = new StoredRecord(record, (ulong)_version + 1, (ulong)_version);
        return new StoreChange.PutRecord(P0, ItemKey(item), stored) { IsBulk = isReindexed, IsReindexed = isReindexed };
    }

    private void Backfill(SqliteEngine engine, int items, int payloadBytes, byte[] indexes)
    {
        foreach (var batch in Enumerable.Range(0, items).Chunk(128))
            engine.Store([.. batch.Select(item => Write(item, payloadBytes, indexes, isReindexed: true))]);
    }

    // Leaves three rows with kept payloads and staged terms.
    private void Fill()
    {
        using (var engine = Open(NeverMerges))
        {
            Backfill(engine, items: 3, payloadBytes: 1000, indexes: [1]);
            Backfill(engine, items: 3, payloadBytes: 1000, indexes: [1, 2]);
        }

        Assert.Equal(3, Number("SELECT COUNT(*) FROM record WHERE large < 0"));
        Assert.Equal(6, Number("SELECT COUNT(*) FROM staged"));
    }

    private void MergeAll()
    {
        using var engine = Open(_folder.Options with { FlushAfterIdle = TimeSpan.Zero });
        BlockUntil(() => Number(engine, "SELECT COUNT(*) FROM staged") == 0, WaitTimeout);
        Check(engine);
    }

    private List<IndexRow> ExpectedRows() =>
        [.. IndexOf(_expected.Select(static row => (P0, row.Key, row.Value)), All)];

    private void Check(SqliteEngine engine, int pageSize = 4096)
    {
        foreach (var (key, stored) in _expected) Assert.Equal(stored, engine.Read(P0, key).Stored);
        Assert.Equal(_expected.Values.Take(64), engine.Scan(P0, null, 64).Select(static row => row.Stored));
        var expected = ExpectedRows();
        Assert.Equal(expected, Pages(All, engine.ScanIndex));
        Assert.Equal(Enumerable.Reverse(expected), Pages(All with { IsDescending = true }, engine.ScanIndex));
        Assert.Empty(expected.Select(static row => row.Place)
            .Except(Pages(All, ((INodeStore)engine).ScanTerms).Select(static row => row.Place)));

        List<IndexRow> Pages(IndexRange range, Func<IndexRange, int, IReadOnlyList<IndexRow>> scan)
        {
            List<IndexRow> rows = [];
            while (scan(range, pageSize) is var page)
            {
                rows.AddRange(page);
                if (page.Count < pageSize) break;
                range = range with { After = page[^1].Place };
            }

            return rows;
        }
    }

    private static long Number(SqliteEngine engine, string sql)
    {
        using var connection = new Connection(engine.Options.Database, engine.Options, readOnly: true);
        return connection.Number(sql);
    }

    private long Number(string sql)
    {
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: false);
        return connection.Number(sql);
    }
}
