using System.Collections.Immutable;

namespace Dynamo.Core.Contracts;

/// <summary>The ranges of ballots that separate the writes of items with different index terms or capture.</summary>
/// <remarks>
/// An era is named by its first ballot, and each epoch begins one. A write of an item names the last era in which it
/// may be proposed, and a backfill ends the earlier ones. See docs/design/late-writes.md.
/// </remarks>
internal static class Eras
{
    /// <summary>The protocol level from which voters enforce eras.</summary>
    public const int Level = 13;

    // A hot key ends an era every million writes, and an epoch has room for a thousand backfills.
    private const int Rounds = 1 << 20;

    /// <summary>The first era that serves requests, which also applies to a write that names none.</summary>
    public static readonly Ballot First = Ballot.Of(epoch: 1, round: 0, voter: 0);

    /// <summary>Returns the era of a ballot.</summary>
    public static Ballot Of(Ballot ballot) => Ballot.Of(ballot.Epoch, ballot.Round & -Rounds, voter: 0);

    /// <summary>Returns the era that follows that of a ballot.</summary>
    public static Ballot After(Ballot ballot) => new(Of(ballot).Value + Ballot.Of(epoch: 0, Rounds, voter: 0).Value);
}

/// <summary>The last era that suits the definition by which an item's put or delete was made.</summary>
/// <param name="Last">The era, which was looked up before the definition was checked.</param>
/// <param name="Suits">Tests whether the write also suits a later era of its key. It must not block.</param>
internal sealed record EraLimit(long Last, Func<Key, long, bool>? Suits = null);

/// <summary>The latest era that a coordinator has learned for each partition. Any thread may read it.</summary>
internal sealed class KnownEras
{
    private volatile ImmutableSortedDictionary<int, Ballot> _eras = ImmutableSortedDictionary<int, Ballot>.Empty;

    public Ballot Of(PartitionId partition) => _eras.GetValueOrDefault(partition.Index, Eras.First);

    public void Learn(PartitionId partition, Ballot era)
    {
        if (era > Of(partition)) _eras = _eras.SetItem(partition.Index, era);
    }
}
