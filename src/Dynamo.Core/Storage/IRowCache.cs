namespace Dynamo.Core.Contracts;

/// <summary>A store that can read some rows without allocating, for a caller that needs only a part of them.</summary>
internal interface IRowCache
{
    /// <summary>Attempts to append the encoded record of a row that is intact, durable and in memory.</summary>
    /// <remarks>Without a writer, only the other columns are read.</remarks>
    /// <returns>The row's other columns, or null if it must be read as usual, as after a queued change.</returns>
    (ulong Generation, ulong Floor)? TryCopy(PartitionId partition, Key key, WireWriter? to);
}
