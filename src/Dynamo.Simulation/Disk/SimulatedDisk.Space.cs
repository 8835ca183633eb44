using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <content>The size of the disk, of which only records take space.</content>
internal sealed partial class SimulatedDisk : IDiskUsage
{
    // A row's clock, ballots and checksum. Values of a few bytes would otherwise vanish in the rounding of a mean.
    private const int RowOverhead = 100;

    /// <summary>The size in bytes, or null for a disk that is neither limited nor measured.</summary>
    public long? Capacity { get; set; }

    /// <summary>Whether a write has failed for lack of space.</summary>
    public bool HasOverflowed { get; set; }

    public long UsedBytes => _image.Partitions.Sum(partition => SizeOf(partition).Bytes);

    string IDiskUsage.Folder => "the simulated store";

    public long MeasureRoom(int percent) => Capacity is { } size ? (size * percent / 100) - UsedBytes : long.MaxValue;

    public ImmutableSortedDictionary<PartitionId, PartitionSize>? Sizes() =>
        Capacity is null ? null : _image.Partitions.ToImmutableSortedDictionary(static p => p, SizeOf);

    public PartitionSize SizeOf(PartitionId partition) => _image.KeysOf(partition, null).Aggregate(
        default(PartitionSize), (sum, key) => sum + new PartitionSize(1, BytesOf(key, _image.Record(partition, key))));

    /// <summary>Returns whether the current sync adds more than fits.</summary>
    public bool Overflows()
    {
        if (Capacity is not { } size) return false;
        var growth = _waiting.Take(_inFlight).SelectMany(static write => write.Changes).OfType<StoreChange.PutRecord>()
            .DistinctBy(static put => put.Key)
            .Sum(put => BytesOf(put.Key, put.Stored) - BytesOf(put.Key, _image.Record(put.Partition, put.Key)));
        var overflows = growth > 0 && UsedBytes + growth > size;
        HasOverflowed |= overflows;
        return overflows;
    }

    private static long BytesOf(Key key, StoredRecord? row) =>
        row is null ? 0 : RowOverhead + key.Name.Length + row.Record.BodyBytes;
}
