using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Dynamo.Storage;

/// <summary>Changes index rows in the writer's transactions, at once or through <see cref="StagedTerms"/>.</summary>
/// <remarks>
/// The table <c>staged</c> is a log of the changes since the last complete merge began. It also has those that went
/// straight to the index meanwhile, or a restart would undo them with an earlier one.
/// </remarks>
/// <param name="connection">The writer's connection.</param>
/// <param name="staged">The store's staged changes.</param>
/// <param name="maxBytes">The size of the log above which nothing is staged, because merges are too slow.</param>
/// <param name="raiseFormat">Raises the database to <see cref="Schema.ReindexedVersion"/>.</param>
internal sealed class IndexWriter(Connection connection, StagedTerms staged, long maxBytes, Action raiseFormat)
{
    public const string Table = "CREATE TABLE staged (id INTEGER PRIMARY KEY, b BLOB NOT NULL, t BLOB NOT NULL, "
        + "n BLOB NOT NULL, p INTEGER NOT NULL, state INTEGER NOT NULL)";

    private const int DeletesPerStep = 4096;

    private readonly IndexTable _table = new(connection);
    private readonly List<StagedChange> _uncommitted = [];
    private Statement? _append;
    private TermMerge? _merge;

    /// <summary>Stages the changes that the previous run has not merged, and possibly some that it has.</summary>
    public static void Recover(Connection connection, StagedTerms staged)
    {
        if (connection.Number("PRAGMA user_version") < Schema.ReindexedVersion) return;
        using var rows = new Statement(connection.Handle, "SELECT b, t, n, p, state FROM staged ORDER BY id");
        while (rows.Step())
        {
            if (!Key.TryRead(rows.Bytes(0), rows.Bytes(2), out var key)) continue;
            var id = new RecordRow(new PartitionId(unchecked((int)rows.Number(3))), key);
            staged.Apply([new StagedChange(id, rows.Bytes(1).ToArray(), (TermState)rows.Number(4))]);
        }
    }

    /// <summary>Updates the index rows of a key whose terms change.</summary>
    /// <param name="id">The record's row.</param>
    /// <param name="before">The terms of its row in the database.</param>
    /// <param name="after">Its new terms.</param>
    /// <param name="isReindexed">Whether no query reads the terms that it loses, so that their rows may linger.</param>
    public void Change(
        RecordRow id, IReadOnlyList<IndexedTerm> before, IReadOnlyList<IndexedTerm> after, bool isReindexed = false)
    {
        if (before.Count + after.Count == 0) return;
        foreach (var (term, isNew) in TermChanges.Between(before, after))
        {
            // A merge would read the pages of a cold index one by one, whereas a flush prefetches them.
            if (term.Field == IndexedValue.Field && staged.IsAllowed && staged.Bytes < maxBytes
                && (isReindexed || (isNew && !staged.IsStoreCold())))
                Append(new StagedChange(id, term.Term, isNew ? TermState.ToAdd : TermState.ToRemove));
            else Write(id, term, isNew);
        }
    }

    /// <summary>Adds those of a record's index rows that are missing.</summary>
    public void Mend(RecordRow id, IReadOnlyList<IndexedTerm> terms)
    {
        foreach (var term in terms) Write(id, term, isNew: true);
    }

    /// <inheritdoc cref="IndexTable.Remove"/>
    public void Remove(OrphanedTerm row) => _table.Remove(row);

    /// <summary>Moves the next staged changes to the index, up to a number of rows or for a time.</summary>
    /// <remarks>It needs a transaction of its own.</remarks>
    public void Merge(int maxRows, TimeSpan maxTime)
    {
        var began = Stopwatch.GetTimestamp();
        var merge = staged.Merge ?? new TermMerge(connection.Number("SELECT MAX(id) FROM staged"), staged.Bytes);
        foreach (var change in staged.From(merge.Position))
        {
            _table.Write(change.Id, IndexedValue.Field, change.Term, isNew: change.State == TermState.ToAdd);
            _uncommitted.Add(change);
            _merge = merge = merge with { Position = change };
            if (_uncommitted.Count == maxRows || Stopwatch.GetElapsedTime(began) > maxTime) return;
        }

        // The oldest rows go first, so that what a restart finds still ends with each term's last change.
        var last = Math.Min(merge.LastId, connection.Number("SELECT MIN(id) FROM staged") + DeletesPerStep);
        connection.Execute(FormattableString.Invariant($"DELETE FROM staged WHERE id <= {last}"));
        _merge = merge with { IsComplete = last == merge.LastId };
    }

    /// <summary>Shows the transaction's changes to readers.</summary>
    public void OnCommitted()
    {
        if (_merge is not null) staged.OnMerged(CollectionsMarshal.AsSpan(_uncommitted), _merge);
        else if (_uncommitted.Count > 0) staged.Apply(CollectionsMarshal.AsSpan(_uncommitted));
        _uncommitted.Clear();
        _merge = null;
    }

    public void OnRolledBack()
    {
        _uncommitted.Clear();
        _merge = null;
        _table.ClearFieldCache();
    }

    private void Write(RecordRow id, IndexedTerm term, bool isNew)
    {
        _table.Write(id, term.Field, term.Term, isNew);
        if (term.Field == IndexedValue.Field && (_uncommitted.Count > 0 || staged.Bytes > 0))
            Append(new StagedChange(id, term.Term, TermState.Written));
    }

    private void Append(StagedChange change)
    {
        raiseFormat();
        var ((partition, key), term, state) = change;
        (_append ??= connection.Prepare("INSERT INTO staged VALUES (NULL, ?1, ?2, ?3, ?4, ?5)"))
            .Bind(1, key.BucketUtf8).Bind(2, term).Bind(3, key.Name).Bind(4, partition.Index).Bind(5, (long)state)
            .Run();
        _uncommitted.Add(change);
    }
}
