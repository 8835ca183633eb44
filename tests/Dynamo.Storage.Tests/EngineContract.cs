using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The contract that every storage engine must satisfy.</summary>
public abstract class EngineContract : IDisposable
{
    private readonly Lazy<IStorageEngine> _engine;

    protected EngineContract() => _engine = new Lazy<IStorageEngine>(Open);

    private IStorageEngine Engine => _engine.Value;

    protected abstract IStorageEngine Open();

    public virtual void Dispose()
    {
        if (_engine.IsValueCreated) Engine.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void An_empty_store_has_nothing()
    {
        Assert.Equal(StoreReadStatus.Missing, Engine.Read(P0, KeyOf(1)).Status);
        Assert.Empty(Engine.Scan(P0, null, 10));
        Assert.Empty(Engine.ScanKeys(P0, null, null, 10));
        Assert.Empty(Engine.Partitions());
        Assert.Empty(Engine.HintOwners());
        Assert.Empty(Engine.HintsFor(KeyOf(1)));
        Assert.Null(Engine.Lease(P0));
        Assert.Null(Engine.MetadataEntry("founding"));
        Assert.Equal(default, Engine.Counts());
        Assert.Null(Engine.Error);
    }

    [Theory]
    [InlineData(1, 4, 10)]
    [InlineData(26, 3100, 400_000)]
    public void The_terms_in_a_body_are_indexed_and_replaced_with_it(int count, int termBytes, int payloadBytes)
    {
        var key = Key.OfSorted("type", "b", "p", "s");
        var range = new IndexRange(key.Bucket, IndexedValue.Field, default, new byte[] { byte.MaxValue });
        foreach (var first in (int[])[0, 100])
        {
            byte[][] terms = [.. Enumerable.Range(first, count).Select(i => Enumerable.Repeat((byte)i, termBytes).ToArray())];
            var stored = Siblings((ulong)first + 1, (IndexedValue.Create([.. terms], new byte[payloadBytes]), 0));
            Engine.Store(Put(key, stored));

            Assert.Equal(terms, Engine.ScanIndex(range, 100).Select(static row => row.Place.Term.ToArray()));
            var outline = RecordCodec.MetadataOf(stored.Record).Siblings[0].Value!;
            Assert.Equal(terms, IndexedValue.TermsOf(outline));
            Assert.True(IndexedValue.PayloadOf(outline).IsEmpty);
        }

        // A body that only claims to have terms has none.
        var malformed = new Value { ContentType = IndexedValue.ContentType, Body = new byte[] { 2, 1, 7, 9 } };
        Engine.Store(Put(key, Siblings(200, (malformed, 0))));
        Assert.Empty(Engine.ScanIndex(range, 100));
    }

    [Fact]
    public async Task A_write_is_readable_as_soon_as_it_is_enqueued_and_after_it_is_durable()
    {
        var written = Engine.Start(Put(KeyOf(1), Stored(1, "x", floor: 7)));
        Assert.Equal("x", TextOf(Engine.Read(P0, KeyOf(1))));
        Assert.True((await written.WaitAsync(WaitTimeout)).Ok);
        var read = Engine.Read(P0, KeyOf(1));
        Assert.Equal(StoreReadStatus.Found, read.Status);
        Assert.False(read.Queued);
        Assert.Equal(Stored(1, "x", floor: 7), read.Stored);
        Assert.Equal(StoreReadStatus.Missing, Engine.Read(P1, KeyOf(1)).Status);
    }

    [Fact]
    public void A_read_result_is_not_affected_by_later_writes()
    {
        // Records are decoded only after they have been overwritten. The lengths straddle the threshold for copying
        // bytes.
        int[] lengths = [20, 10, 800, 790, 0, 1100, 5000, 700, 940, 930, 1010, 3000, 2990, 40, 39];
        var reads = new List<StoreRead>();
        for (var i = 0; i < lengths.Length; i++)
        {
            var body = new byte[lengths[i]];
            Array.Fill(body, (byte)(i + 1));
            Engine.Store(Put(KeyOf(1), StoredBytes((ulong)i + 1, body)));
            reads.Add(Engine.Read(P0, KeyOf(1)));
        }

        for (var i = 0; i < lengths.Length; i++)
        {
            var body = Assert.Single(reads[i].Stored!.Record.Siblings).Value!.Body;
            Assert.Equal(lengths[i], body.Length);
            Assert.Equal(-1, body.Span.IndexOfAnyExcept((byte)(i + 1)));
        }
    }

    [Fact]
    public void Changes_of_one_write_are_applied_in_order()
    {
        Engine.Store(Put(KeyOf(1), Stored(1, "a")), Put(KeyOf(2), Stored(2)), Remove(KeyOf(1)),
            Put(KeyOf(1), Stored(3, "c")), Remove(KeyOf(2)));
        Assert.Equal("c", TextOf(Engine.Read(P0, KeyOf(1))));
        Assert.Equal(StoreReadStatus.Missing, Engine.Read(P0, KeyOf(2)).Status);
        Assert.Equal(new StoreCounts(1, 0, 1), Engine.Counts());
    }

    [Fact]
    public void Removing_a_missing_record_or_hint_does_nothing()
    {
        Engine.Store(Remove(KeyOf(1)), new StoreChange.RemoveHint(Ann, KeyOf(1), 5));
        Assert.Equal(default, Engine.Counts());
        Assert.Equal(0, Engine.HintCount(Ann));
    }

    [Fact]
    public void Paged_scans_return_every_key_once_and_in_order()
    {
        // Out of order, and with buckets whose order differs from their length and from UTF-16's.
        string[] buckets = ["b", "a", "aa", "z", "\uFFEE", "\U0001F600", "a\0", TypedBucket.Name("a", "b"), TypedBucket.Name("a", "ba"), TypedBucket.Name("ab", "a")];
        var keys = buckets.SelectMany(b => Enumerable.Range(0, 9).Select(i => Key.Of(TypedBucket.TypeOf(b), TypedBucket.BucketOf(b), $"{(i * 7) % 9}"))).ToList();
        Engine.Store([.. keys.Select(static key => Put(key, Stored(1, key.ToString()), P7))]);
        Engine.Store(Put(KeyOf(1), Stored(1), P1));
        keys.Sort();

        foreach (var limit in new[] { 1, 4, keys.Count, 1000 })
        {
            Assert.Equal(keys, Pages(after => Engine.Scan(P7, after, limit).Select(x => x.Key), limit));
            Assert.Equal(keys, Pages(after => Engine.ScanKeys(P7, null, after, limit).Select(x => x.Key), limit));
            foreach (var bucket in buckets)
            {
                Assert.Equal(
                    keys.Where(k => k.Bucket == bucket),
                    Pages(after => Engine.ScanKeys(P7, bucket, after, limit).Select(x => x.Key), limit));
            }
        }

        Assert.All(Engine.Scan(P7, null, 1000), x =>
            Assert.Equal(x.Key.ToString(), TextOf(new StoreRead(StoreReadStatus.Found, x.Stored))));
        Assert.Empty(Engine.Scan(P7, null, 0));
    }

    [Fact]
    public void A_scan_resumes_after_a_missing_key_or_a_key_in_another_bucket()
    {
        foreach (var bucket in new[] { "a", "b", "c" }) Engine.Store(Put(KeyOf(5, bucket), Stored(1)));
        Assert.Equal([KeyOf(5, "b"), KeyOf(5, "c")], Engine.Scan(P0, KeyOf(3, "b"), 9).Select(x => x.Key));
        Assert.Equal([KeyOf(5, "c")], Engine.Scan(P0, KeyOf(6, "b"), 9).Select(x => x.Key));
        Assert.Equal([KeyOf(5, "b")], Engine.ScanKeys(P0, "b", KeyOf(6, "a"), 9).Select(x => x.Key));
        Assert.Empty(Engine.ScanKeys(P0, "b", KeyOf(1, "c"), 9));
        Assert.Empty(Engine.ScanKeys(P0, new string('x', 300), null, 9));
    }

    [Fact]
    public void Binary_and_maximum_length_keys_stay_distinct()
    {
        var names = new byte[][] { [0], [0, 0], [0, 1], [255], [255, 255], new byte[4096], [.. new byte[4095], 1] };
        var keys = names.Select(n => Key.TryCreate(new string('b', 255), n, out var k, out _) ? k : null!).ToList();
        for (var i = 0; i < keys.Count; i++) Engine.Store(Put(keys[i], Stored((ulong)i + 1, $"{i}")));
        for (var i = 0; i < keys.Count; i++) Assert.Equal($"{i}", TextOf(Engine.Read(P0, keys[i])));
        Assert.Equal(keys.Order(), Engine.Scan(P0, null, 99).Select(x => x.Key));
    }

    [Fact]
    public void Values_of_every_size_round_trip()
    {
        var random = new Prng(1);
        foreach (var size in new[] { 0, 1, 7, 8, 9, 900, 1100, 4000, 4096, 70_000, 1 << 20 })
        {
            var body = new byte[size];
            for (var i = 0; i < size; i++) body[i] = (byte)random.Next();
            var stored = StoredBytes(9, body);
            Engine.Store(Put(KeyOf(size % 9999), stored));
            Assert.Equal(stored, Engine.Read(P0, KeyOf(size % 9999)).Stored);
        }
    }

    [Fact]
    public void Sizes_of_partitions_follow_puts_replacements_and_removals()
    {
        Assert.Empty(Engine.Sizes()!);
        Engine.Store(Put(KeyOf(1), Stored(1, new string('x', 5000))), Put(KeyOf(2), Stored(2, "y")));
        Engine.Store(new StoreChange.PutRecord(P1, KeyOf(3), Stored(3, "z")));
        var sizes = Engine.Sizes()!;
        Assert.Equal([(P0, 2L), (P1, 1L)], sizes.Select(size => (size.Key, size.Value.Keys)));
        Assert.InRange(sizes[P0].Bytes, 5000, 5500);
        Assert.InRange(sizes[P1].Bytes, 1, 500);

        Engine.Store(Put(KeyOf(1), Stored(4, new string('x', 90_000))));
        Assert.Equal(2, Engine.Sizes()![P0].Keys);
        Assert.InRange(Engine.Sizes()![P0].Bytes, 90_000, 90_500);
        Engine.Store(Remove(KeyOf(1)), new StoreChange.RemoveRecord(P1, KeyOf(3)), new StoreChange.RemoveRecord(P1, KeyOf(9)));
        sizes = Engine.Sizes()!;
        Assert.Equal([(P0, 1L)], sizes.Select(size => (size.Key, size.Value.Keys)));
        Assert.InRange(sizes[P0].Bytes, 1, 500);
    }

    [Fact]
    public void Counts_follow_puts_replacements_tombstones_and_removals()
    {
        Engine.Store(Put(KeyOf(1), Stored(1)), Put(KeyOf(2), Stored(2, null)), Put(KeyOf(1), Stored(3), P1));
        Assert.Equal(new StoreCounts(3, 1, 2), Engine.Counts());
        Engine.Store(Put(KeyOf(1), Stored(4, null)), Put(KeyOf(2), Stored(5)));
        Assert.Equal(new StoreCounts(3, 1, 2), Engine.Counts());
        Engine.Store(Remove(KeyOf(1)), Remove(KeyOf(1), P1));
        Assert.Equal(new StoreCounts(1, 0, 1), Engine.Counts());
        Assert.Equal([P0], Engine.Partitions());
    }

    [Fact]
    public void Key_scans_report_which_keys_are_deleted()
    {
        Engine.Store(Put(KeyOf(1), Stored(1)), Put(KeyOf(2), Stored(2, null)));
        Assert.Equal([(KeyOf(1), false), (KeyOf(2), true)], Engine.ScanKeys(P0, null, null, 9));
        Engine.Store(Put(KeyOf(1), Stored(3, null)), Put(KeyOf(2), Stored(4)));
        Assert.Equal([(KeyOf(1), true), (KeyOf(2), false)], Engine.ScanKeys(P0, "b", null, 9));
    }

    [Fact]
    public void Key_scans_at_a_time_report_expired_keys_as_deleted()
    {
        Value small = new() { Body = new byte[1] }, large = new() { Body = new byte[100_000] };
        Engine.Store(Put(KeyOf(1), Siblings(3, (small, 10))), Put(KeyOf(2), Siblings(3, (small, 10), (small, 0))));
        Engine.Store(Put(KeyOf(3), Siblings(3, (small, 10), (null, 0), (small, 20))));
        Engine.Store(Put(KeyOf(4), Siblings(3, (large, 10))));

        Assert.Equal([false, false, false, false], DeletedAt(9));
        Assert.Equal([true, false, false, true], DeletedAt(10));
        Assert.Equal([true, false, true, true], DeletedAt(20));
        Assert.DoesNotContain(Engine.ScanKeys(P0, "b", null, 9), static row => row.IsDeleted);

        IEnumerable<bool> DeletedAt(long now) =>
            Engine.ScanKeys(P0, "b", null, 9, new Instant(now)).Select(static row => row.IsDeleted);
    }

    [Fact]
    public void A_hint_is_removed_only_with_its_current_stamp()
    {
        var first = HintOf(Ann, KeyOf(1), Engine.NextHintStamp());
        var grown = HintOf(Ann, KeyOf(1), Engine.NextHintStamp());
        Engine.Store(Put(first));
        Engine.Store(Put(grown));
        Engine.Store(Remove(first));
        Assert.Equal(grown, Engine.ReadHint(Ann, KeyOf(1)));
        Assert.Equal(1, Engine.HintCount(Ann));
        Engine.Store(Remove(grown));
        Assert.Null(Engine.ReadHint(Ann, KeyOf(1)));
        Assert.Equal(0, Engine.HintCount(Ann));
        Assert.Empty(Engine.HintOwners());
    }

    [Fact]
    public void Hints_are_found_by_owner_and_by_key()
    {
        var hints = new[]
        {
            HintOf(Bob, KeyOf(2), 11), HintOf(Bob, KeyOf(1), 12), HintOf(Ann, KeyOf(2), 13), HintOf(Bob, KeyOf(3), 14),
        };
        foreach (var hint in hints) Engine.Store(Put(hint));
        Assert.Equal([Ann, Bob], Engine.HintOwners());
        Assert.Equal(3, Engine.HintCount(Bob));
        Assert.Equal([hints[1], hints[0]], Engine.ScanHints(Bob, null, 2));
        Assert.Equal([hints[3]], Engine.ScanHints(Bob, KeyOf(2), 2));
        Assert.Equal([hints[2], hints[0]], Engine.HintsFor(KeyOf(2)));
        Assert.Empty(Engine.ScanHints(Cid, null, 9));
        Assert.Null(Engine.ReadHint(Cid, KeyOf(1)));
    }

    [Fact]
    public void Hint_stamps_only_grow()
    {
        var stamps = new ulong[4][];
        Parallel.For(0, 4, t => stamps[t] = [.. Enumerable.Range(0, 1000).Select(_ => Engine.NextHintStamp())]);
        Assert.All(stamps, run => Assert.Equal(run.Order(), run));
        Assert.Equal(4000, stamps.SelectMany(s => s).Distinct().Count());
    }

    [Fact]
    public void Leases_and_metadata_entries_are_replaced_by_the_latest_write()
    {
        Engine.Store(new StoreChange.PutLease(P1, new GenerationLease(ulong.MaxValue, 1000)));
        Engine.Store(new StoreChange.PutLease(P1, new GenerationLease(7, ulong.MaxValue)));
        Assert.Equal(new GenerationLease(7, ulong.MaxValue), Engine.Lease(P1));
        Assert.Null(Engine.Lease(P0));
        Engine.Store(new StoreChange.PutMetadata("a", new byte[] { 1 }), new StoreChange.PutMetadata("b", default));
        Engine.Store(new StoreChange.PutMetadata("a", new byte[] { 2, 3 }));
        Assert.Equal([2, 3], Engine.MetadataEntry("a")!.Value.ToArray());
        Assert.Equal(0, Engine.MetadataEntry("b")!.Value.Length);
        Assert.Null(Engine.MetadataEntry("c"));
    }

    [Fact]
    public void Writes_and_barriers_complete_in_order()
    {
        var order = new List<int>();
        for (var i = 0; i < 500; i++)
        {
            var n = i;
            Engine.Enqueue(
                i % 3 == 0 ? [] : [Put(KeyOf(i), Stored(1))],
                result =>
                {
                    Assert.True(result.Ok);
                    order.Add(n);
                });
        }

        Engine.Store();
        Assert.Equal(Enumerable.Range(0, 500), order);
    }

    [Fact]
    public async Task A_completion_callback_can_enqueue_the_next_write()
    {
        var done = new TaskCompletionSource();
        void Next(int i) => Engine.Enqueue([Put(KeyOf(i), Stored(1))], _ =>
        {
            if (i < 20) Next(i + 1);
            else done.SetResult();
        });
        Next(0);
        await done.Task.WaitAsync(WaitTimeout);
        Assert.Equal(21, Engine.Counts().Records);
    }

    [Fact]
    public void A_closed_store_returns_an_error_instead_of_hanging()
    {
        Engine.Dispose();
        Engine.Dispose();
        Assert.Equal("The store is closed.", Engine.Write(Put(KeyOf(1), Stored(1))).Error);
        Assert.Equal(StoreReadStatus.Failed, Engine.Read(P0, KeyOf(1)).Status);
    }

    [Fact]
    public async Task Concurrent_readers_see_complete_records_that_are_never_older_than_the_last_acknowledged_write()
    {
        const int Keys = 8, Rounds = 300;
        var acknowledged = 1L;
        using var stop = new CancellationTokenSource();
        for (var k = 0; k < Keys; k++) Engine.Store(Put(KeyOf(k), Stored(1, "1")));
        // Dedicated threads, because the pool has only one per core and the readers would starve write completions.
        var readers = Enumerable.Range(0, 4).Select(r => Task.Factory.StartNew(
            () =>
            {
                var seen = new long[Keys];
                var reads = 0;
                while (!stop.IsCancellationRequested || reads == 0)
                {
                    var k = reads++ % Keys;
                    seen[k] = Math.Max(seen[k], Volatile.Read(ref acknowledged));
                    var read = Engine.Read(P0, KeyOf(k));
                    Assert.Equal(StoreReadStatus.Found, read.Status);
                    var value = long.Parse(TextOf(read)!);
                    Assert.True(value >= seen[k], $"Key {k} went back from {seen[k]} to {value}.");
                    seen[k] = value;
                    if (reads % 16 == 0) Assert.Equal(Keys, Engine.Scan(P0, null, 100).Count);
                    if (reads % 16 == 8) Assert.Equal([P0], Engine.Partitions());
                    // Without this, four busy readers would leave the writer little CPU time.
                    if (reads % 32 == 0) Thread.Yield();
                }

                return reads;
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)).ToList();
        Task<WriteResult>? last = null;
        for (var i = 2; i <= Rounds; i++)
        {
            last = Engine.Start([.. Enumerable.Range(0, Keys).Select(k => Put(KeyOf(k), Stored((ulong)i, $"{i}")))]);
            if (i % 10 != 0) continue;
            Assert.True((await last.WaitAsync(WaitTimeout)).Ok);
            Volatile.Write(ref acknowledged, i);
        }

        await last!.WaitAsync(WaitTimeout);
        await stop.CancelAsync();
        Assert.All(await Task.WhenAll(readers).WaitAsync(WaitTimeout), reads => Assert.True(reads > 0));
    }

    private static List<Key> Pages(Func<Key?, IEnumerable<Key>> page, int limit)
    {
        var all = new List<Key>();
        while (true)
        {
            var next = page(all.Count == 0 ? null : all[^1]).ToList();
            Assert.True(next.Count <= limit);
            all.AddRange(next);
            if (next.Count < limit) return all;
        }
    }
}
