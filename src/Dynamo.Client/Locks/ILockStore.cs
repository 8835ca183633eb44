namespace Dynamo.Client;

/// <summary>The linearizable key that holds a lock. Its methods throw <see cref="DynamoException"/> on failure.</summary>
internal interface ILockStore
{
    /// <summary>Reads the lock's record, which is null while the lock is free.</summary>
    Task<DynamoEntry<LockRecord>> Read(CancellationToken cancellationToken);

    /// <summary>Replaces the record, or deletes it if the new one is null, provided that it has the version.</summary>
    Task<ConditionalResult> CompareAndSet(string version, LockRecord? record, CancellationToken cancellationToken);
}

/// <summary>The value of a lock's key, which is stored as JSON whatever the client's format is.</summary>
/// <param name="Id">The random ID of the acquisition.</param>
/// <param name="Renewal">The number of renewals that were attempted, which makes every write distinct.</param>
/// <param name="Duration">The holder's <see cref="LockOptions.Duration"/>, for which others must wait.</param>
/// <param name="Owner">The holder's <see cref="LockOptions.Owner"/>.</param>
internal sealed record LockRecord(Guid Id, long Renewal, TimeSpan Duration, string Owner);
