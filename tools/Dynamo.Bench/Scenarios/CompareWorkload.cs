namespace Dynamo.Bench.Scenarios;

/// <summary>A load on which <see cref="CompareScenario"/> compares builds.</summary>
/// <param name="Name">Its name for --workloads and in the report.</param>
/// <param name="Data">The load options that describe its bucket, keys and values.</param>
/// <param name="Requests">The load options that describe its requests.</param>
internal sealed record CompareWorkload(string Name, string Data, string Requests)
{
    /// <summary>The name of the default workload.</summary>
    public const string Mixed = "mixed";

    private const string Everything = "all", Small = "--bucket bench", Gets = "--mix get --in-flight 16";

    private static readonly (string Name, string Data)[] Sizes =
    [
        ("100b", Small), ("1kb", Values(1_000, 10_000)), ("10kb", Values(10_000, 6_000)),
        ("100kb", Values(100_000, 600)), ("1mib", Values(1 << 20, 64)),
    ];

    /// <summary>All workloads, in execution order. Reads come first, because writes leave background work.</summary>
    public static IReadOnlyList<CompareWorkload> All { get; } =
    [
        .. Sizes.Select(static size => new CompareWorkload($"get-{size.Name}", size.Data, Gets)),
        new("sets-large", "--bucket large-sets --elements 1000 --keys 25", Gets),
        new("sets-small", "--bucket small-sets --elements 3 --keys 25000", Gets),
        new("paced", Small, "--mix a --rate 500") { IsPaced = true },
        new(Mixed, Small, "--mix a --in-flight 64"),
        new("mixed-256", Small, "--mix a --in-flight 256"),
        new("single-writer", Small, "--mix put --in-flight 1"),
        new("indexed", "--bucket indexed --extra index", "--mix put --in-flight 64"),
        .. Sizes.Select(static size => new CompareWorkload($"put-{size.Name}", size.Data, "--mix put --in-flight 16")),
    ];

    /// <summary>Whether requests start at a fixed rate, so that latency is compared instead of throughput.</summary>
    public bool IsPaced { get; private init; }

    /// <summary>All load options.</summary>
    public string Options => $"{Data} {Requests}";

    /// <summary>The load options for writing its keys. With --keys, small values may number millions.</summary>
    public string PreloadOptions => $"{Data} --in-flight {(Data.StartsWith(Small, StringComparison.Ordinal) ? 256 : 16)}";

    /// <summary>Applies --keys, if it is given and the workload has plain 100-byte values.</summary>
    public CompareWorkload WithKeys(int? keys) =>
        keys is not null && Data == Small ? this with { Data = $"{Small} --keys {keys}" } : this;

    /// <summary>Returns the workloads that --workloads selects. <paramref name="error"/> is null on success.</summary>
    public static IReadOnlyList<CompareWorkload> Choose(string? list, out string? error)
    {
        var names = (list ?? Mixed).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        error = names.Length > 0 && names.All(static name => name == Everything || All.Any(w => w.Name == name))
            ? null
            : $"--workloads is '{list}'; it must be {Everything}, or one or more of "
                + $"{string.Join(", ", All.Select(static w => w.Name))}.";
        return [.. All.Where(w => names.Contains(Everything) || names.Contains(w.Name))];
    }

    private static string Values(int bytes, int keys) => $"--bucket values{bytes} --value-bytes {bytes} --keys {keys}";
}
