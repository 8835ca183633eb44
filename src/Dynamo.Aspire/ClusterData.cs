using Aspire.Hosting;

namespace Dynamo.Aspire;

/// <summary>A cluster's data directory, with one subdirectory per node.</summary>
internal sealed class ClusterData(string cluster, int nodes)
{
    // Node processes need durable storage for tables, so even a disposable cluster is not kept in memory.
    private readonly Lazy<string> _temporary =
        new(static () => Directory.CreateTempSubdirectory("dynamo-aspire-").FullName);

    private string? _kept;

    public string Folder => _kept ?? _temporary.Value;

    // The directories alone are not enough: a node may have lost its own, or never have started.
    private string CountFile => Path.Combine(Folder, "cluster-size");

    /// <summary>Selects a directory that outlives the app host.</summary>
    /// <exception cref="DistributedApplicationException">The data is that of another number of nodes.</exception>
    public void KeepIn(string folder)
    {
        _kept = folder;
        // Existing nodes would reject a changed member list, but added ones would create the stores of a new cluster.
        if (StoredCount() is { } stored && stored != nodes)
        {
            throw new DistributedApplicationException(
                $"The cluster '{cluster}' has {nodes} node(s), but {Folder} has the data of {stored}. "
                + $"Pass nodes: {stored} to AddDynamo, or choose another data directory.");
        }

        Directory.CreateDirectory(folder);
        File.WriteAllText(CountFile, $"{nodes}\n");
    }

    public void DeleteIfTemporary()
    {
        if (_temporary.IsValueCreated && Directory.Exists(_temporary.Value))
            Directory.Delete(_temporary.Value, recursive: true);
    }

    // Returns null if no node has data.
    private int? StoredCount()
    {
        if (!Directory.Exists(Folder)) return null;
        var highest = new DirectoryInfo(Folder).GetDirectories("node*")
            .Max(static node => int.TryParse(node.Name["node".Length..], out var number) ? number : (int?)null);
        if (highest is null) return null;
        return File.Exists(CountFile) && int.TryParse(File.ReadAllText(CountFile), out var count) ? count : highest;
    }
}
