using System.Runtime.CompilerServices;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>Objects as files that only their owner can read. Several nodes can share the directory.</summary>
/// <param name="root">The directory. It is never created: a missing one is probably an unmounted volume.</param>
/// <param name="keyPrefix">The start of all keys, which is empty or ends with a slash.</param>
internal sealed class DirectoryStore(string root, string keyPrefix = "") : IObjectStore
{
    private const string Unfinished = ".dynamo-upload-";
    private const int PutAttempts = 5;

    // A file system reports no progress, so this is enough for the largest object on a slow mount.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    public string Location { get; } = Path.TrimEndingDirectorySeparator(Path.Join(root, keyPrefix));

    /// <summary>Whether new entries are given to the owner of their top-level directory, which needs root.</summary>
    public bool InheritsOwner { get; set; }

    public Task Put(string key, ReadOnlyMemory<byte> content, CancellationToken cancel) => Run(
        () =>
        {
            for (var attempt = 1; ; attempt++)
            {
                try
                {
                    Write(key, content.Span);
                    return true;
                }
                catch (DirectoryNotFoundException) when (attempt < PutAttempts)
                {
                    // A concurrent delete has removed the directory while it was empty.
                }
            }
        },
        cancel);

    public Task<byte[]?> Get(string key, CancellationToken cancel) => Run(
        () =>
        {
            using var file = OpenRead(key);
            return file is null ? null
                : file.Length > IObjectStore.MaxBytes ? throw ObjectStoreException.TooLarge(this, key)
                : Read(file, 0, (int)file.Length);
        },
        cancel);

    public Task<byte[]> GetRange(StoredObject listed, long offset, int count, CancellationToken cancel) => Run(
        () =>
        {
            using var file = OpenRead(listed.Key);
            RequireRoot();
            return file is not null && TagOf(file.Length, File.GetLastWriteTimeUtc(file.SafeFileHandle)) == listed.ETag
                ? Read(file, offset, count)
                : throw ObjectStoreException.Changed(this, listed.Key);
        },
        cancel);

    public async IAsyncEnumerable<StoredObject> List(string prefix, [EnumeratorCancellation] CancellationToken cancel)
    {
        var parent = ObjectStoreException.RequirePrefix(prefix)[..(prefix.LastIndexOf('/') + 1)];
        foreach (var entry in await Run(() => EntriesOf(parent, prefix), cancel))
        {
            if (entry.Key[^1] != '/') yield return entry;
            else await foreach (var nested in List(entry.Key, cancel)) yield return nested;
        }
    }

    public async IAsyncEnumerable<string> ListDirectories([EnumeratorCancellation] CancellationToken cancel)
    {
        foreach (var entry in await Run(() => EntriesOf("", ""), cancel))
            if (entry.Key is [.. var name, '/']) yield return name;
    }

    public Task Delete(string key, CancellationToken cancel) => Run(
        () =>
        {
            var path = PathOf(key);
            try
            {
                File.Delete(path);
                DiskSync.ParentOf(path);
            }
            catch (IOException) when (!Directory.Exists(Path.GetDirectoryName(path)))
            {
                return false;
            }

            return ParentsOf(key).Reverse().All(TryDeleteEmpty);
        },
        cancel);

    private static string TagOf(long size, DateTime modified) => $"{modified.Ticks:x}-{size:x}";

    private static byte[] Read(FileStream file, long offset, int count)
    {
        var content = new byte[count];
        file.Position = offset;
        file.ReadExactly(content);
        return content;
    }

    private static bool TryDeleteEmpty(string directory)
    {
        try
        {
            Directory.Delete(directory);
            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    // A link could lead out of an allowed prefix, and skipping it would hide data.
    private static FileSystemInfo RequireNoLink(FileSystemInfo entry) =>
        !Path.Exists(entry.FullName) || entry.LinkTarget is null ? entry : throw new ObjectStoreException(
            ObjectFault.Rejected, $"{entry.FullName} is a symbolic link. Replace it with a copy or a mount.");

    private static void Assign(string path, FileOwner? owner)
    {
        if (owner is not { IsRoot: false } user || user.TryAssign(path)) return;

        // Some file systems have one fixed owner, and a concurrent delete may have removed an empty directory.
        if (FileOwner.Of(path) is { } actual && actual.User != user.User)
            throw new UnauthorizedAccessException($"{path} cannot be given to {user}. Run the command as that user.");
    }

    private string PathOf(string key)
    {
        var path = Path.Join(root, ObjectStoreException.RequireKey(keyPrefix + key));
        foreach (var part in ParentsOf(key).Append(path)) RequireNoLink(new FileInfo(part));
        return path;
    }

    // The directories between the root and an object, from the top.
    private IEnumerable<string> ParentsOf(string key) => (keyPrefix + key).Index().Where(static c => c.Item == '/')
        .Select(slash => Path.Join(root, (keyPrefix + key).AsSpan(0, slash.Index)));

    private void Write(string key, ReadOnlySpan<byte> content)
    {
        var path = PathOf(key);
        RequireRoot();
        var owner = InheritsOwner ? FileOwner.Of(Path.Join(Location, key.Split('/')[0])) : null;
        foreach (var parent in ParentsOf(key).Where(static parent => !Directory.Exists(parent)))
            Assign(PrivateFiles.CreateDirectory(parent), owner);
        var temporary = Path.Join(Path.GetDirectoryName(path), Unfinished + Path.GetRandomFileName());
        try
        {
            using (var file = new SteadyFile(temporary, FileMode.CreateNew))
            {
                Assign(temporary, owner);
                file.Write(content);
                file.Sync();
            }

            Rename.File(temporary, path, overwrite: true);
        }
        catch
        {
            File.Delete(temporary);
            throw;
        }

        // Another writer may have created a directory without having synced it yet.
        foreach (var directory in ParentsOf(key).Append(root)) DiskSync.Directory(directory);
    }

    private FileStream? OpenRead(string key)
    {
        try
        {
            return Directory.Exists(PathOf(key)) ? null
                : new FileStream(PathOf(key), FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, 0);
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    // A subdirectory's key ends with a slash.
    private List<StoredObject> EntriesOf(string parent, string prefix)
    {
        foreach (var part in ParentsOf(parent)) RequireNoLink(new FileInfo(part));
        try
        {
            return [.. new DirectoryInfo(Path.Join(root, keyPrefix, parent)).EnumerateFileSystemInfos()
                .Where(entry => (parent + entry.Name).StartsWith(prefix, StringComparison.Ordinal) && entry.Exists
                    && entry.Name != "lost+found" && !entry.Name.StartsWith(Unfinished, StringComparison.Ordinal))
                .Select(entry => RequireNoLink(entry) is FileInfo { Length: var size, LastWriteTimeUtc: var modified }
                    ? new StoredObject(parent + entry.Name, size, TagOf(size, modified), modified)
                    : new StoredObject($"{parent}{entry.Name}/", 0, "", default))
                .OrderBy(static entry => entry.Key, StringComparer.Ordinal)];
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    private void RequireRoot()
    {
        if (!Directory.Exists(root))
            throw new ObjectStoreException(
                ObjectFault.NoSuchBucket, $"The directory {root} does not exist. Mount or create it.");
    }

    // A network file system that hangs must block neither the thread pool nor a shutdown.
    private async Task<T> Run<T>(Func<T> operation, CancellationToken cancel)
    {
        try
        {
#pragma warning disable RS0030 // The simulator has its own store.
            return await Task.Factory.StartNew(Checked, cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .WaitAsync(Timeout, TimeProvider.System, cancel);
#pragma warning restore RS0030
        }
        catch (Exception error) when (error is UnauthorizedAccessException or TimeoutException
            or (IOException and not ObjectStoreException))
        {
            var fault = error is UnauthorizedAccessException ? ObjectFault.AccessDenied
                : error is PathTooLongException ? ObjectFault.Rejected
                : ObjectFault.Unavailable;
            throw new ObjectStoreException(fault, $"The directory {Location} cannot be used: {error.Message}");
        }

        // An object is missing only if its directory is not.
        T Checked()
        {
            var result = operation();
            RequireRoot();
            return result;
        }
    }
}
