using System.Collections.Concurrent;

namespace Dynamo.Storage;

/// <summary>The stores that this process has open, for backups, which know a store only by its directory.</summary>
internal static class OpenStores
{
    private static readonly ConcurrentDictionary<string, (Writer Writer, SqliteOptions Options)> Stores =
        new(StringComparer.Ordinal);

    public static void Add(string database, Writer writer, SqliteOptions options) =>
        Stores[Path.GetFullPath(database)] = (writer, options);

    /// <summary>Returns the options of a database's store, or null if it is not open.</summary>
    public static SqliteOptions? OptionsOf(string database) =>
        Stores.TryGetValue(Path.GetFullPath(database), out var store) ? store.Options : null;

    /// <summary>Returns the writer of the store in a directory, or null if it is not open.</summary>
    /// <exception cref="StoreFailedException">The store is encrypted and not open.</exception>
    public static Writer? WriterIn(string folder) =>
        Stores.GetValueOrDefault(Path.GetFullPath(EncryptedFiles.In(folder).DatabaseFor(KeyOf(folder)))).Writer;

    public static void Remove(string database) => Stores.TryRemove(Path.GetFullPath(database), out _);

    /// <summary>Returns the data key of the store in a directory, or null if it is plaintext.</summary>
    /// <exception cref="StoreFailedException">The store is encrypted and not open.</exception>
    public static DataKey? KeyOf(string folder)
    {
        var database = Path.GetFullPath(EncryptedFiles.In(folder).Encrypted);
        return Stores.TryGetValue(database, out var store) ? store.Options.DataKey
            : File.Exists(database) ? throw new StoreFailedException($"{database} is encrypted and not open.")
            : null;
    }

    /// <summary>Makes a store's commits bypass its redo log until the returned action is called.</summary>
    /// <exception cref="StoreFailedException">The store is not open.</exception>
    public static Action SuspendRedoLog(string database)
    {
        if (!Stores.TryGetValue(Path.GetFullPath(database), out var store))
            throw new StoreFailedException(WriteFailures.StoreClosed);
        store.Writer.Transactions.SuspendRedoLog();
        return store.Writer.Transactions.ResumeRedoLog;
    }

    /// <summary>Begins a read transaction on a database at a time when it holds every durable write.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="database">The path of its database.</param>
    /// <param name="whileComplete">Runs next, while later commits also go directly to the database.</param>
    /// <exception cref="SqliteFailure">The database cannot be read.</exception>
    /// <exception cref="StoreFailedException">The redo log cannot be flushed.</exception>
    public static void BeginSnapshot(Connection connection, string database, Action? whileComplete = null)
    {
        if (Stores.TryGetValue(Path.GetFullPath(database), out var store)) store.Writer.WithEmptyRedoLog(Begin);
        else Begin();

        void Begin()
        {
            connection.Execute("BEGIN");
            // The snapshot starts with the transaction's first read.
            if (Schema.HasRedoLog(connection.Number("PRAGMA user_version")))
            {
                throw new StoreFailedException(
                    $"{database} lacks the writes in its redo log. Start the node, and take the backup while it runs.");
            }

            whileComplete?.Invoke();
        }
    }
}
