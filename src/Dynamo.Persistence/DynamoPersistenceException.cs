namespace Dynamo.Persistence;

/// <summary>A failure of the journal, the snapshot store or a query.</summary>
/// <param name="fault">The kind of failure.</param>
/// <param name="message">The description and the remedy.</param>
/// <param name="innerException">The underlying failure, if any.</param>
public sealed class DynamoPersistenceException(
    PersistenceFault fault, string message, Exception? innerException = null) : Exception(message, innerException)
{
    /// <summary>The kind of failure.</summary>
    public PersistenceFault Fault { get; } = fault;
}

/// <summary>The kinds of <see cref="DynamoPersistenceException"/>.</summary>
public enum PersistenceFault
{
    /// <summary>The cluster did not complete the operation in time. A write may still take effect.</summary>
    Unavailable,

    /// <summary>Another incarnation of the entity has changed its journal. A new recovery succeeds.</summary>
    ConcurrentWriter,

    /// <summary>An event, or the events of one <c>PersistAll</c>, exceed the size limit.</summary>
    TooLarge,

    /// <summary>Events or a part of a snapshot are missing, for example after an incomplete restore.</summary>
    MissingData,

    /// <summary>A stored item is not in a format that this version can read.</summary>
    UnknownFormat,

    /// <summary>The bucket type is missing or unsuitable, or the settings do not match the cluster's.</summary>
    Misconfigured,

    /// <summary>A <see cref="JournalImport"/> could not read or verify an entity, or has not finished.</summary>
    ImportFailed,

    /// <summary>A query's offset is not from the journal's current log, for example after a restore.</summary>
    InvalidOffset,

    /// <summary>A query needs a part of the journal's log that has been trimmed.</summary>
    OffsetTrimmed,
}
