namespace Dynamo.Core.Consensus;

/// <summary>Consecutive rows of a group in the local store, in key order.</summary>
/// <param name="Rows">The rows. A large record may be only its version metadata, unless values were requested.</param>
/// <param name="IsLast">Whether no row follows. Only the last page can be empty.</param>
internal sealed record RowPage(List<(Key Key, ConsistentRow Row)> Rows, bool IsLast)
{
    public Key? LastKey => Rows.Count > 0 ? Rows[^1].Key : null;

    /// <summary>Returns the approximate size of rows, in bytes.</summary>
    public static long SizeOf(IEnumerable<RowEntry> rows) =>
        rows.Sum(static row => row.Key.Name.Length + row.Record.EstimatedSize);

    /// <summary>Returns whether the page would contain the row of a key that follows its start.</summary>
    public bool Covers(Key key) => IsLast || key.CompareTo(LastKey) <= 0;

    /// <inheritdoc cref="RowDigest"/>
    public UInt128 Digest()
    {
        var digest = new RowDigest(IsLast);
        foreach (var (key, row) in Rows) digest.Add(key.BucketUtf8, key.Name, row.Accepted);
        return digest.Hash();
    }
}
