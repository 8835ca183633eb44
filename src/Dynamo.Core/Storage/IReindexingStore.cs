namespace Dynamo.Core.Contracts;

/// <summary>A store that has a cheaper format for the terms of items, which the previous release cannot read.</summary>
internal interface IReindexingStore
{
    /// <summary>The protocol level from which the store may use that format.</summary>
    const int Level = 13;

    /// <summary>Notes that the cluster can no longer be rolled back to the previous release.</summary>
    void AllowReindexedFormat();
}
