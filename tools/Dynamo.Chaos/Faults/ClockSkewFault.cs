using Dynamo.Core;

namespace Dynamo.Chaos.Faults;

/// <summary>Restarts a node with its wall clock shifted by libfaketime. The offset outlasts the fault.</summary>
/// <remarks>A running node only slews toward the wall clock, so a large offset needs a restart.</remarks>
internal sealed class ClockSkewFault(int node, TimeSpan offset) : Fault
{
    public const string Name = "clock-skew";

    /// <summary>The largest offset. Two opposite ones stay within the default <c>max-clock-skew</c>.</summary>
    public static readonly TimeSpan MaxOffset = TimeSpan.FromSeconds(25);

    private static readonly TimeSpan MinOffset = TimeSpan.FromSeconds(10);
    private readonly List<string> _findings = [];

    /// <summary>The path of libfaketime, or null if it is not installed.</summary>
    public static string? Library { get; } = ((string[])["/usr/lib", "/usr/lib64", "/usr/local/lib"])
        .Where(Directory.Exists)
        .SelectMany(static root => Directory.EnumerateDirectories(root, "*-linux-*").Prepend(root))
        .Select(static directory => Path.Combine(directory, "faketime", "libfaketime.so.1"))
        .FirstOrDefault(File.Exists);

    public override string Description => $"{Names([node])} restarted with its clock off by {offset.TotalSeconds:+0;-0} s";

    public override IReadOnlyList<int> Silenced => [node];

    public override IReadOnlyList<string> Findings => _findings;

    public static TimeSpan Draw(Prng random) => (random.Chance(0.5) ? 1 : -1)
        * (MinOffset + TimeSpan.FromSeconds(random.Below((int)(MaxOffset - MinOffset).TotalSeconds + 1)));

    /// <summary>Returns the command prefix that shifts a process's wall clock and leaves its monotonic clock alone.</summary>
    public static string[] Prefix(TimeSpan offset) => offset == TimeSpan.Zero ? [] :
    [
        "env", $"LD_PRELOAD={Library}", $"FAKETIME={offset.TotalSeconds:+0;-0}", "FAKETIME_DONT_FAKE_MONOTONIC=1",
        "FAKETIME_FORCE_MONOTONIC_FIX=0", "NO_FAKE_STAT=1",
    ];

    public override async Task Begin(Fleet fleet, CancellationToken cancel)
    {
        await fleet.Kill(node);
        fleet.ClockOffsets[node] = offset;
        fleet.Start(node);
    }

    // Verifies the offset, because the loader only warns about a library that it cannot preload.
    public override async Task End(Fleet fleet, CancellationToken cancel)
    {
        await fleet.WhenConnected(cancel);
        using var http = new HttpClient(fleet.Testbed.HttpHandler());
        using var response = await http.GetAsync(new Uri(fleet.Testbed.Url(node) + "/ping"), cancel);
        var actual = response.Headers.Date - DateTimeOffset.UtcNow;
        if (!((actual - offset)?.Duration() < MinOffset / 2))
            _findings.Add($"The clock of {Names([node])} is off by {actual}, not by {offset}; check {Library}.");
    }
}
