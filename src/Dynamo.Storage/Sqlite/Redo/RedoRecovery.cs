using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>Rebuilds the memtable from the redo log of a store that was not closed cleanly.</summary>
internal static class RedoRecovery
{
    /// <summary>Adds the records of a segment that the database lacks to the memtable, and seals the segment.</summary>
    /// <param name="segment">The segment. Earlier ones must have been replayed.</param>
    /// <param name="sealedLength">Its length according to the manifest; null if it was still growing.</param>
    /// <param name="flushed">Its last row that the database holds; null for none.</param>
    /// <param name="superseded">See <see cref="RedoManifest.ReadSuperseded"/>.</param>
    /// <param name="memtable">The memtable.</param>
    /// <exception cref="SqliteFailure">The segment is damaged or cannot be read.</exception>
    public static void Replay(
        RedoSegment segment, int? sealedLength, RecordRow? flushed, HashSet<long> superseded, Memtable memtable)
    {
        var (file, salt, end) = (segment.File, segment.Salt, 0);
        while (end != sealedLength && RedoFrame.ReadPayload(file, salt, end) is { } payload)
        {
            foreach (var (id, row, bodyOffset) in RedoFrame.Decode(payload) ?? throw Damaged(file, end))
            {
                if (flushed is { } last && (id.Partition, id.Key).CompareTo((last.Partition, last.Key)) <= 0) continue;
                var logged = LoggedRow.Of(segment, end + bodyOffset, row);
                if (superseded.Contains(logged.Position)) memtable.Remove(id);
                else memtable.Put(id, logged, row.Terms(), row.Body);
            }

            end += RedoFrame.HeaderBytes + payload.Length;
        }

        // A crash can tear only the last frame, because each frame is synced before the next one is written.
        if (sealedLength is null ? RedoFrame.ExistsAfter(file, salt, end) : end != sealedLength)
            throw Damaged(file, end);
        // A killed process may have written its last frame without syncing it, and reads are about to see it.
        file.Sync();
        (segment.Length, segment.IsSealed) = (end, true);
    }

    private static SqliteFailure Damaged(RedoFile file, int offset) => new(
        raw.SQLITE_CORRUPT, $"its redo log {Path.GetFileName(file.Path)} is corrupt at byte {offset}");
}
