namespace Dynamo.Storage;

/// <summary>A set of key names in a temporary file, which is deleted on disposal. Thread-safe.</summary>
internal sealed class KeySpool : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Connection _file;
    private readonly Statement _add, _contains, _page;

    public KeySpool()
    {
        // Given an empty path, SQLite keeps the database in its cache and spills to a private temporary file.
        _file = new Connection("", new SqliteOptions { Folder = Path.GetTempPath() }, readOnly: false);
        _file.Execute("PRAGMA journal_mode = OFF; CREATE TABLE spool (name BLOB NOT NULL UNIQUE); BEGIN");
        _add = _file.Prepare("INSERT OR IGNORE INTO spool VALUES (?1)");
        _contains = _file.Prepare("SELECT 1 FROM spool WHERE name = ?1");
        _page = _file.Prepare("SELECT rowid, name FROM spool WHERE rowid > ?1 ORDER BY rowid LIMIT ?2");
    }

    /// <summary>Whether nothing has been added.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>Adds a name unless it is already present.</summary>
    /// <exception cref="IOException">The temporary file cannot be written.</exception>
    public void Add(byte[] name) => Locked(() =>
    {
        _add.Bind(1, name).Run();
        return IsEmpty = false;
    });

    /// <summary>Returns whether a name has been added.</summary>
    public bool Contains(byte[] name) => Locked(() =>
    {
        var found = _contains.Bind(1, name).Step();
        _contains.Reset();
        return found;
    });

    /// <summary>Returns the names in the order in which they were added, in batches.</summary>
    public IEnumerable<List<byte[]>> Batches(int size)
    {
        var last = 0L;
        while (Locked(Next) is { Count: > 0 } batch) yield return batch;

        List<byte[]> Next()
        {
            var names = new List<byte[]>(size);
            for (_page.Bind(1, last).Bind(2, size); _page.Step(); last = _page.Number(0))
                names.Add(_page.Bytes(1).ToArray());
            _page.Reset();
            return names;
        }
    }

    public void Dispose() => _file.Dispose();

    private T Locked<T>(Func<T> work)
    {
        lock (_lock)
        {
            try
            {
                return work();
            }
            catch (SqliteFailure error)
            {
                throw new IOException(
                    $"The key listing cannot be stored in a temporary file: {error.Message}. "
                    + "Free some disk space, or set SQLITE_TMPDIR to another directory.", error);
            }
        }
    }
}
