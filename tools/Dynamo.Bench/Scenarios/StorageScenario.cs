using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Cli.Bench;
using Dynamo.Core;
using Dynamo.Storage;
using Record = Dynamo.Core.Record;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures durable writes of 100-byte values on the storage engine alone, by concurrency.</summary>
internal static class StorageScenario
{
    private const int Keys = 10_000, ValueBytes = 100;

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        foreach (var inFlight in PeerScenarios.InFlight)
        {
            using var engine = SqliteEngine.Open(new SqliteOptions { Folder = env.EmptyFolder() });
            yield return await Task.Run(() => Drive(engine, inFlight, env, cancel), cancel);
        }

        env.EmptyFolder();
    }

    private static Sample Drive(SqliteEngine engine, int inFlight, BenchEnvironment env, CancellationToken cancel)
    {
        var keys = Enumerable.Range(0, Keys).Select(static i => Key.Of("bench", $"k{i}")).ToArray();
        var writer = new ReplicaId(new NodeId("node1"), 1);
        var value = new Value { Body = new byte[ValueBytes] };
        var took = new LatencyHistogram();
        var failed = 0L;
        using var places = new SemaphoreSlim(inFlight);
        var from = Stopwatch.GetTimestamp() + (env.WarmUp * Stopwatch.Frequency);
        var end = from + (env.Seconds * Stopwatch.Frequency);
        for (var i = 1UL; Stopwatch.GetTimestamp() < end; i++)
        {
            places.Wait(cancel);
            var key = keys[i % Keys];
            var sibling = new Sibling(new Dot(writer, i), (long)i, value);
            var record = Record.Empty.Put(VersionVector.Empty, sibling, new DotRange(writer, i, i));
            var began = Stopwatch.GetTimestamp();
            engine.Enqueue([new StoreChange.PutRecord(new PartitionId((int)(i % 256)), key, new StoredRecord(record, 0, 0))], result =>
            {
                if (result.Error is not null) Interlocked.Increment(ref failed);
                else if (began >= from) took.Record(Stopwatch.GetElapsedTime(began));
                places.Release();
            });
        }

        for (var i = 0; i < inFlight; i++) places.Wait(cancel);
        var sample = new Sample(
            $"storage {inFlight}", (Sample.OpsPerSecond, took.Count / (double)env.Seconds), ("put_p50_ms", took.Percentile(0.5).TotalMilliseconds),
            ("put_p99_ms", took.Percentile(0.99).TotalMilliseconds), ("put_p999_ms", took.Percentile(0.999).TotalMilliseconds));
        return failed == 0 ? sample : sample with { Errors = new SortedDictionary<string, long> { ["not stored"] = failed } };
    }
}
