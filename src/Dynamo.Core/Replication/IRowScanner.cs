namespace Dynamo.Core;

/// <summary>A store that can read small records together with their keys.</summary>
/// <remarks>It is separate from <see cref="INodeStore"/>, because an internal member would break its proxies.</remarks>
internal interface IRowScanner
{
    /// <inheritdoc cref="RowScans.ScanAll"/>
    IReadOnlyList<(Key Key, StoredRecord? Stored)> ScanAll(PartitionId partition, Key after, int limit);
}

/// <summary>Scans that use <see cref="IRowScanner"/> where a store implements it.</summary>
internal static class RowScans
{
    /// <summary>Returns a page of a partition's keys in order, each with its record if that is cheap to read.</summary>
    /// <remarks>Corrupt records are not skipped. They are null, like large ones, and must be read singly.</remarks>
    public static IReadOnlyList<(Key Key, StoredRecord? Stored)> ScanAll(
        this INodeStore store, PartitionId partition, Key after, int limit) => store is IRowScanner scanner
        ? scanner.ScanAll(partition, after, limit)
        : [.. store.ScanKeys(partition, null, after, limit).Select(static row => (row.Key, (StoredRecord?)null))];
}
