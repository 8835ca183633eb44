using System.Text;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The terms of index fields, a row for each key that has one: read through a connection, or changed through the writer's.</summary>
/// <remarks>
/// <code>
///   field    id | bucket | field | sum
///   term     id | term | key | partition                                  which record has it, and no more
///   record   partition | bucket | key | .. | body: with its index fields, whether or not the value lies elsewhere
/// </code>
/// So one search finds the hits of all partitions, and a record that is written again with the same terms costs the index nothing. What else a scan
/// must say of a record it reads there, in the same snapshot. A row whose record lacks the term is damage, and is told as such.
/// <para>
/// What a new row costs is the page that it changes, since each lies somewhere else. Rows without their bucket and field take a third less of them.
/// </para>
/// </remarks>
internal sealed class IndexTable(Connection connection)
{
    /// <summary>The rows of a range, each with its record.</summary>
    internal const string ScanSql = """
        SELECT t, term.n, term.p, deleted, sum, generation, floor, body, large, f
        FROM term LEFT JOIN record ON record.p = term.p AND record.b = ?1 AND record.n = term.n
        WHERE f = (SELECT id FROM field WHERE b = ?1 AND name = ?2) AND (t, term.n) > (?3, ?4) AND t <= ?5 ORDER BY t, term.n, term.p
        """;

    // Whoever chooses names of fields must not fill the memory.
    private const int MostFieldsKnown = 4096;

    private readonly Dictionary<(string Bucket, string Name), long> _fields = [];
    private Statement? _scan, _has, _put, _remove, _field, _addField;

    /// <summary>Whether the names of all fields are as they were written.</summary>
    public static bool HasSoundFields(Connection connection)
    {
        using var rows = new Statement(connection.Handle, "SELECT id, b, name, sum FROM field");
        while (rows.Step())
            if (rows.Number(3) != Rows.SumOfField(rows.Number(0), rows.Bytes(1), rows.Bytes(2))) return false;
        return true;
    }

    /// <summary>Removes the fields that have no terms: whoever stores something gives them names, and there may be very many.</summary>
    public static void RemoveUnusedFields(Connection connection)
    {
        try
        {
            connection.Execute("DELETE FROM field WHERE NOT EXISTS (SELECT 1 FROM term WHERE f = id)");
        }
        catch (SqliteFailure failure) when (failure.IsDamage)
        {
            // Whoever asks for the terms is told.
        }
    }

    /// <summary>Whether all terms of a record have their row.</summary>
    public bool HasAll(PartitionId partition, Key key, IReadOnlyList<IndexedTerm> terms)
    {
        var row = _has ??= connection.Prepare(
            "SELECT 1 FROM term WHERE f = (SELECT id FROM field WHERE b = ?5 AND name = ?6) AND t = ?2 AND n = ?3 AND p = ?4");
        foreach (var term in terms)
        {
            row.Bind(2, term.Term).Bind(3, key.Name).Bind(4, partition.Index).Bind(5, key.BucketUtf8).Bind(6, Encoding.UTF8.GetBytes(term.Field));
            try
            {
                if (!row.Step()) return false;
            }
            finally
            {
                row.Reset();
            }
        }

        return true;
    }

    /// <summary>Changes the rows of a key whose record changes.</summary>
    /// <param name="partition">Its partition.</param>
    /// <param name="key">The key.</param>
    /// <param name="before">The terms that have rows.</param>
    /// <param name="after">The terms that shall have them.</param>
    public void Change(PartitionId partition, Key key, IReadOnlyList<IndexedTerm> before, IReadOnlyList<IndexedTerm> after)
    {
        if (before.Count + after.Count == 0) return;
        foreach (var (term, isNew) in TermChanges.Between(before, after))
        {
            // There is a row already where damage has left it.
            var change = isNew ? _put ??= connection.Prepare("INSERT OR IGNORE INTO term VALUES (?1, ?2, ?3, ?4)") : Removal;
            change.Bind(1, FieldOf(key, term.Field)).Bind(2, term.Term).Bind(3, key.Name).Bind(4, partition.Index).Run();
        }
    }

    /// <summary>Removes a row.</summary>
    public void Remove(DamagedTerm row) =>
        Removal.Bind(1, row.Field).Bind(2, row.Place.Term.Span).Bind(3, row.Place.Name.Span).Bind(4, row.Partition).Run();

    /// <summary>Forgets the fields that it knows: those that were new in a transaction that has failed are not there.</summary>
    public void ForgetFields() => _fields.Clear();

    /// <summary>The rows of a range in order, as the last commit left them.</summary>
    /// <param name="bucket">The range's bucket.</param>
    /// <param name="range">The range.</param>
    /// <param name="damaged">Is given those that no record accounts for, in place of the caller.</param>
    public IEnumerable<(Key Key, IndexRow Row)> Scan(byte[] bucket, IndexRange range, List<DamagedTerm> damaged)
    {
        var rows = _scan ??= connection.Prepare(ScanSql);
        var first = new IndexPlace(range.From, default);
        if (range.After is { } after && after.CompareTo(first) > 0) first = after;
        rows.Bind(1, bucket).Bind(2, Encoding.UTF8.GetBytes(range.Field)).Bind(3, first.Term.Span).Bind(4, first.Name.Span).Bind(5, range.To.Span);
        try
        {
            while (rows.Step())
            {
                var place = new IndexPlace(rows.Bytes(0).ToArray(), rows.Bytes(1).ToArray());
                var partition = new PartitionId(unchecked((int)rows.Number(2)));
                if (Rows.TryReadKey(bucket, place.Name.Span, out var key) && RowOf(rows, range.Field, place, partition, key) is { } row) yield return (key, row);
                else damaged.Add(new DamagedTerm(bucket, rows.Number(9), place, rows.Number(2)));
            }
        }
        finally
        {
            rows.Reset();
        }
    }

    // Null when the record does not have the term. A damaged record may have it; another owner's will take its place.
    private static IndexRow? RowOf(Statement row, string field, IndexPlace place, PartitionId partition, Key key)
    {
        if (row.NumberOrNull(3) is null) return null;
        if (!Rows.IsSound(row, 3, partition, key.BucketUtf8, key.Name, out var body, out _)) return new IndexRow(place, partition, 0, long.MaxValue);
        return IndexRows.At(body, field, place, partition);
    }

    private Statement Removal => _remove ??= connection.Prepare("DELETE FROM term WHERE f = ?1 AND t = ?2 AND n = ?3 AND p = ?4");

    // The id of a field, which it gets with its first term.
    private long FieldOf(Key key, string name)
    {
        if (_fields.TryGetValue((key.Bucket, name), out var known)) return known;
        if (_fields.Count == MostFieldsKnown) _fields.Clear();
        var utf8 = Encoding.UTF8.GetBytes(name);
        var field = _field ??= connection.Prepare("SELECT COALESCE((SELECT id FROM field WHERE b = ?1 AND name = ?2), -1 - COALESCE((SELECT MAX(id) FROM field), 0))");
        field.Bind(1, key.BucketUtf8).Bind(2, utf8).Step();
        var id = field.Number(0);
        field.Reset();
        if (id < 0)
        {
            id = -id;
            (_addField ??= connection.Prepare("INSERT INTO field VALUES (?1, ?2, ?3, ?4)"))
                .Bind(1, id).Bind(2, key.BucketUtf8).Bind(3, utf8).Bind(4, Rows.SumOfField(id, key.BucketUtf8, utf8)).Run();
        }

        return _fields[(key.Bucket, name)] = id;
    }
}

/// <summary>A row of the index that no record accounts for.</summary>
/// <param name="Bucket">The bucket that it was found in.</param>
/// <param name="Field">The field's id.</param>
/// <param name="Place">Its term and key.</param>
/// <param name="Partition">Its partition.</param>
internal sealed record DamagedTerm(byte[] Bucket, long Field, IndexPlace Place, long Partition);

/// <summary>What writes that are not in the database yet change in a range of the index.</summary>
internal sealed class PendingTerms
{
    private readonly HashSet<RecordRow> _records = [];
    private readonly List<IndexRow> _rows = [];

    /// <param name="records">The records that are not in the database yet.</param>
    /// <param name="bucket">The range's bucket.</param>
    /// <param name="range">The range.</param>
    public PendingTerms(PendingChanges<RecordRow> records, ReadOnlySpan<byte> bucket, IndexRange range)
    {
        foreach (var (row, pending) in records.All())
        {
            if (!row.Key.BucketUtf8.SequenceEqual(bucket)) continue;
            _records.Add(row);
            if (pending.Change is StoreChange.PutRecord put) _rows.AddRange(IndexRows.Of(range, row.Partition, row.Key, put.Stored.Record));
        }

        _rows.Sort(Compare);
    }

    /// <summary>A page of both: rows of a record that is written anew are those that it will have.</summary>
    public List<IndexRow> Merge(IEnumerable<(Key Key, IndexRow Row)> committed, int limit)
    {
        var page = new List<IndexRow>();
        var next = 0;
        using var rows = committed.GetEnumerator();
        while (page.Count < limit && rows.MoveNext())
        {
            if (_records.Count > 0 && _records.Contains(new RecordRow(rows.Current.Row.Partition, rows.Current.Key))) continue;
            while (page.Count < limit && next < _rows.Count && Compare(_rows[next], rows.Current.Row) < 0) page.Add(_rows[next++]);
            if (page.Count < limit) page.Add(rows.Current.Row);
        }

        while (page.Count < limit && next < _rows.Count) page.Add(_rows[next++]);
        return page;
    }

    private static int Compare(IndexRow x, IndexRow y)
    {
        var byPlace = x.Place.CompareTo(y.Place);
        return byPlace != 0 ? byPlace : x.Partition.CompareTo(y.Partition);
    }
}
