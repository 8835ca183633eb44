using Dynamo.Core;
using Dynamo.Core.Consensus;

namespace Dynamo.Storage.Tests;

/// <summary>The memtable's lookups and scans, while its pages split and merge.</summary>
public sealed class MemtableTests : IDisposable
{
    private static readonly PartitionId P0 = new(0);
    private static readonly Comparer<RecordRow> RowOrder =
        Comparer<RecordRow>.Create(static (x, y) => (x.Partition, x.Key).CompareTo((y.Partition, y.Key)));

    private readonly TempFolder _folder = new();
    private readonly RedoSegment[] _segments;

    public MemtableTests()
    {
        Directory.CreateDirectory(_folder.Path);
        _segments = [.. Enumerable.Range(0, RedoFile.Count)
            .Select(slot => new RedoSegment(slot + 1, new RedoFile(_folder.Database, slot), salt: 0))];
    }

    public void Dispose()
    {
        foreach (var segment in _segments) segment.File.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 5)]
    [InlineData(3, 90)]
    public void Random_changes_give_the_same_results_as_a_sorted_dictionary(int seed, int percentOfLongKeys)
    {
        var random = new Random(seed);
        RecordRow[] ids = [.. Enumerable.Range(0, percentOfLongKeys > 50 ? 300 : 3000).Select(RandomId)];
        var (memtable, model) = (new Memtable(), new SortedDictionary<RecordRow, LoggedRow>(RowOrder));
        // The memtable grows and shrinks twice, and ends empty.
        foreach (var percentOfPuts in (int[])[90, 5, 70, 0])
        {
            for (var step = 0; step < 4 * ids.Length; step++)
            {
                var id = ids[percentOfPuts == 0 ? step % ids.Length : random.Next(ids.Length)];
                Assert.Equal(model.TryGetValue(id, out var row) ? row : null, memtable.Find(id));
                if (random.Next(100) < percentOfPuts) memtable.Put(id, model[id] = RandomRow(random));
                else if (model.Remove(id)) memtable.Remove(id);
                if (step % 100 == 0) AssertScans(memtable, model, id, limit: random.Next(1, 500));
            }
        }

        Assert.Empty(memtable.After(null));

        RecordRow RandomId(int number)
        {
            var padding = random.Next(100) < percentOfLongKeys ? Key.MaxNameBytes - 4 - random.Next(2) * 2000 : 0;
            var name = $"{number}{new string('x', padding)}";
            var key = random.Next(3) switch
            {
                0 => Key.Of("b", name),
                1 => Key.Of("type", "bü", name),
                _ => Key.Of(new string('c', padding > 0 ? Key.MaxBucketBytes : 2), name),
            };
            return new RecordRow(new PartitionId(random.Next(3) * 300), key);
        }
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 10)]
    public void An_index_scan_returns_the_current_terms_in_order(int seed, int percentOfLongTerms)
    {
        var (random, memtable) = (new Random(seed), new Memtable());
        var model = new Dictionary<RecordRow, (List<IndexedTerm> Terms, ulong Versions)>();
        for (var step = 0; step < 4000; step++)
        {
            var id = new RecordRow(
                new PartitionId(random.Next(2)), Key.Of(random.Next(2) == 0 ? "b" : "bb", $"{random.Next(150)}"));
            if (random.Next(100) < (step < 2500 ? 80 : 10))
            {
                var body = RecordCodec.ToBytes(Samples.Stored((ulong)step + 1).Record);
                List<IndexedTerm> terms = [.. Enumerable.Range(0, random.Next(4)).Select(_ => RandomTerm())
                    .DistinctBy(static term => (term.Field, term.Term[0]))];
                terms.Sort(IndexedTerm.Compare);
                var buffer = new TermBuffer();
                foreach (var (field, term, ends) in terms) buffer.Add(field, term, ends);
                memtable.Put(id, RandomRow(random), LoggedTerms.Append(buffer, body, new WireWriter()));
                model[id] = (terms, IndexRows.VersionsOf(body));
            }
            else if (model.Remove(id))
            {
                memtable.Remove(id);
            }

            if (step % 20 == 0) AssertScan(id.Key, RandomTerm());
        }

        Assert.Equal(model.Values.Sum(static row => row.Terms.Count), _segments.Sum(static s => s.LiveTerms));

        // The last two fields have opposite orders in UTF-8 and in UTF-16.
        IndexedTerm RandomTerm() => new(
            random.GetItems<string>(["f", "fü", "f\uFF21", "f\U0001F600"], 1)[0],
            [(byte)random.Next(30), .. new byte[random.Next(100) < percentOfLongTerms ? random.Next(40_000) : 0]],
            random.NextInt64());

        void AssertScan(Key key, IndexedTerm at)
        {
            var range = new IndexRange(key.Bucket, at.Field, new[] { (byte)random.Next(10) }, new byte[] { 25 })
            {
                After = random.Next(2) == 0 ? new IndexPlace(at.Term, key.Name.ToArray()) : null,
                IsDescending = random.Next(2) == 0,
            };
            var expected =
                from row in model
                from term in row.Value.Terms
                let place = new IndexPlace(term.Term, row.Key.Key.Name.ToArray())
                where row.Key.Key.Bucket == range.Bucket && term.Field == range.Field && range.Contains(place)
                orderby place, row.Key.Partition
                select new IndexRow(place, row.Key.Partition, row.Value.Versions, term.Ends);
            using var found = memtable.ScanIndex(
                key.BucketUtf8.ToArray(), range, static _ => false, limit: 100, withVersions: true);
            Assert.Equal((range.IsDescending ? expected.Reverse() : expected).Take(100), found.Matches);
        }
    }

    [Fact]
    public void The_keys_that_remain_after_a_flush_share_few_pages()
    {
        var entries = new PackedList();
        var (table, random) = (new LoggedRowTable(entries), new Random(1));
        RecordRow[] ids =
            [.. Enumerable.Range(0, 20_000).Select(static i => new RecordRow(P0, Key.Of("b", $"{i:00000}")))];
        foreach (var id in ids) table.Put(id, RandomRow(random), default, new TermBuffer());
        foreach (var (index, id) in ids.Index())
            if (index % 100 != 0) table.Remove(id, new TermBuffer());

        Assert.Equal(200, table.From(P0, null).Count());
        Assert.InRange(entries.From(default).Last().Page + 1, 1, 4);
    }

    private void AssertScans(Memtable memtable, SortedDictionary<RecordRow, LoggedRow> model, RecordRow at, int limit)
    {
        Assert.Equal(model.Select(static entry => (entry.Key, entry.Value)), memtable.After(null));
        Assert.Equal(
            model.Keys.Where(id => RowOrder.Compare(id, at) > 0), memtable.After(at).Select(static entry => entry.Id));
        Assert.Equal(model.Keys.Select(static id => id.Partition).Distinct(), memtable.Partitions().Order());
        Assert.All(
            _segments, segment => Assert.Equal(model.Values.Count(row => row.Segment == segment), segment.LiveRows));

        List<(Key Key, bool IsDeleted)> keys = [.. model.Where(entry => entry.Key.Partition == at.Partition)
            .Select(static entry => (entry.Key.Key, entry.Value.Size.IsDeleted))];
        (string?, Key?)[] ranges = [(null, null), (null, at.Key), (at.Key.Bucket, null), ("cc", at.Key)];
        foreach (var (bucket, after) in ranges)
        {
            var expected =
                keys.Where(row => (bucket is null || row.Key.Bucket == bucket) && row.Key.CompareTo(after) > 0);
            Assert.Equal(
                expected.Take(limit), memtable.Keys(at.Partition, new KeyRange(bucket, after), limit, now: default));
        }

        var before = keys.Where(row => row.Key.Bucket == at.Key.Bucket && row.Key.CompareTo(at.Key) < 0).Reverse();
        Assert.Equal(before.Take(limit), memtable.KeysBefore(at.Partition, at.Key, limit));
    }

    private LoggedRow RandomRow(Random random) => new(
        _segments[random.Next(_segments.Length)], random.Next(), random.Next(), (uint)random.NextInt64(),
        (ulong)random.NextInt64(), (ulong)random.NextInt64(), (RowKind)random.Next(3));
}
