namespace Dynamo.Core.Contracts;

/// <summary>The position of a node's rows in their group's history, by which a merge ignores old backups.</summary>
/// <remarks>
/// A position is a ballot: round 0 is the start of an epoch, and any other is the number of a removal of tombstones.
/// Every voter stores that number before it consents, so a removal above a backup's position has followed the backup.
/// </remarks>
/// <param name="CompleteThrough">The node has every value from before this position that still exists.</param>
/// <param name="BackedUpAt">The rows are those of a backup, which has nothing from after this position.</param>
internal readonly record struct RowAge(Ballot CompleteThrough, Ballot BackedUpAt)
{
    /// <summary>The protocol level at which removals are numbered, and positions are stored and sent.</summary>
    public const int Level = 13;

    /// <summary>Returns the protocol level of a message that may have a position.</summary>
    public static int LevelIf(bool hasPosition) => hasPosition ? Level : FormatLevel.Floor;

    public static Ballot StartOf(int epoch) => Ballot.Of(epoch, round: 0, voter: 0);

    /// <summary>Returns whether another node's rows could add nothing to these but keys that were deleted.</summary>
    public bool Supersedes(RowAge other) => !other.BackedUpAt.IsNone && CompleteThrough > other.BackedUpAt;

    public static RowAge Read(ref WireReader from) => new(from.Ballot(), from.Ballot());

    public void Write(WireWriter to)
    {
        to.Ballot(CompleteThrough);
        to.Ballot(BackedUpAt);
    }
}
