using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The local record of what has been copied, which makes a copy resumable and incremental.</summary>
/// <remarks>
/// <code>
///   brought  b | n | run | tag | versions      per key: last run that saw it, source's tag, CopiedVersions.Outline
///   said     name | text                       settings: source, target, store ids, the source's properties
/// </code>
/// Thread-safe. A process that dies loses nothing of what a call has written when it returned.
/// </remarks>
internal sealed class CopyNotes : IDisposable
{
    /// <summary>The path for notes that are discarded on disposal: SQLite's name for a temporary database.</summary>
    public const string Temporary = "";

    private const string Tables = """
        CREATE TABLE IF NOT EXISTS brought (b BLOB NOT NULL, n BLOB NOT NULL, run INTEGER NOT NULL, tag TEXT NOT NULL,
            versions BLOB NOT NULL, PRIMARY KEY (b, n)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS said (name TEXT PRIMARY KEY, text TEXT NOT NULL) WITHOUT ROWID;
        """;

    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly Connection _file;
    private readonly Statement _find, _keep, _see, _forget, _unseen, _say, _said;

    /// <summary>Opens the notes; a missing file is made.</summary>
    /// <exception cref="StorageOpenException">It cannot be used; one sentence says why.</exception>
    public CopyNotes(string path)
    {
        _path = path;
        try
        {
            var folder = path == Temporary ? Path.GetTempPath() : Path.GetDirectoryName(Path.GetFullPath(path))!;
            _file = new Connection(path, new SqliteOptions { Folder = folder }, readOnly: false);
            _file.Execute($"PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; {Tables}");
            _find = _file.Prepare("SELECT tag, versions FROM brought WHERE b = ?1 AND n = ?2");
            _keep = _file.Prepare("INSERT OR REPLACE INTO brought VALUES (?1, ?2, ?3, ?4, ?5)");
            _see = _file.Prepare("UPDATE brought SET run = ?3 WHERE b = ?1 AND n = ?2");
            _forget = _file.Prepare("DELETE FROM brought WHERE b = ?1 AND n = ?2");
            _unseen = _file.Prepare("SELECT n FROM brought WHERE b = ?1 AND n > ?2 AND run < ?3 ORDER BY n LIMIT ?4");
            _say = _file.Prepare("INSERT OR REPLACE INTO said VALUES (?1, ?2)");
            _said = _file.Prepare("SELECT text FROM said WHERE name = ?1");
        }
        catch (SqliteFailure fault)
        {
            _file?.Dispose();
            throw new StorageOpenException($"The notes cannot be used. {fault.Sentence(path)}", fault);
        }
    }

    /// <summary>What is known of each key, in their order; nothing of those that nothing was brought of.</summary>
    public (string Tag, Record Versions)[] Find(IReadOnlyList<Key> keys) => Do(() =>
    {
        var found = new (string, Record)[keys.Count];
        for (var i = 0; i < keys.Count; i++)
        {
            found[i] = ("", Record.Empty);
            if (Of(_find, keys[i]).Step()) found[i] = (_find.Text(0), Read(_find.Bytes(1)));
            _find.Reset();
        }

        return found;
    });

    /// <summary>Keeps what is brought of keys, or has been; those with nothing are forgotten.</summary>
    public void Keep(long run, IEnumerable<(Key Key, string Tag, Record Versions)> brought) => Do(() =>
    {
        _file.Execute("BEGIN");
        foreach (var (key, tag, versions) in brought)
        {
            if (versions.IsEmpty) Of(_forget, key).Run();
            else Of(_keep, key).Bind(3, run).Bind(4, tag).Bind(5, RecordCodec.ToBytes(versions)).Run();
        }

        _file.Execute("COMMIT");
        return true;
    });

    /// <summary>Notes that a run has met these keys unchanged.</summary>
    public void See(long run, IEnumerable<Key> keys) => Do(() =>
    {
        _file.Execute("BEGIN");
        foreach (var key in keys) Of(_see, key).Bind(3, run).Run();
        _file.Execute("COMMIT");
        return true;
    });

    /// <summary>The first key of each bucket that something was brought of.</summary>
    public IReadOnlyList<Key> Buckets() => Do(() =>
    {
        var first = new List<Key>();
        using var next = new Statement(_file.Handle, "SELECT b, n FROM brought WHERE b > ?1 ORDER BY b, n LIMIT 1");
        for (ReadOnlySpan<byte> after = []; next.Bind(1, after).Step(); next.Reset())
        {
            after = next.Bytes(0).ToArray();
            if (Key.TryRead(after, next.Bytes(1), out var key)) first.Add(key);
        }

        return first;
    });

    /// <summary>Some keys that something was brought of and a run has not met.</summary>
    /// <param name="bucket">A key of the bucket.</param>
    /// <param name="after">The last key that was seen here; null at the beginning.</param>
    /// <param name="run">The run.</param>
    /// <param name="limit">The most keys to return.</param>
    public IReadOnlyList<Key> Unseen(Key bucket, Key? after, long run, int limit) => Do(() =>
    {
        var keys = new List<Key>();
        _unseen.Bind(1, bucket.BucketUtf8).Bind(2, after is null ? [] : after.Name).Bind(3, run).Bind(4, limit);
        while (_unseen.Step())
            if (Key.TryRead(bucket.BucketUtf8, _unseen.Bytes(0), out var key)) keys.Add(key);
        _unseen.Reset();
        return keys;
    });

    /// <summary>How many there are of these.</summary>
    public long CountUnseen(Key bucket, long run) => Do(() =>
    {
        using var count = new Statement(_file.Handle, "SELECT COUNT(*) FROM brought WHERE b = ?1 AND run < ?2");
        return count.Bind(1, bucket.BucketUtf8).Bind(2, run).Step() ? count.Number(0) : 0;
    });

    /// <summary>Something that was said about the copy; null when nothing was.</summary>
    public string? Said(string name) => Do(() =>
    {
        var text = _said.Bind(1, name).Step() ? _said.Text(0) : null;
        _said.Reset();
        return text;
    });

    /// <summary>Keeps something to be said about the copy.</summary>
    public void Keep(string name, string text) => Do(() =>
    {
        _say.Bind(1, name).Bind(2, text).Run();
        return true;
    });

    /// <summary>Removes the settings whose names start with a prefix.</summary>
    public void Forget(string prefix) => Do(() =>
    {
        using var forget = new Statement(_file.Handle, "DELETE FROM said WHERE instr(name, ?1) = 1");
        forget.Bind(1, prefix).Run();
        return true;
    });

    public void Dispose() => _file.Dispose();

    private static Statement Of(Statement statement, Key key) => statement.Bind(1, key.BucketUtf8).Bind(2, key.Name);

    private Record Read(ReadOnlySpan<byte> bytes) => RecordCodec.TryRead(bytes.ToArray(), out var record) ? record
        : throw new IOException($"The notes {_path} are damaged: a key's versions cannot be read.");

    private T Do<T>(Func<T> work)
    {
        lock (_lock)
        {
            try
            {
                return work();
            }
            catch (SqliteFailure fault)
            {
                throw new IOException(fault.Sentence(_path), fault);
            }
        }
    }
}
