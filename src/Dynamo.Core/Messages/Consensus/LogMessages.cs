namespace Dynamo.Core;

/// <summary>A request that a node publish a key's pending changes. It may be lost, late or duplicated.</summary>
/// <remarks>It has no images, because they may have been published and cleared by the time it arrives.</remarks>
/// <param name="Key">The key.</param>
/// <param name="Log">The log.</param>
/// <param name="Version">The version of the latest change.</param>
/// <param name="Bytes">The size of the changes' images.</param>
/// <param name="IsUrgent">Whether the publisher should not wait for the changes of other keys.</param>
internal sealed record PublishChanges(Key Key, LogId Log, long Version, int Bytes, bool IsUrgent) : Message
{
    /// <summary>A chosen record whose changes go to a spill row instead of the log, or null. Node-local.</summary>
    public Record? Overflow { get; init; }
}
