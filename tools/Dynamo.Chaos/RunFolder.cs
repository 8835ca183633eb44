using System.Text.Json;
using Dynamo.Chaos.Beds;

namespace Dynamo.Chaos;

/// <summary>The result of a chaos run or set test.</summary>
internal interface IReport
{
    /// <summary>Whether the run passed.</summary>
    bool IsClean { get; }

    /// <summary>Serializes the report as JSON.</summary>
    string ToJson() => JsonSerializer.Serialize<object>(this, ChaosReport.Format);

    /// <summary>Formats the report as lines of text.</summary>
    IEnumerable<string> Describe();
}

/// <summary>The data directory of a run, locked so that a machine has only one run at a time.</summary>
internal sealed class RunFolder : IDisposable
{
    /// <summary>The prefix of a run's network namespace names.</summary>
    public const string NamespacePrefix = "dynchaos";

    private readonly FileStream _lock;

    private RunFolder(FileStream held, string path) => (_lock, Path) = (held, path);

    public string Path { get; }

    /// <summary>Locks the directory and cleans up after any run that was killed.</summary>
    public static RunFolder Take()
    {
        var root = System.IO.Path.Combine(System.IO.Path.GetTempPath().TrimEnd(System.IO.Path.DirectorySeparatorChar), "dynamo-chaos");
        FileStream held;
        try
        {
            Directory.CreateDirectory(root);
            held = new FileStream(System.IO.Path.Combine(root, "lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new ChaosException($"Another run holds {root}; wait for it to finish: {fault.Message}");
        }

        Leftovers.Remove(root, NamespacePrefix);
        var path = System.IO.Path.Combine(root, "run");
        if (Directory.Exists(path)) Directory.Delete(path, recursive: true);
        return new RunFolder(held, Directory.CreateDirectory(path).FullName);
    }

    public void Dispose()
    {
        Directory.Delete(Path, recursive: true);
        _lock.Dispose();
    }
}
