namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>The parts of the peers table to measure.</summary>
internal sealed record PeersOptions
{
    /// <summary>The names of the stores. <see cref="Tls"/> is this build with TLS.</summary>
    public const string Ours = "dynamo", Tls = "tls", Etcd = "etcd", Mongo = "mongodb", Valkey = "valkey";

    /// <summary>The rows that measure throughput. <see cref="Reads"/> is the one with large values.</summary>
    public const string Mixed = "mixed", Puts = "puts", Gets = "gets", Reads = "reads";

    /// <summary>Dynamo.Akka's gets with R=1, which are measured as part of <see cref="Gets"/>.</summary>
    public const string GetsOfOne = "gets-r1";

    /// <summary>The rows that count the bytes written to disk.</summary>
    public const string Insert = "insert", Overwrite = "overwrite", SingleWriter = "single";

    public static readonly IReadOnlyList<string> AllStores = [Ours, Tls, Etcd, Mongo, Valkey];
    public static readonly IReadOnlyList<string> AllRows = [Mixed, Puts, Gets, Reads, Insert, Overwrite, SingleWriter];

    /// <summary>The selected stores. Builds given with --beside are always measured.</summary>
    public IReadOnlyList<string> Stores { get; init; } = AllStores;

    /// <summary>The selected rows.</summary>
    public IReadOnlyList<string> Rows { get; init; } = AllRows;

    /// <summary>The number of keys, or null for the scenario's default.</summary>
    public int? Keys { get; init; }

    /// <summary>Returns the store name of a --beside build, counting from 1.</summary>
    public static string Beside(int build) => $"beside{build}";

    /// <summary>Creates the options from the command line, where null selects the default.</summary>
    public static PeersOptions Parse(string? stores, string? rows, int? keys) =>
        new() { Stores = Split(stores) ?? AllStores, Rows = Split(rows) ?? AllRows, Keys = keys };

    /// <summary>Returns a usage error, or null if the options are valid.</summary>
    public string? Validate()
    {
        if (Keys is < 100 or > 10_000_000) return "--keys must be 100 to 10000000.";
        if (Stores is [Tls] && !Rows.Contains(Mixed)) return $"The store {Tls} is measured only in the row {Mixed}.";
        return Check("--stores", Stores, AllStores) ?? Check("--rows", Rows, AllRows);
    }

    private static string[]? Split(string? list) =>
        list?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string? Check(string option, IReadOnlyList<string> given, IReadOnlyList<string> valid) =>
        given.Count > 0 && given.All(valid.Contains) ? null
            : $"{option} is '{string.Join(',', given)}'; it must be one or more of {string.Join(", ", valid)}.";
}
