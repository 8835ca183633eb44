namespace Dynamo.DynamoDb;

/// <summary>The rules of streams, backups and restores. A backup and a deleted table are definitions too.</summary>
internal static class HistoryRules
{
    extension(TableDefinition table)
    {
        /// <summary>The instruction with which every write of an item must be sent, or null.</summary>
        public Capture? Capture => table.IsCapturing ? new Capture(table.History!.Log) : null;

        public bool IsCapturing => table.HasLastingCapture || (table.History is not null && !table.Holds.IsEmpty);

        /// <summary>Whether anything but the holds of running copies needs the log.</summary>
        public bool HasLastingCapture => table.History is { } history && (table.Replicas is not null
            || history.RecoveryDays > 0 || history.EnabledStream() is not null || history.Offsite is not null);

        /// <summary>Whether a new scan and the log together have every write that ever takes effect.</summary>
        public bool CanBeMirrored => table.History is { CompleteAt: not null, AwaitsBackfill: false };

        /// <summary>Whether the operations on items accept the table.</summary>
        public bool IsServing => !table.IsDeleting && table.Filling is null;

        /// <summary>Whether this is a backup that can be listed, or a deleted table that can be restored.</summary>
        public bool IsBackup => table.Archived is { IsDiscarded: false } entry
            && (!entry.IsDeletedTable || table.History?.RecoveryDays > 0);

        /// <summary>Whether the items must not be purged.</summary>
        public bool KeepsItems => table.Archived is null || table.IsBackup || !table.Holds.IsEmpty;

        public string BackupArn => $"{table.Arn}/backup/{table.Archived!.Id}";

        /// <summary>The key under which the definition is stored.</summary>
        public Key StoredKey =>
            table.Archived is { } entry ? ArchiveEntry.KeyOf(table.Name, entry.Id) : TableType.CatalogKey(table.Name);

        /// <summary>Returns the definition without its log, streams, recovery and jobs, for a copy elsewhere.</summary>
        public TableDefinition WithoutHistory() =>
            table with { History = null, Archived = null, Filling = null, Holds = [], Replicas = null, Triggers = [] };

        /// <summary>Returns the definition as another's successor: capture that begins now is not complete.</summary>
        public TableDefinition Following(TableDefinition previous, DateTimeOffset now) =>
            table.IsCapturing && !previous.IsCapturing
                ? table with { History = table.History! with { Epoch = table.History.Epoch + 1, CompleteAt = null } }
                : table.WithReplicasFollowing(previous, now);

        /// <summary>Returns the definition with a backfill, if earlier writes lack its capture or its stamps.</summary>
        /// <remarks>The backfill ends those that are in flight, so this needs <see cref="Eras.Level"/>.</remarks>
        public TableDefinition EndingWritesOf(TableDefinition previous)
        {
            var beginsCapture = table.HasLastingCapture && !previous.HasLastingCapture;
            var beginsStamps = table.Replicas is { IsStamped: false } && previous.Replicas is null;
            return !previous.IsServing || !(beginsCapture || beginsStamps) ? table : table with
            {
                ConclusiveAfter = table.ConclusiveAfter ?? table.LastIndexId,
                LastIndexId = table.LastIndexId + 1,
                History = beginsCapture ? table.History! with { AwaitsBackfill = true } : table.History,
            };
        }
    }
}
