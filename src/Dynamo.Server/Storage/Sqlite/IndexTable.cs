using System.Text;

namespace Dynamo.Storage;

/// <summary>Reads and updates the secondary index, which has one row per term and key.</summary>
/// <remarks>
/// <code>
///   field    id | bucket | field | sum
///   term     id | term | key | partition
///   record   partition | bucket | key | .. | body: includes the index fields, even if the value is large
/// </code>
/// One search finds the matches in all partitions, and rewriting a record with the same terms does not touch the index.
/// A scan reads each matching record in the same snapshot, and reports a row whose record lacks the term as damaged.
/// Each new row costs a page write because rows are scattered; storing field ids instead of names saves a third.
/// </remarks>
internal sealed class IndexTable(Connection connection)
{
    /// <summary>The rows of a range, each with its record.</summary>
    internal const string ScanSql = """
        SELECT t, term.n, term.p, deleted, sum, generation, floor, body, large, f
        FROM term LEFT JOIN record ON record.p = term.p AND record.b = ?1 AND record.n = term.n
        WHERE f = (SELECT id FROM field WHERE b = ?1 AND name = ?2) AND (t, term.n) > (?3, ?4) AND t <= ?5 ORDER BY t, term.n, term.p
        """;

    /// <summary>The same rows in descending order. The position is now the upper bound, and ?5 the lower.</summary>
    internal const string DescendingScanSql = """
        SELECT t, term.n, term.p, deleted, sum, generation, floor, body, large, f
        FROM term LEFT JOIN record ON record.p = term.p AND record.b = ?1 AND record.n = term.n
        WHERE f = (SELECT id FROM field WHERE b = ?1 AND name = ?2) AND (t, term.n) < (?3, ?4) AND t >= ?5
        ORDER BY t DESC, term.n DESC, term.p DESC
        """;

    /// <summary>The rows of <see cref="ScanSql"/> without their records.</summary>
    internal const string TermsSql = """
        SELECT t, n, p FROM term
        WHERE f = (SELECT id FROM field WHERE b = ?1 AND name = ?2) AND (t, n) > (?3, ?4) AND t <= ?5 ORDER BY t, n, p
        """;

    /// <summary>The rows of <see cref="DescendingScanSql"/> without their records.</summary>
    internal const string DescendingTermsSql = """
        SELECT t, n, p FROM term
        WHERE f = (SELECT id FROM field WHERE b = ?1 AND name = ?2) AND (t, n) < (?3, ?4) AND t >= ?5
        ORDER BY t DESC, n DESC, p DESC
        """;

    // Clients choose field names, so the cache must be bounded.
    private const int MaxCachedFields = 4096;

    private readonly Dictionary<(string Bucket, string Name), long> _fields = [];
    private Statement? _scan, _descendingScan, _terms, _descendingTerms, _findTerm, _put, _remove, _field, _addField;
    private Statement? _record;

    /// <summary>Returns whether the checksums of all fields are valid.</summary>
    public static bool HasIntactFields(Connection connection)
    {
        using var rows = new Statement(connection.Handle, "SELECT id, b, name, sum FROM field");
        while (rows.Step())
            if (rows.Number(3) != Rows.FieldChecksum(rows.Number(0), rows.Bytes(1), rows.Bytes(2))) return false;
        return true;
    }

    /// <summary>Removes fields that have no terms. Clients choose field names, so there may be very many.</summary>
    public static void RemoveUnusedFields(Connection connection)
    {
        try
        {
            connection.Execute("DELETE FROM field WHERE NOT EXISTS (SELECT 1 FROM term WHERE f = id)");
        }
        catch (SqliteFailure failure) when (failure.IsCorruption)
        {
            // Index queries report the damage.
        }
    }

    /// <summary>Returns whether every term of a record has its index row.</summary>
    public bool HasAll(PartitionId partition, Key key, IReadOnlyList<IndexedTerm> terms)
    {
        var row = _findTerm ??= connection.Prepare(
            "SELECT 1 FROM term WHERE f = (SELECT id FROM field WHERE b = ?5 AND name = ?6) AND t = ?2 AND n = ?3 AND p = ?4");
        foreach (var term in terms)
        {
            row.Bind(2, term.Term).Bind(3, key.Name).Bind(4, partition.Index).Bind(5, key.BucketUtf8).Bind(6, Encoding.UTF8.GetBytes(term.Field));
            using var reset = row.ResetOnExit();
            if (!row.Step()) return false;
        }

        return true;
    }

    /// <summary>Adds or removes an index row, unless that has been done.</summary>
    public void Write(RecordRow id, string field, ReadOnlySpan<byte> term, bool isNew)
    {
        var (partition, key) = id;
        (isNew ? _put ??= connection.Prepare("INSERT OR IGNORE INTO term VALUES (?1, ?2, ?3, ?4)") : DeleteTerm)
            .Bind(1, GetOrAddFieldId(key, field)).Bind(2, term).Bind(3, key.Name).Bind(4, partition.Index).Run();
    }

    /// <summary>Returns the index row that a stored record has for a term, or null if it lacks the term.</summary>
    public IndexRow? RowFor(RecordRow id, string field, IndexPlace place)
    {
        var row = _record ??= connection.Prepare(
            "SELECT deleted, sum, generation, floor, body, large FROM record WHERE p = ?1 AND b = ?2 AND n = ?3");
        row.Bind(1, id.Partition.Index).Bind(2, id.Key.BucketUtf8).Bind(3, id.Key.Name);
        using var reset = row.ResetOnExit();
        return row.Step() ? RowOf(row, 0, field, place, id) : null;
    }

    /// <summary>Removes an index row whose record lacks the term.</summary>
    public void Remove(OrphanedTerm row) =>
        DeleteTerm.Bind(1, row.Field).Bind(2, row.Place.Term.Span).Bind(3, row.Place.Name.Span).Bind(4, row.Partition).Run();

    /// <summary>Clears the cache of field ids, which may hold ids from a rolled-back transaction.</summary>
    public void ClearFieldCache() => _fields.Clear();

    /// <summary>Returns the committed rows of a range in order; orphaned rows go to <paramref name="damaged"/>.</summary>
    public IEnumerable<(Key Key, IndexRow Row)> Scan(byte[] bucket, IndexRange range, List<OrphanedTerm> damaged)
    {
        var rows = range.IsDescending
            ? _descendingScan ??= connection.Prepare(DescendingScanSql)
            : _scan ??= connection.Prepare(ScanSql);
        BindRange(rows, bucket, range);
        using var reset = rows.ResetOnExit();
        while (rows.Step())
        {
            var place = new IndexPlace(rows.Bytes(0).ToArray(), rows.Bytes(1).ToArray());
            var partition = new PartitionId(unchecked((int)rows.Number(2)));
            if (Key.TryRead(bucket, place.Name.Span, out var key)
                && RowOf(rows, 3, range.Field, place, new(partition, key)) is { } row) yield return (key, row);
            else damaged.Add(new OrphanedTerm(bucket, rows.Number(9), place, rows.Number(2)));
        }
    }

    /// <summary>Returns the committed rows of a range in order, without checking them against their records.</summary>
    public IEnumerable<(Key Key, IndexRow Row)> ScanTerms(byte[] bucket, IndexRange range)
    {
        var rows = range.IsDescending
            ? _descendingTerms ??= connection.Prepare(DescendingTermsSql)
            : _terms ??= connection.Prepare(TermsSql);
        BindRange(rows, bucket, range);
        using var reset = rows.ResetOnExit();
        while (rows.Step())
        {
            if (!Key.TryRead(bucket, rows.Bytes(1), out var key)) continue;
            var place = new IndexPlace(rows.Bytes(0).ToArray(), key.NameArray);
            yield return (key, new IndexRow(place, new PartitionId(unchecked((int)rows.Number(2))), 0, long.MaxValue));
        }
    }

    private static void BindRange(Statement rows, byte[] bucket, IndexRange range)
    {
        var (start, end) = range.IsDescending ? (range.UpperLimit, range.From) : (range.LowerLimit, range.To);
        rows.Bind(1, bucket).Bind(2, Encoding.UTF8.GetBytes(range.Field))
            .Bind(3, start.Term.Span).Bind(4, start.Name.Span).Bind(5, end.Span);
    }

    // Null if the record lacks the term. A corrupt record may have it, and keeps its rows until it is repaired.
    private static IndexRow? RowOf(Statement row, int first, string field, IndexPlace place, RecordRow id)
    {
        if (row.NumberOrNull(first) is null) return null;
        return Rows.IsIntact(row, first, id.Partition, id.Key.BucketUtf8, id.Key.Name, out var body, out _)
            ? IndexRows.At(body, field, place, id.Partition)
            : new IndexRow(place, id.Partition, 0, long.MaxValue);
    }

    private Statement DeleteTerm => _remove ??= connection.Prepare("DELETE FROM term WHERE f = ?1 AND t = ?2 AND n = ?3 AND p = ?4");

    // Returns the id of a field, assigning one on first use. The query returns a new id negated.
    private long GetOrAddFieldId(Key key, string name)
    {
        if (_fields.TryGetValue((key.Bucket, name), out var known)) return known;
        if (_fields.Count == MaxCachedFields) _fields.Clear();
        var utf8 = Encoding.UTF8.GetBytes(name);
        var field = _field ??= connection.Prepare("SELECT COALESCE((SELECT id FROM field WHERE b = ?1 AND name = ?2), -1 - COALESCE((SELECT MAX(id) FROM field), 0))");
        field.Bind(1, key.BucketUtf8).Bind(2, utf8).Step();
        var id = field.Number(0);
        field.Reset();
        if (id < 0)
        {
            id = -id;
            (_addField ??= connection.Prepare("INSERT INTO field VALUES (?1, ?2, ?3, ?4)"))
                .Bind(1, id).Bind(2, key.BucketUtf8).Bind(3, utf8).Bind(4, Rows.FieldChecksum(id, key.BucketUtf8, utf8)).Run();
        }

        return _fields[(key.Bucket, name)] = id;
    }
}

/// <summary>An orphaned index row: its record is missing or lacks the term.</summary>
/// <remarks><c>Place</c> is the term and key; <c>Field</c> is the field's id.</remarks>
internal sealed record OrphanedTerm(byte[] Bucket, long Field, IndexPlace Place, long Partition);

/// <summary>The effect of uncommitted writes on a range of the index.</summary>
internal sealed class PendingTerms
{
    private readonly HashSet<RecordRow> _records = [];
    private readonly List<IndexRow> _rows = [];
    private readonly bool _isDescending;

    public PendingTerms(PendingChanges<RecordRow> records, ReadOnlySpan<byte> bucket, IndexRange range)
    {
        foreach (var (row, pending) in records.All())
        {
            if (!row.Key.BucketUtf8.SequenceEqual(bucket)) continue;
            _records.Add(row);
            if (pending.Change is StoreChange.PutRecord put) _rows.AddRange(IndexRows.Of(range, row.Partition, row.Key, put.Stored.Record));
        }

        _isDescending = range.IsDescending;
        _rows.Sort(Compare);
    }

    /// <summary>Returns whether a row has a pending change.</summary>
    public bool Replaces(RecordRow row) => _records.Count > 0 && _records.Contains(row);

    /// <summary>Returns a page in which pending records replace logged ones, and both replace stored ones.</summary>
    /// <remarks>The staged rows belong to stored records that are not replaced.</remarks>
    public List<IndexRow> Merge(
        Memtable.Snapshot logged, List<IndexRow> staged, IEnumerable<(Key Key, IndexRow Row)> stored, int limit)
    {
        // Without this bound, every page would pass all later rows that the log replaces, looking for a current one.
        if (logged.Matches.Count == limit) stored = stored.TakeWhile(at => Compare(at.Row, logged.Matches[^1]) <= 0);
        var current = stored.Where(match => new RecordRow(match.Row.Partition, match.Key) is var row
            && !Replaces(row) && !logged.Contains(row));
        var inDatabase = MergedPage.Union(staged, current.Select(static match => match.Row), Compare);
        var durable = MergedPage.Union(logged.Matches, inDatabase, Compare);
        return [.. MergedPage.Union(_rows, durable, Compare).Take(limit)];
    }

    private int Compare(IndexRow x, IndexRow y)
    {
        if (_isDescending) (x, y) = (y, x);
        var byPlace = x.Place.CompareTo(y.Place);
        return byPlace != 0 ? byPlace : x.Partition.CompareTo(y.Partition);
    }
}
