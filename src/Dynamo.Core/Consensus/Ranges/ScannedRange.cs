using System.Runtime.InteropServices;

namespace Dynamo.Core.Consensus;

/// <summary>The first rows of a range in the local store, in the range's direction.</summary>
/// <param name="Scope">The scope of the range.</param>
/// <param name="Rows">The rows. They have only their ballots, unless values were requested.</param>
/// <param name="IsLast">Whether no row follows. Only the last page can be empty.</param>
internal sealed record ScannedRange(Key Scope, List<RangeRow> Rows, bool IsLast)
{
    public Key? LastKey => Rows.Count > 0 ? KeyOf(Rows[^1]) : null;

    public Key KeyOf(RangeRow row) => Scope.WithName(row.Name);

    /// <inheritdoc cref="RowPage.Covers"/>
    public bool Covers(Key key) => IsLast || key.Name.SequenceCompareTo(Rows[^1].Name) <= 0;

    /// <inheritdoc cref="RowDigest"/>
    public UInt128 Digest()
    {
        var digest = new RowDigest(IsLast);
        foreach (ref readonly var row in CollectionsMarshal.AsSpan(Rows))
            digest.Add(Scope.BucketUtf8, row.Name, row.Accepted);
        return digest.Hash();
    }
}
