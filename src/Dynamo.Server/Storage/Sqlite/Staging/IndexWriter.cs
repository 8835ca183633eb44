using System.Diagnostics;
using System.Text;

namespace Dynamo.Storage;

/// <summary>Changes index rows in the writer's transactions, either at once or through <see cref="StagedTerms"/>.</summary>
/// <remarks>
/// The table <c>staged</c> lists the rows that have had a staged change since the last complete merge. It is only
/// appended to, and does not say what the change was: after a restart, the record decides whether the row belongs.
/// </remarks>
internal sealed class IndexWriter(Connection connection, StagedTerms staged)
{
    public const string Table = "CREATE TABLE IF NOT EXISTS staged (b BLOB NOT NULL, field TEXT NOT NULL, "
        + "t BLOB NOT NULL, n BLOB NOT NULL, p INTEGER NOT NULL)";

    private readonly IndexTable _table = new(connection);
    private readonly List<(TermChange Change, bool IsStaged)> _uncommitted = [];
    private Statement? _append;
    private bool _endsMerge;

    /// <summary>Returns the changes that the previous run has not merged, and possibly some that it has.</summary>
    public static StagedTerms Recover(Connection connection)
    {
        var staged = new StagedTerms();
        if (connection.Number("PRAGMA user_version") < Schema.ReindexedVersion) return staged;
        var table = new IndexTable(connection);
        using var rows = new Statement(connection.Handle, "SELECT b, field, t, n, p FROM staged");
        while (rows.Step())
        {
            if (!Key.TryRead(rows.Bytes(0), rows.Bytes(3), out var key)) continue;
            var id = new RecordRow(new PartitionId(unchecked((int)rows.Number(4))), key);
            var term = new IndexedTerm(Encoding.UTF8.GetString(rows.Bytes(1)), rows.Bytes(2).ToArray(), long.MaxValue);
            var isNew = table.RowFor(id, term.Field, new IndexPlace(term.Term, key.Name.ToArray())) is not null;
            staged.Apply([(new TermChange(id, term, isNew), true)]);
        }

        return staged;
    }

    /// <summary>Updates the index rows of a key whose terms change.</summary>
    /// <param name="id">The record's row.</param>
    /// <param name="before">The terms of its row in the database.</param>
    /// <param name="after">Its new terms.</param>
    /// <param name="mayStage">Whether the changes may wait, which needs <see cref="Schema.ReindexedVersion"/>.</param>
    public void Change(
        RecordRow id, IReadOnlyList<IndexedTerm> before, IReadOnlyList<IndexedTerm> after, bool mayStage = false)
    {
        if (before.Count + after.Count == 0) return;
        foreach (var (term, isNew) in TermChanges.Between(before, after))
        {
            if (mayStage && !staged.IsMerging) Stage(new TermChange(id, term, isNew));
            else Write(new TermChange(id, term, isNew));
        }
    }

    /// <inheritdoc cref="IndexTable.Remove"/>
    public void Remove(OrphanedTerm row) => _table.Remove(row);

    /// <summary>Moves the first staged changes to the index, up to a number of rows or for a time.</summary>
    public void Merge(int maxRows, TimeSpan maxTime)
    {
        var began = Stopwatch.GetTimestamp();
        foreach (var change in staged.All())
        {
            if (_uncommitted.Count == maxRows || (_uncommitted.Count > 0 && Stopwatch.GetElapsedTime(began) > maxTime))
                return;
            Write(change);
        }

        connection.Execute("DELETE FROM staged");
        _endsMerge = true;
    }

    /// <summary>Shows the transaction's changes to readers.</summary>
    public void OnCommitted()
    {
        if (_uncommitted.Count > 0) staged.Apply(_uncommitted);
        if (_endsMerge) staged.OnMerged();
        _uncommitted.Clear();
        _endsMerge = false;
    }

    public void OnRolledBack()
    {
        _uncommitted.Clear();
        _endsMerge = false;
        _table.ClearFieldCache();
    }

    private void Stage(TermChange change)
    {
        var ((partition, key), term, _) = change;
        (_append ??= connection.Prepare("INSERT INTO staged VALUES (?1, ?2, ?3, ?4, ?5)"))
            .Bind(1, key.BucketUtf8).Bind(2, term.Field).Bind(3, term.Term).Bind(4, key.Name).Bind(5, partition.Index)
            .Run();
        _uncommitted.Add((change, true));
    }

    private void Write(TermChange change)
    {
        _table.Write(change);
        if (_uncommitted.Count > 0 || staged.Bytes > 0) _uncommitted.Add((change, false));
    }
}
