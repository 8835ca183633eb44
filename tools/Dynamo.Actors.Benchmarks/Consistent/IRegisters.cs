namespace Dynamo.Actors.Benchmarks.Consistent;

/// <summary>Numbered linearizable keys, with the version that each got from its last write.</summary>
/// <remarks>Calls for one key must not overlap. Any result other than success throws an exception.</remarks>
internal interface IRegisters
{
    /// <summary>Writes a key's first value.</summary>
    Task Create(int key);

    /// <summary>Writes a key on the condition that it still has the version of the last write.</summary>
    Task CompareAndSet(int key);

    /// <summary>Reads a key and checks its value.</summary>
    Task Read(int key);
}
