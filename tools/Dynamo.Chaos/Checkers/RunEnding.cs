using Dynamo.Core;

namespace Dynamo.Chaos.Checkers;

/// <summary>The records that a key's owners store after all faults have healed and all nodes have stopped.</summary>
/// <param name="Key">The key's name.</param>
/// <param name="Owners">Each owner and its record; <see cref="Record.Empty"/> for nothing, null for a damaged row.</param>
internal sealed record KeyEnding(string Key, IReadOnlyList<(string Owner, Record? Record)> Owners)
{
    /// <summary>The merge of all owners' records.</summary>
    public Record Merged { get; } = Owners.Aggregate(Record.Empty, static (all, owner) => owner.Record is null ? all : all.Merge(owner.Record));

    /// <summary>The IDs of the puts whose values are stored.</summary>
    public IReadOnlySet<long> Puts => Merged.Siblings.Where(static s => s.Value is not null).Select(PutOf).ToHashSet();

    /// <summary>
    /// Returns the ID of the put that wrote a version, or 0 for a tombstone or an unrecognized value.
    /// </summary>
    public static long PutOf(Sibling sibling) =>
        sibling.Value is { } value && long.TryParse(
            System.Text.Encoding.ASCII.GetString(value.Body.Span), System.Globalization.NumberStyles.None, null, out var put) ? put : 0;
}

/// <summary>The contents of the stores at the end of a run.</summary>
/// <param name="Keys">Every key that clients wrote.</param>
/// <param name="HintsLeft">Hints in all stores.</param>
internal sealed record RunEnding(IReadOnlyList<KeyEnding> Keys, long HintsLeft);
