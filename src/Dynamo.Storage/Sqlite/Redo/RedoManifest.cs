using Dynamo.Core;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>The part of the redo log's state that the database holds, and changes in its own transactions.</summary>
/// <remarks>
/// <code>
///   redo        id = 0 | sum | bytes      the manifest; there is no row while the log is empty
///   superseded  position | sum            logged records that a later write replaced in the database
/// </code>
/// A segment's frames count only if the manifest lists its salt, so files left by another database are ignored.
/// </remarks>
/// <param name="Segments">The segments in order. <c>Length</c> is null for one that may still grow.</param>
/// <param name="Flushed">The last row of the first segment that the database holds; null for none.</param>
internal sealed record RedoManifest(
    IReadOnlyList<(int Number, int Slot, ulong Salt, int? Length)> Segments, RecordRow? Flushed)
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS redo (id INTEGER PRIMARY KEY, sum INTEGER NOT NULL, bytes BLOB NOT NULL);
        CREATE TABLE IF NOT EXISTS superseded (position INTEGER PRIMARY KEY, sum INTEGER NOT NULL)
        """;

    private const string ChecksumName = "redo";

    /// <summary>Returns the manifest, or null if the log is empty.</summary>
    /// <exception cref="SqliteFailure">The manifest is damaged or missing.</exception>
    public static RedoManifest? Read(Connection connection)
    {
        if (connection.Number("PRAGMA user_version") != Schema.VersionWithRedoLog) return null;
        using var row = new Statement(connection.Handle, "SELECT sum, bytes FROM redo");
        if (!row.Step() || row.Number(0) != Rows.MetadataChecksum(ChecksumName, row.Bytes(1))) throw Damaged();
        var from = new WireReader(row.Bytes(1));
        var segments = new (int, int, ulong, int?)[from.Count(RedoFile.Count)];
        for (var i = 0; i < segments.Length; i++)
        {
            segments[i] = (
                from.Count(int.MaxValue), from.Count(RedoFile.Count - 1), from.Fixed64(),
                from.Bool() ? from.Count(int.MaxValue) : null);
        }

        RecordRow? flushed = null;
        if (from.Bool())
        {
            var partition = new PartitionId(from.Count(int.MaxValue));
            if (!Key.TryRead(from.Bytes(int.MaxValue), from.Bytes(int.MaxValue), out var key)) throw Damaged();
            flushed = new RecordRow(partition, key);
        }

        from.End();
        return from.Failed ? throw Damaged() : new RedoManifest(segments, flushed);
    }

    /// <summary>Returns the positions of the superseded records.</summary>
    /// <exception cref="SqliteFailure">One is damaged.</exception>
    public static HashSet<long> ReadSuperseded(Connection connection)
    {
        var positions = new HashSet<long>();
        using var rows = new Statement(connection.Handle, "SELECT position, sum FROM superseded");
        while (rows.Step())
            positions.Add(rows.Number(1) == ChecksumOf(rows.Number(0)) ? rows.Number(0) : throw Damaged());
        return positions;
    }

    /// <summary>Marks logged records, and all earlier ones of their rows, as superseded.</summary>
    public static void AddSuperseded(Connection connection, IEnumerable<long> positions)
    {
        using var add = new Statement(connection.Handle, "INSERT OR REPLACE INTO superseded VALUES (?1, ?2)");
        foreach (var position in positions) add.Bind(1, position).Bind(2, ChecksumOf(position)).Run();
    }

    /// <summary>Saves the manifest in the open transaction, with the format version that goes with it.</summary>
    public void Save(Connection connection)
    {
        var version = Segments.Count > 0 ? Schema.VersionWithRedoLog : Schema.Version;
        if (connection.Number("PRAGMA user_version") != version) connection.Execute($"PRAGMA user_version = {version}");
        if (Segments.Count == 0)
        {
            connection.Execute("DELETE FROM redo; DELETE FROM superseded");
            return;
        }

        var bytes = Encode();
        using var put = new Statement(connection.Handle, "INSERT OR REPLACE INTO redo VALUES (0, ?1, ?2)");
        put.Bind(1, Rows.MetadataChecksum(ChecksumName, bytes)).Bind(2, bytes).Run();
        connection.Execute($"DELETE FROM superseded WHERE position < {(long)Segments[0].Number << 32}");
    }

    private byte[] Encode()
    {
        var to = new WireWriter();
        to.Count(Segments.Count);
        foreach (var (number, slot, salt, length) in Segments)
        {
            to.Count(number);
            to.Count(slot);
            to.Fixed64(salt);
            to.Bool(length is not null);
            if (length is { } bytes) to.Count(bytes);
        }

        to.Bool(Flushed is not null);
        if (Flushed is var (partition, key))
        {
            to.Count(partition.Index);
            to.Bytes(key.BucketUtf8);
            to.Bytes(key.Name);
        }

        return to.ToArray();
    }

    private static long ChecksumOf(long position) => Rows.LargeBodyChecksum(position, []);

    private static SqliteFailure Damaged() => new(raw.SQLITE_CORRUPT, "the manifest of its redo log is invalid");
}
