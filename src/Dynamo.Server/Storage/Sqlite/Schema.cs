namespace Dynamo.Storage;

/// <summary>Creates, upgrades and validates the tables of a node's database.</summary>
/// <remarks>
/// <code>
///   record  p | b | n | deleted | sum | generation | floor | body | large     a partition replica's records
///   hint    owner | b | n | stamp | p | sum | generation | floor | body | large
///   large   id | sum | bytes                                          large bodies, see LargeBodies
///   field   id | b | name | sum                                       index fields, and
///   term    f | t | n | p                                             their terms, see IndexTable
///   staged  id | b | t | n | p | state                                changes that term may lack, see IndexWriter
///   lease   p | sum | generation | upto
///   cell    name | sum | bytes
///   tally   one row: open count, record count, tombstone count
///   size    p | records | bytes                                       estimates, see PartitionSizes
///   unmoved p | b | n | looked                                        migration progress, see FormatMigrator
///   redo    id | sum | bytes                                          see RedoManifest and CommitCount
///   superseded, superseded_row                                        see SupersededRecords
///
///   p = partition, b = bucket (UTF-8), n = key, f = field, t = term, deleted = RowKind,
///   sum = CRC-32C of the rest of the row, body = RecordCodec's bytes, cell = node metadata entries,
///   generation, floor = see StoredRecord, upto = the end of the lease, looked = the number of keys scanned
/// </code>
/// Tables without a rowid are clustered by key, so a partition is contiguous and sorted like <see cref="Key"/>. One
/// file holds all partitions, because a write changes a record, a hint and a lease in one transaction.
/// <para>
/// Format 1 stored large bodies inline, and format 2 had no index. Upgrading only adds empty columns and tables; rows
/// are migrated in the background and are readable in either form.
/// </para>
/// </remarks>
internal static class Schema
{
    /// <summary>The format version of a database that holds all data: a backup, or a store that was closed.</summary>
    public const int Version = 3;

    /// <summary>The format version while the redo log holds writes, which earlier releases cannot replay.</summary>
    public const int VersionWithRedoLog = 11;

    /// <summary>The format in which version 0.4.0 leaves a redo log. It is read, but not written.</summary>
    public const int FirstVersionWithRedoLog = 4;

    /// <summary>The format that replaces <see cref="Version"/> for good once a row has a sorted key or an intent.</summary>
    /// <remarks>Earlier releases would take such rows for corrupt ones. The tables are the same.</remarks>
    public const int TransactionalVersion = 7;

    /// <summary>The <see cref="TransactionalVersion"/> while the redo log holds writes.</summary>
    public const int TransactionalVersionWithRedoLog = 12;

    /// <summary>
    /// The format that replaces the earlier ones for good once a row has been captured for a change log.
    /// </summary>
    public const int CapturedVersion = 9;

    /// <summary>The <see cref="CapturedVersion"/> while the redo log holds writes.</summary>
    public const int CapturedVersionWithRedoLog = 13;

    /// <summary>The format that replaces the earlier ones for good once an item's terms have been staged.</summary>
    /// <remarks>It adds the table <c>staged</c>, and rows that keep the large body of an earlier version.</remarks>
    public const int ReindexedVersion = 14;

    /// <summary>The <see cref="ReindexedVersion"/> while the redo log holds writes. Higher ones are rejected.</summary>
    public const int ReindexedVersionWithRedoLog = 15;

    /// <summary>"DYNO": distinguishes a Dynamo store from other SQLite databases.</summary>
    private const int ApplicationId = 0x44594E4F;

    private const string Tables = """
        CREATE TABLE record (p INTEGER NOT NULL, b BLOB NOT NULL, n BLOB NOT NULL, deleted INTEGER NOT NULL,
            sum INTEGER NOT NULL, generation INTEGER NOT NULL, floor INTEGER NOT NULL, body BLOB NOT NULL,
            large INTEGER, PRIMARY KEY (p, b, n)) WITHOUT ROWID;
        CREATE TABLE hint (owner TEXT NOT NULL, b BLOB NOT NULL, n BLOB NOT NULL, stamp INTEGER NOT NULL,
            p INTEGER NOT NULL, sum INTEGER NOT NULL, generation INTEGER NOT NULL, floor INTEGER NOT NULL,
            body BLOB NOT NULL, large INTEGER, PRIMARY KEY (owner, b, n)) WITHOUT ROWID;
        CREATE TABLE lease (p INTEGER PRIMARY KEY, sum INTEGER NOT NULL, generation INTEGER NOT NULL,
            upto INTEGER NOT NULL);
        CREATE TABLE cell (name TEXT PRIMARY KEY, sum INTEGER NOT NULL, bytes BLOB NOT NULL) WITHOUT ROWID;
        CREATE TABLE tally (id INTEGER PRIMARY KEY, opened INTEGER NOT NULL, records INTEGER NOT NULL,
            tombstones INTEGER NOT NULL);
        INSERT INTO tally VALUES (0, 0, 0, 0);
        """;

    /// <summary>Views that present format 1 tables in the current format to a read-only connection.</summary>
    public const string Format1Views = """
        CREATE TEMP VIEW record AS SELECT *, NULL AS large FROM main.record;
        CREATE TEMP VIEW hint AS SELECT *, NULL AS large FROM main.hint;
        """;

    private const string Bodies = "CREATE TABLE large (id INTEGER PRIMARY KEY, sum INTEGER NOT NULL, bytes BLOB NOT NULL);";

    private const string Terms = """
        CREATE TABLE field (id INTEGER PRIMARY KEY, b BLOB NOT NULL, name BLOB NOT NULL, sum INTEGER NOT NULL,
            UNIQUE (b, name));
        CREATE TABLE term (f INTEGER NOT NULL, t BLOB NOT NULL, n BLOB NOT NULL, p INTEGER NOT NULL,
            PRIMARY KEY (f, t, n, p)) WITHOUT ROWID;
        """;

    private const string UpgradeFromFormat1 = $"""
        ALTER TABLE record ADD COLUMN large INTEGER;
        ALTER TABLE hint ADD COLUMN large INTEGER;
        {Bodies}
        """;

    // Empties the index and restarts the migration from a position before all keys.
    private const string RestartMigration = $"""
        DROP TABLE IF EXISTS field;
        DROP TABLE IF EXISTS term;
        {Terms}
        CREATE TABLE IF NOT EXISTS unmoved (p INTEGER NOT NULL, b BLOB NOT NULL, n BLOB NOT NULL, looked INTEGER NOT NULL);
        DELETE FROM unmoved;
        INSERT INTO unmoved VALUES (-1, x'', x'', 0);
        """;

    // Added without raising the format version, which would lock out older releases for the sake of an estimate.
    private const string Sizes =
        "CREATE TABLE IF NOT EXISTS size (p INTEGER PRIMARY KEY, records INTEGER NOT NULL, bytes INTEGER NOT NULL)";

    /// <summary>Returns whether a database of a format version lacks writes that are in a redo log.</summary>
    public static bool HasRedoLog(long version) => WithoutRedoLog(version) != version;

    /// <summary>Records in the open transaction whether the redo log holds writes.</summary>
    public static void SetHasRedoLog(Connection connection, bool hasRedoLog)
    {
        var current = connection.Number("PRAGMA user_version");
        var version = VersionFor(WithoutRedoLog(current), hasRedoLog);
        if (version != current) connection.Execute($"PRAGMA user_version = {version}");
    }

    /// <summary>Returns the lowest format that can hold a row, given its encoded record or version metadata.</summary>
    public static int VersionOf(Key key, ReadOnlySpan<byte> record) => RecordCodec.IsCaptured(record) ? CapturedVersion
        : key.IsSorted || RecordCodec.HasIntent(record) ? TransactionalVersion
        : Version;

    /// <summary>Raises the format in the open transaction, and keeps the mark of a redo log.</summary>
    /// <remarks>A redo log of format 4 holds no row that needs this, and is replaced before any other write.</remarks>
    public static void Raise(Connection connection, int version)
    {
        var current = connection.Number("PRAGMA user_version");
        if (WithoutRedoLog(current) >= version) return;
        if (version >= ReindexedVersion) connection.Execute(IndexWriter.Table);
        connection.Execute($"PRAGMA user_version = {VersionFor(version, HasRedoLog(current))}");
    }

    // Releases 0.5.0 to 0.7.0 leave formats 5, 8 and 10, whose logs have no back references.
    private static long WithoutRedoLog(long format) => format switch
    {
        FirstVersionWithRedoLog or 5 or VersionWithRedoLog => Version,
        8 or TransactionalVersionWithRedoLog => TransactionalVersion,
        10 or CapturedVersionWithRedoLog => CapturedVersion,
        ReindexedVersionWithRedoLog => ReindexedVersion,
        _ => format,
    };

    private static int VersionFor(long format, bool hasRedoLog) => format switch
    {
        >= ReindexedVersion => hasRedoLog ? ReindexedVersionWithRedoLog : ReindexedVersion,
        >= CapturedVersion => hasRedoLog ? CapturedVersionWithRedoLog : CapturedVersion,
        >= TransactionalVersion => hasRedoLog ? TransactionalVersionWithRedoLog : TransactionalVersion,
        _ => hasRedoLog ? VersionWithRedoLog : Version,
    };

    /// <summary>Creates or checks the tables, then durably increments and returns the open count (first: 1).</summary>
    /// <exception cref="StorageOpenException">The file belongs to another program or a newer version.</exception>
    /// <exception cref="SqliteFailure">The file cannot be read or written.</exception>
    public static long Begin(Connection connection, string path)
    {
        // Always FULL: the open count is part of every hint stamp and must never repeat.
        connection.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; BEGIN IMMEDIATE");
        var version = connection.Number("PRAGMA user_version");
        if (version == 0 && connection.Number("SELECT COUNT(*) FROM sqlite_master") == 0)
        {
            connection.Execute(Tables + Bodies + Terms);
            connection.Execute($"PRAGMA application_id = {ApplicationId}; PRAGMA user_version = {Version}");
        }
        else
        {
            CheckOwner(connection, path);
            CheckVersion(version, path);
            if (version == 1) connection.Execute(UpgradeFromFormat1);
            if (version < Version || !IndexTable.HasIntactFields(connection)) connection.Execute(RestartMigration);
            if (version < Version) connection.Execute($"PRAGMA user_version = {Version}");
            IndexTable.RemoveUnusedFields(connection);
        }

        connection.Execute($"{Sizes}; {RedoManifest.Table}; {SupersededRecords.Tables}");
        CommitCount.Ensure(connection);
        connection.Execute("UPDATE tally SET opened = opened + 1; COMMIT");
        return connection.Number("SELECT opened FROM tally");
    }

    /// <summary>Rejects a format that this version cannot read.</summary>
    /// <exception cref="StorageOpenException">It is a newer one.</exception>
    public static void CheckVersion(long version, string path)
    {
        if (version > ReindexedVersionWithRedoLog)
            throw new StorageOpenException(
                $"{path} was written by a newer Dynamo: its format is {version}, "
                + $"and this version supports up to {ReindexedVersionWithRedoLog}.");
    }

    /// <summary>Rejects a database that is not a Dynamo store.</summary>
    /// <exception cref="StorageOpenException">It is another program's.</exception>
    public static void CheckOwner(Connection connection, string path)
    {
        if (connection.Number("PRAGMA application_id") != ApplicationId)
            throw new StorageOpenException($"{path} is an SQLite database, but not a Dynamo store.");
    }

    /// <summary>The query for all metadata entries, except those that only save a voter work after a restart.</summary>
    public const string SelectEssentialMetadata = "SELECT name, sum, bytes FROM cell "
        + "WHERE name NOT GLOB 'accepts/*' AND name NOT GLOB 'clean-stop/*' AND name NOT GLOB 'compared/*'";

    /// <summary>Rejects a store with a corrupt metadata entry, which cannot be recovered from elsewhere.</summary>
    /// <exception cref="StorageOpenException">A checksum does not match.</exception>
    public static void CheckMetadataEntries(Connection connection, string path)
    {
        using var cells = new Statement(connection.Handle, SelectEssentialMetadata);
        while (cells.Step())
            if (cells.Number(1) != Rows.MetadataChecksum(cells.Text(0), cells.Bytes(2)))
                throw new StorageOpenException(
                    $"{path} is damaged: the metadata entry '{cells.Text(0)}' fails its checksum. {StoreSalvage.AdviceFor(path)}");
    }
}
