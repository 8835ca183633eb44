namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>The names of the stores, rows and samples of the peers scenarios.</summary>
internal static class PeersNames
{
    public const string Ours = "dynamo", Etcd = "etcd", Mongo = "mongodb", Valkey = "valkey";
    public const string Mixed = "mixed", Puts = "puts", Gets = "gets";

    /// <summary>Dynamo.Akka's gets with R=1, which are measured as part of <see cref="Gets"/>.</summary>
    public const string GetsOfOne = "gets-r1";

    public static readonly IReadOnlyList<string> Stores = [Ours, Etcd, Mongo, Valkey];
    public static readonly IReadOnlyList<string> Rows = [Mixed, Puts, Gets];

    /// <summary>Returns the store name of a --beside build, counting from 1.</summary>
    public static string Beside(int build) => $"beside{build}";

    /// <summary>Returns the name of a store's samples in a row.</summary>
    public static string SampleName(string row, string store) => $"peers {row} {store}";
}
