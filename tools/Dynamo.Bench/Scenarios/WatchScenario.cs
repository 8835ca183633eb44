using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the latency of watch events, and the throughput of a watched bucket with 100 watchers.</summary>
/// <remarks>
/// The watchers either all watch the whole bucket, or each watch a different prefix that covers 1% of the keys.
/// </remarks>
internal static class WatchScenario
{
    private const int Nodes = 3;
    private const string Bucket = "watched", Latency = "watch 1000 puts/s", None = "watch no watchers";
    private const string Prefixes = "watch 100 on prefixes", WholeBucket = "watch 100 on the bucket";

    private static readonly (string Name, string Options)[] Subjects =
    [
        (None, "--watchers 0"),
        (Prefixes, "--watchers 100 --scope prefix"),
        (WholeBucket, "--watchers 100 --scope bucket"),
        (Latency, "--mix put --rate 1000"),
    ];

    /// <summary>The ratios of 100 watchers to none.</summary>
    public static IEnumerable<Comparison> Comparisons =>
    [
        new(Prefixes, None, Sample.OpsPerSecond, Goal.AtLeast(0.85)),
        new(WholeBucket, None, Sample.OpsPerSecond, Goal.AtLeast(0.85)),
        new(Prefixes, None, Sample.NodesMicroseconds),
        new(WholeBucket, None, Sample.NodesMicroseconds),
    ];

    /// <summary>The bounds on the time from a put's acknowledgement to its events.</summary>
    public static IEnumerable<Limit> Limits =>
        [new(Latency, "first_event_p99_ms", 50), new(Latency, "last_event_p99_ms", 50)];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        await fleet.SetBucketProperties(Bucket, """{"watch":true,"allow_mult":false}""", cancel);
        await using var session = new LoadSession(
            env, "watch", fleet, ["watch", "--contacts", fleet.Contacts, "--bucket", Bucket]);
        await session.WarmUp([.. Subjects.Select(static s => s.Options)], cancel);
        foreach (var (name, options) in Rotation.Of(Subjects, env.Turns))
            yield return await session.Measure(name, options, cancel);
    }
}
