using Dynamo.Core.Membership;
using Dynamo.Core.Restoring;
using Dynamo.Core.Safety;

namespace Dynamo.Storage;

/// <summary>Converts a copied store into a backup, and a backup back into a store.</summary>
internal static class BackupStore
{
    // Advances the open count beyond any that the node can reach after the backup, so hint stamps never repeat.
    private const int OpenCountIncrement = 1000;

    // A restored store keeps its id but goes back in time, so its next backup must not overwrite a later one.
    // Writing the entry also invalidates the store's voter id.
    private const string RestoredEntryName = VoterIdentity.RestoredAtName;

    /// <summary>Marks a copy as a backup and removes its leases, so that it never issues a dot again.</summary>
    public static BackupContents Finish(string path, BackupMark mark, DataKey? key = null, Action? pause = null)
    {
        using var copy = Connection.Open(path, key, readOnly: false);
        copy.PauseStatementsWith(pause);
        PutMetadata(copy, BackupMark.MetadataName, mark.ToBytes().ToArray());
        copy.Execute($"DELETE FROM lease; UPDATE tally SET opened = opened + {OpenCountIncrement}; PRAGMA journal_mode = DELETE");
        var restored = new WireReader(MetadataEntry(copy, RestoredEntryName).GetValueOrDefault().Span);
        var restoredAt = DateTime.UnixEpoch.AddTicks(restored.Signed());
        var info = InfoOf(copy) with { IsRefilling = NodeData.WasRefilling(mark, name => MetadataEntry(copy, name)) };
        // COUNT(*) would read the whole table in one instruction, without a pause.
        return new BackupContents(
            copy.Number("SELECT COUNT(p) FROM record"), copy.Number("SELECT COUNT(*) FROM hint"), info,
            restored.Failed ? null : restoredAt, (int)copy.Number("PRAGMA user_version"));
    }

    /// <summary>Returns the store id of a backup, or null if it has none or cannot be read.</summary>
    /// <remarks>Older manifests have no id, but their stores do unless an embedded cluster wrote them.</remarks>
    public static string? IdOf(string folder, BackupManifest? manifest)
    {
        if (manifest?.StoreId is { } recorded) return recorded;
        try
        {
            using var store = Connection.Open(Path.Combine(folder, SqliteEngine.FileName), key: null, readOnly: true);
            return InfoOf(store).Id;
        }
        catch (SqliteFailure)
        {
            return null;
        }
    }

    /// <summary>Checks a copy's pages and returns the first problem, or null if there is none.</summary>
    public static string? FindCorruption(string path, DataKey? key = null, Action? pause = null)
    {
        using var copy = Connection.Open(path, key, readOnly: false);
        if (Schema.HasRedoLog(copy.Number("PRAGMA user_version"))) return "it lacks the writes of a redo log";
        return copy.FindDamagedPage(pause);
    }

    /// <summary>Removes the backup mark, making the copy the node's store.</summary>
    public static void ConvertToStore(string path, DataKey? key)
    {
        using var copy = Connection.Open(path, key, readOnly: false);
        var now = new WireWriter();
        now.Signed((DateTime.UtcNow - DateTime.UnixEpoch).Ticks);
        PutMetadata(copy, RestoredEntryName, now.ToArray());
        // The other nodes' backups may be newer. Without its refill state the node compares with them first.
        copy.Execute(
            $"DELETE FROM cell WHERE name IN ('{BackupMark.MetadataName}', '{StoreInfo.RefillEntryName}'); "
            + "PRAGMA journal_mode = DELETE");
    }

    /// <summary>Replaces the <see cref="RestoreReport"/> in a copy of a backup.</summary>
    public static void PutReport(string path, DataKey? key, IReadOnlyList<string> notes)
    {
        using var copy = Connection.Open(path, key, readOnly: false);
        if (notes.Count == 0 && MetadataEntry(copy, RestoreReport.MetadataName) is null) return;
        PutMetadata(copy, RestoreReport.MetadataName, RestoreReport.Change(notes).Bytes.ToArray());
    }

    /// <summary>Returns whether a store's protocol level lets it set stale rows aside.</summary>
    public static bool ChecksRollbacks(string path, DataKey? key)
    {
        using var copy = Connection.Open(path, key, readOnly: false);
        return SnapshotRestore.IsSupported(name => MetadataEntry(copy, name));
    }

    private static StoreInfo InfoOf(Connection store) => StoreInfo.Of(name => MetadataEntry(store, name));

    private static ReadOnlyMemory<byte>? MetadataEntry(Connection store, string name)
    {
        using var cell = new Statement(store.Handle, "SELECT bytes FROM cell WHERE name = ?1");
        cell.Bind(1, name);
        return cell.Step() ? cell.Bytes(0).ToArray() : default(ReadOnlyMemory<byte>?);
    }

    private static void PutMetadata(Connection store, string name, byte[] bytes)
    {
        using var put = new Statement(store.Handle, "INSERT OR REPLACE INTO cell VALUES (?1, ?2, ?3)");
        put.Bind(1, name).Bind(2, Rows.MetadataChecksum(name, bytes)).Bind(3, bytes);
        put.Step();
    }
}

/// <summary>The record and hint counts of a backup, and the state of the store it was copied from.</summary>
internal sealed record BackupContents(long Records, long Hints, StoreInfo Store, DateTime? RestoredAt, int Format);
