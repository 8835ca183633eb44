using Dynamo.Core.Admission;
using Dynamo.Core.Restoring;
using Dynamo.Storage;

namespace Dynamo.Http;

/// <summary>The operations for backups that the built-in runtimes add to <see cref="INodePort"/>.</summary>
internal interface IBackupPort
{
    /// <summary>The node's <see cref="BackgroundPace.Share"/>.</summary>
    double BackgroundShare { get; }

    /// <summary>Whether a backup is flushing or reading the node's store.</summary>
    bool IsBackingUp { get; }

    /// <summary>Whether the node's storage engine can take part in a snapshot of the cluster.</summary>
    bool SupportsSnapshots { get; }

    /// <inheritdoc cref="BackupFlush.Run"/>
    Task<int> FlushForBackup();

    /// <summary>Opens the node's image for a snapshot. Does nothing if the node is down or cannot take part.</summary>
    /// <exception cref="StoreFailedException">The store cannot be flushed or read.</exception>
    Task OpenSnapshot(string id);

    /// <summary>Returns the open image for a snapshot and restarts its idle timeout, or returns null.</summary>
    ISnapshotImage? FindSnapshot(string id);

    /// <summary>Runs a function between two steps of the consensus state machine; false if that has stopped.</summary>
    Task<bool> ChangeHold(Func<ConsensusHold, Instant, bool> change);
}
