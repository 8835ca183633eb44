namespace Dynamo.Client;

/// <summary>The linearizable key that holds a lock. Its methods throw <see cref="DynamoException"/> on failure.</summary>
internal interface ILockStore
{
    /// <summary>Reads the lock's key.</summary>
    Task<LockState> Read(CancellationToken cancellationToken);

    /// <summary>Replaces the record, or deletes it if the new one is null, provided that it has the version.</summary>
    Task<ConditionalResult> CompareAndSet(string version, LockRecord? record);

    /// <summary>Logs that the lock may remain taken although it has no holder.</summary>
    void ReportUnreleased(Exception fault);
}

/// <summary>The result of reading a lock's key.</summary>
/// <param name="Record">The record, or null while the lock is free.</param>
/// <param name="Version">The version, for a compare-and-set.</param>
/// <param name="Age">A lower bound on the time since the version was written; zero if the nodes report none.</param>
internal sealed record LockState(LockRecord? Record, string Version, TimeSpan Age);
