namespace Dynamo.Storage;

/// <summary>Walks the rows of a range of the table <c>record</c> in key order, and verifies each.</summary>
/// <remarks>
/// The query has no upper bound, and the walk ends at the first intact row beyond the range: SQLite would stop at a row
/// whose corrupt key merely looks as if it were beyond, and the rest of the range would be missing.
/// </remarks>
/// <param name="rows">The bound query of the columns b, n, deleted, sum, generation, floor, body, large and p.</param>
/// <param name="partition">The partition.</param>
/// <param name="range">The range. The caller applies an upper bound within a bucket.</param>
/// <param name="corruptKeys">Collects the rows whose key is corrupt; null to return them too.</param>
internal sealed class RecordCursor(Statement rows, PartitionId partition, KeyRange range, CorruptKeys? corruptKeys)
    : IDisposable
{
    // The bucket and the name of the latest intact row.
    private readonly WireWriter _previous = new(64);
    private int _previousBucketBytes;

    /// <summary>The statement, which is at the current row.</summary>
    public Statement Row => rows;

    /// <summary>Whether the row's checksum is valid. If not, only its key may be used.</summary>
    public bool IsIntact { get; private set; }

    /// <summary>The key's name, valid until the next step.</summary>
    public ReadOnlySpan<byte> Name => IsIntact ? _previous.Written[_previousBucketBytes..] : rows.Bytes(1);

    public ulong Generation { get; private set; }

    public ulong Floor { get; private set; }

    /// <summary>The column <c>large</c>.</summary>
    public long? Large { get; private set; }

    /// <summary>The column <c>body</c>, valid until the next step.</summary>
    public ReadOnlySpan<byte> Body => rows.Bytes(6);

    /// <exception cref="SqliteFailure">The rows cannot be read, or are out of order.</exception>
    public bool MoveNext()
    {
        while (rows.Step())
        {
            var at = new PartitionId(unchecked((int)rows.Number(8)));
            var bucket = rows.Bytes(0);
            var name = rows.Bytes(1);
            Generation = rows.Unsigned(4);
            Floor = rows.Unsigned(5);
            Large = rows.NumberOrNull(7);
            IsIntact = rows.Number(3)
                == Rows.RecordChecksum(at, bucket, name, (RowKind)rows.Number(2), Generation, Floor, Body, Large);
            if (!IsIntact && corruptKeys?.TryAdd(rows, partition) == true) continue;
            var order = at != partition ? at.CompareTo(partition)
                : range.BucketUtf8 is { } only ? bucket.SequenceCompareTo(only)
                : 0;
            if (order > 0 && IsIntact) return false;

            // A corrupt key can also mislead the initial seek, which then starts too early.
            if (order != 0 || !(IsIntact || Key.TryRead(bucket, name, out _)) || !IsInOrder(bucket, name)) continue;
            if (!IsIntact) return true;
            _previous.Clear();
            _previous.Raw(bucket);
            _previous.Raw(name);
            _previousBucketBytes = bucket.Length;
            return true;
        }

        return false;
    }

    /// <summary>Returns the row's key, or null if it is invalid.</summary>
    public Key? ReadKey()
    {
        var bucket = IsIntact ? _previous.Written[.._previousBucketBytes] : rows.Bytes(0);
        return Key.TryRead(bucket, Name, out var key) ? key : null;
    }

    /// <summary>Ends the snapshot, which would keep the log from restarting.</summary>
    public void Dispose() => rows.Reset();

    private static int Compare(
        ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, ReadOnlySpan<byte> toBucket, ReadOnlySpan<byte> toName) =>
        bucket.SequenceEqual(toBucket) ? name.SequenceCompareTo(toName) : bucket.SequenceCompareTo(toBucket);

    private bool IsInOrder(ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name)
    {
        var previous = _previous.Written;
        var split = _previousBucketBytes;
        if (!previous.IsEmpty && Compare(bucket, name, previous[..split], previous[split..]) > 0) return true;
        if (range.After is { } after && Compare(bucket, name, after.BucketUtf8, after.Name) <= 0) return false;
        if (!previous.IsEmpty && IsIntact)
            throw new SqliteFailure(SQLitePCL.raw.SQLITE_CORRUPT, "its records are out of order");
        return previous.IsEmpty;
    }
}
