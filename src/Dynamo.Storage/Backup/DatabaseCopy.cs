using System.Diagnostics;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>Copies a consistent snapshot of a database that is being written.</summary>
/// <remarks>
/// A read transaction is held throughout, because SQLite otherwise restarts the copy after each write. Writers are not
/// blocked, but the write-ahead log grows, since it cannot be checkpointed past an open reader.
/// </remarks>
internal static class DatabaseCopy
{
    private const int StepPages = 64;

    /// <summary>Copies a database to a new file, which is unusable if the copy is cancelled.</summary>
    /// <exception cref="SqliteFailure">A file cannot be read or written.</exception>
    public static void Run(string source, string target, long bytesPerSecond, Action<long, long> progress, CancellationToken cancel)
    {
        var options = new SqliteOptions { Folder = Path.GetDirectoryName(source)! };
        using var from = new Connection(source, options, readOnly: true);
        var pageBytes = from.Number("PRAGMA page_size");
        OpenStores.BeginSnapshot(from, source);
        using var to = new Connection(target, options, readOnly: false);
        using var copy = raw.sqlite3_backup_init(to.Handle, "main", from.Handle, "main");
        if (copy.IsInvalid) throw SqliteFailure.Of(to.Handle);
        var watch = Stopwatch.StartNew();
        while (raw.sqlite3_backup_step(copy, StepPages) is var code && code != raw.SQLITE_DONE)
        {
            cancel.ThrowIfCancellationRequested();
            if (code is not (raw.SQLITE_OK or raw.SQLITE_BUSY or raw.SQLITE_LOCKED)) throw SqliteFailure.Of(to.Handle);
            var all = raw.sqlite3_backup_pagecount(copy) * pageBytes;
            var done = all - (raw.sqlite3_backup_remaining(copy) * pageBytes);
            progress(done, all);
            var early = TimeSpan.FromSeconds((double)done / bytesPerSecond) - watch.Elapsed;
            if (early > TimeSpan.FromMilliseconds(1)) cancel.WaitHandle.WaitOne(early);
        }
    }
}
