namespace Dynamo.Prerequisites;

/// <summary>The directory that all clones share for what tests build or install. It is safe to delete.</summary>
public static class TestCache
{
    private static readonly string Root = Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } cache
            ? cache
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
        "dynamo-akka");

    /// <summary>Returns a subdirectory, which it creates if necessary.</summary>
    public static string Directory(string name) =>
        System.IO.Directory.CreateDirectory(Path.Combine(Root, name)).FullName;

    /// <summary>Gives a complete directory its final name, unless a concurrent run has been faster.</summary>
    public static void Publish(string staging, string directory)
    {
        try
        {
            System.IO.Directory.Move(staging, directory);
        }
        catch (IOException) when (System.IO.Directory.Exists(directory))
        {
            System.IO.Directory.Delete(staging, recursive: true);
        }
    }
}
