using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;
using Dynamo.Testing;

namespace Dynamo.Bench.Scenarios;

/// <summary>A redis-server without persistence: one process, no replicas, half gets and half sets over one connection.</summary>
internal static class RedisScenario
{
    private const string Program = "redis-server";

    /// <summary>Whether redis-server is on the PATH.</summary>
    public static bool IsInstalled => ChildProcess.IsOnPath(Program);

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var port = FreePorts.Next(1)[0];
        await using var server = ChildProcess.Start(
            "redis", env, [Program, "--port", $"{port}", "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", env.EmptyFolder()]);
        await server.Line(static line => line.Contains("eady to accept connections", StringComparison.Ordinal), TimeSpan.FromMinutes(1), cancel);
        foreach (var inFlight in PeerScenarios.InFlight)
        {
            yield return await Task.Run(() => Drive(port, inFlight, env), cancel);
            if (server.HasCrashed) throw server.Lost();
        }
    }

    private static Sample Drive(int port, int inFlight, BenchEnvironment env)
    {
        using var redis = new RedisConnection("127.0.0.1", port);
        redis.Load();
        redis.Run(inFlight, TimeSpan.FromSeconds(env.WarmUp));
        var processor = Environment.CpuUsage.TotalTime;
        var watch = Stopwatch.StartNew();
        var (gets, puts, failed) = redis.Run(inFlight, TimeSpan.FromSeconds(env.Seconds));
        var (took, used) = (watch.Elapsed, Environment.CpuUsage.TotalTime - processor);
        var sample = new Sample(
            $"redis {inFlight}", (Sample.OpsPerSecond, Math.Round((gets.Count + puts.Count) / took.TotalSeconds, 1)),
            ("get_p50_ms", Ms(gets.Percentile(0.5))), ("get_p99_ms", Ms(gets.Percentile(0.99))), ("get_p999_ms", Ms(gets.Percentile(0.999))),
            ("put_p50_ms", Ms(puts.Percentile(0.5))), ("put_p99_ms", Ms(puts.Percentile(0.99))), ("put_p999_ms", Ms(puts.Percentile(0.999))),
            (Sample.ClientMicroseconds, Math.Round(used.TotalMicroseconds / Math.Max(1, gets.Count + puts.Count), 2)));
        return failed == 0 ? sample : sample with { Errors = new SortedDictionary<string, long> { ["refused"] = failed } };

        static double Ms(TimeSpan span) => Math.Round(span.TotalMilliseconds, 3);
    }
}
