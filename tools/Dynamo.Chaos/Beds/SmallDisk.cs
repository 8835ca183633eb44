namespace Dynamo.Chaos.Beds;

/// <summary>A node's data directory, on a small tmpfs where permitted so that it can be filled.</summary>
internal sealed class SmallDisk : IDisposable
{
    private const int Chunk = 64 * 1024;
    private readonly bool _mounted;

    /// <summary>Creates the directory and attempts to mount a tmpfs on it.</summary>
    public SmallDisk(string folder, int megabytes)
    {
        Folder = Directory.CreateDirectory(folder).FullName;
        _mounted = OperatingSystem.IsLinux()
            && Shell.Try("mount", "-t", "tmpfs", "-o", $"size={megabytes}m", "dynchaos", Folder) is null;
    }

    public string Folder { get; }

    /// <summary>Whether it can be filled without filling the machine's disk.</summary>
    public bool CanBeFilled => _mounted;

    private string Ballast => Path.Combine(Folder, "ballast");

    /// <summary>Uses up all free space. Call it again to use up space that was freed since.</summary>
    public void Fill()
    {
        if (!_mounted) throw new InvalidOperationException("Only a small disk may be filled.");
        using var file = new FileStream(Ballast, FileMode.Append, FileAccess.Write, FileShare.None, bufferSize: 0);
        try
        {
            for (var bytes = new byte[Chunk]; ;) file.Write(bytes);
        }
        catch (IOException)
        {
            // Full.
        }
    }

    /// <summary>Deletes all contents to simulate a replaced disk. The node must be stopped.</summary>
    public void Wipe()
    {
        foreach (var folder in Directory.GetDirectories(Folder)) Directory.Delete(folder, recursive: true);
        foreach (var file in Directory.GetFiles(Folder)) File.Delete(file);
    }

    /// <summary>Releases the space used by <see cref="Fill"/>.</summary>
    public void Free() => File.Delete(Ballast);

    public void Dispose()
    {
        if (_mounted && Shell.Try("umount", Folder) is not null) Shell.Try("umount", "-l", Folder);
    }
}
