using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>The folder that a node keeps everything in, and the file in it that says whose it is.</summary>
/// <remarks>
/// A folder belongs to one node and one cluster for good. Both runtimes keep the same in it, so either may go on with what the other began; that one
/// is named for older versions, which do not. The file is text, one <c>name=value</c> a line.
/// </remarks>
public static class DataFolder
{
    /// <summary>The name of the file.</summary>
    public const string MarkerFile = "dynamo.node";

    /// <summary>Makes the folder when there is none and takes it into possession, or checks that it is possessed already.</summary>
    /// <param name="path">The folder.</param>
    /// <param name="runtime">"akka" or "embedded".</param>
    /// <param name="node">The node.</param>
    /// <param name="founding">The cluster.</param>
    /// <exception cref="StorageOpenException">The folder cannot be used, or belongs to somebody else; one sentence says why.</exception>
    public static void Claim(string path, string runtime, NodeId node, Founding founding) =>
        Claim(path, runtime, node, founding.ClusterId, founding);

    /// <summary>The same, for a cluster that is known by its id.</summary>
    /// <exception cref="StorageOpenException">The folder cannot be used, or belongs to somebody else; one sentence says why.</exception>
    public static void Claim(string path, string runtime, NodeId node, string clusterId) => Claim(path, runtime, node, clusterId, null);

    private static void Claim(string path, string runtime, NodeId node, string clusterId, Founding? founding)
    {
        var marker = Path.Combine(path, MarkerFile);
        string[] wanted = [$"runtime={runtime}", $"node={node.Name}", $"cluster={clusterId}"];
        try
        {
            PrivateFiles.CreateDirectory(path);
            if (!File.Exists(marker))
            {
                PrivateFiles.WriteAllText(marker, string.Join(Environment.NewLine, wanted) + Environment.NewLine);
                return;
            }

            var found = File.ReadLines(marker).Take(16).ToArray();
            var (owner, cluster) = (Found("node"), Found("cluster"));
            if (owner != node.Name)
                throw new StorageOpenException($"The data folder {path} belongs to another node: {owner}, and this one is {node}. Each has a folder of its own, for life.");
            if (cluster != clusterId)
                throw new StorageOpenException($"The data folder {path} belongs to another cluster: {Difference(founding, cluster)}. Set what it was made with, or another folder.");

            // Earlier versions created these files readable by everyone.
            foreach (var name in (string[])[SqliteEngine.FileName, SqliteEngine.FileName + LogShim.Suffix])
                PrivateFiles.TryRestrict(Path.Combine(path, name));

            string Found(string name) =>
                Array.Find(found, line => line.StartsWith(name + "=", StringComparison.Ordinal))?[(name.Length + 1)..] ?? "not said";
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new StorageOpenException($"The data folder {path} cannot be used: {fault.Message}");
        }
    }

    // An id says nothing to anybody; the number of partitions is what people forget most, and can be tried.
    private static string Difference(Founding? here, string there)
    {
        for (var partitions = PartitionId.MinCount; here is not null && partitions <= PartitionId.MaxCount; partitions *= 2)
            if (Founding.TryCreate(here.ClusterName, partitions, here.TargetNVal, here.Members, out var other, out _) && other.ClusterId == there)
                return $"it was made with {partitions} partitions, and here there are {here.PartitionCount}";
        return "the cluster's name, number of partitions, target-n-val or first members (their names, weights and zones) are not those that it was made with";
    }
}

/// <summary>How much a store's files take, and how much room their disk has left.</summary>
public static class DiskSpace
{
    /// <summary>Bytes that this process may still write where a folder lies; null where the system does not say.</summary>
    public static long? Free(string folder)
    {
        try
        {
            return new DriveInfo(Path.GetFullPath(folder)).AvailableFreeSpace;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Bytes free where an engine keeps its data; null in memory.</summary>
    public static long? FreeFor(IStorageEngine engine) =>
        engine is SqliteEngine sqlite ? Free(sqlite.Folder) : engine.Measures().FreeBytes;

    /// <summary>The bytes of a database with its write-ahead log and index.</summary>
    internal static long UsedBy(string database) => SizeOf(database) + SizeOf(database + "-wal") + SizeOf(database + "-shm");

    // The log comes and goes with the connections.
    private static long SizeOf(string file)
    {
        try
        {
            return new FileInfo(file) is { Exists: true } found ? found.Length : 0;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}

/// <summary>A store cannot be opened; the message is one sentence that names the path and the reason.</summary>
public sealed class StorageOpenException(string sentence, Exception? cause = null) : Exception(sentence, cause);
