namespace Dynamo.Platform;

/// <summary>How many files this process may have open, connections among them.</summary>
/// <remarks>Linux tells it; elsewhere nothing is known, and nothing limited.</remarks>
internal static class OpenFiles
{
    private const string Limits = "/proc/self/limits", Name = "Max open files", Folder = "/proc/self/fd";
    private static readonly Lazy<long?> Read = new(static () => File.Exists(Limits)
        && File.ReadLines(Limits).FirstOrDefault(static l => l.StartsWith(Name, StringComparison.Ordinal)) is { } line
        && long.TryParse(line[Name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0], out var files) ? files : null,
        // Reading the limit needs a descriptor itself, so a failure must not be cached.
        LazyThreadSafetyMode.PublicationOnly);

    private static long _refused;

    /// <summary>The limit; null where there is none, or the system does not say.</summary>
    public static long? Limit => Read.Value;

    /// <summary>How many are open; null where the system does not say. It looks at each.</summary>
    public static long? Count => Directory.Exists(Folder) ? Directory.EnumerateFileSystemEntries(Folder).LongCount() : null;

    /// <summary>Connections that were refused, or ended, to leave files for what matters more.</summary>
    public static long Refused => Volatile.Read(ref _refused);

    /// <summary>Counts some of them.</summary>
    public static void CountRefused(int connections = 1) => Interlocked.Add(ref _refused, connections);
}

/// <summary>Files that whoever takes connections leaves to the rest of the process. Thread-safe.</summary>
/// <remarks>.NET ends a process that needs a file, for a new thread for instance, and gets none.</remarks>
/// <param name="share">Which part of all is left: 8 for an eighth.</param>
internal sealed class FileReserve(long share)
{
    private long _unseen;

    /// <summary>Whether a connection that has just been taken is one too many.</summary>
    public bool IsTouched()
    {
        if (OpenFiles.Limit is not { } limit || Interlocked.Decrement(ref _unseen) > 0) return false;
        var free = limit - (limit / share) - (OpenFiles.Count ?? 0);
        // Looking takes a while where many are open, so a part of those that are free may be taken unseen; other ports take some too.
        Volatile.Write(ref _unseen, Math.Max(free / 4, 1));
        return free < 0;
    }
}
