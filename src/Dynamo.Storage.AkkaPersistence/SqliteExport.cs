using System.Collections.Concurrent;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>A temporary copy of an in-memory store in the SQLite engine's format, inside the data directory.</summary>
internal sealed class SqliteExport : IStoreExport
{
    private const string Prefix = "export-";

    private SqliteExport(string folder) => Folder = folder;

    public string Folder { get; }

    public string Database => Path.Combine(Folder, SqliteEngine.FileName);

    /// <summary>Writes a point-in-time copy of the durable state while writes continue.</summary>
    /// <remarks>
    /// The scan is not atomic, so the writes that arrive during it are applied to the copy as well.
    /// </remarks>
    /// <exception cref="StoreFailedException">The copy cannot be written, or a write failed meanwhile.</exception>
    public static SqliteExport Write(
        string data, MemoryEngine memory, WriteQueue queue, ulong openings, CancellationToken cancel)
    {
        var export = new SqliteExport(Path.Combine(data, $"{Prefix}{Guid.NewGuid():N}"));
        try
        {
            export.Fill(memory, queue, cancel);
            var options = new SqliteOptions { Folder = export.Folder };
            using (var copy = new Connection(export.Database, options, readOnly: false))
                copy.Execute($"UPDATE tally SET opened = {openings}");
            DiskSync.File(export.Database);
            return export;
        }
        catch (Exception fault)
        {
            export.Dispose();
            if (fault is OperationCanceledException) throw;
            throw new StoreFailedException($"The store cannot be exported to {export.Folder}: {fault.Message}", fault);
        }
    }

    /// <summary>Deletes the exports that a killed process left in a data directory.</summary>
    public static void DeleteLeftovers(string data)
    {
        foreach (var folder in Directory.GetDirectories(data, Prefix + "*"))
            if (Guid.TryParseExact(Path.GetFileName(folder)[Prefix.Length..], "N", out _))
                new SqliteExport(folder).Dispose();
    }

    /// <summary>Deletes the copy.</summary>
    public void Dispose()
    {
        try
        {
            Directory.Delete(Folder, recursive: true);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The next start deletes it.
        }
    }

    private void Fill(MemoryEngine memory, WriteQueue queue, CancellationToken cancel)
    {
        // The finished file is synced once.
        using var target =
            SqliteEngine.Open(new SqliteOptions { Folder = Folder, Sync = SyncMode.Process, RowCacheBytes = 0 });
        var concurrent = new ConcurrentQueue<IReadOnlyList<StoreChange>>();
        var failures = queue.Failures;
        queue.Applied += concurrent.Enqueue;
        try
        {
            foreach (var page in StoreContents.PagesOf(memory))
            {
                cancel.ThrowIfCancellationRequested();
                // The concurrent writes go second: they include every change that is newer than the page.
                Store(target, [.. page, .. Drain(concurrent)]);
            }

            // Passing through the queue's lock guarantees that every write that the scan saw has been recorded.
            queue.WhenDurable(failures).GetAwaiter().GetResult();
        }
        finally
        {
            queue.Applied -= concurrent.Enqueue;
        }

        Store(target, Drain(concurrent));
        queue.WhenDurable(failures).GetAwaiter().GetResult();
    }

    private static List<StoreChange> Drain(ConcurrentQueue<IReadOnlyList<StoreChange>> writes)
    {
        var changes = new List<StoreChange>();
        for (var left = writes.Count; left > 0 && writes.TryDequeue(out var write); left--) changes.AddRange(write);
        return changes;
    }

    private static void Store(SqliteEngine target, List<StoreChange> changes)
    {
        if (changes.Count == 0) return;
        var written = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        target.Enqueue(changes, written.SetResult);
        if (written.Task.GetAwaiter().GetResult().Error is { } error) throw new StoreFailedException(error);
    }
}
