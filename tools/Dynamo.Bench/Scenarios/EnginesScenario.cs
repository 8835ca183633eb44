using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;
using Dynamo.Core;
using Dynamo.Storage;
using Record = Dynamo.Core.Record;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares the recovery time of the sqlite and akka-persistence engines.</summary>
internal static class EnginesScenario
{
    /// <summary>The engine that keeps its data in an Akka.Persistence journal.</summary>
    public const string Persistence = "akka-persistence";

    private const int DefaultKeys = 1_000_000, Partitions = 256, ValueBytes = 100, KeysPerWrite = 1000;

    /// <summary>Measures the time from starting a killed node's process until it serves all its keys.</summary>
    public static async IAsyncEnumerable<Sample> Recovery(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var keys = env.Keys ?? DefaultKeys;
        await using var fleet = await NodeFleet.Start(env, 1, "sqlite", cancel);
        await fleet.Kill(0);
        await Task.Run(() => Fill(Path.Combine(env.Data, Testbed.NameOf(0)), keys), cancel);
        yield return await Restart("recovery sqlite");
        fleet.Engine = Persistence;
        yield return await Restart($"conversion to {Persistence}");
        yield return await Restart($"recovery {Persistence}");
        fleet.Engine = "sqlite";
        yield return await Restart("conversion to sqlite");

        async Task<Sample> Restart(string name)
        {
            var started = Stopwatch.GetTimestamp();
            fleet.Start(0);
            JsonElement? stats = null;
            await fleet.Until(
                async () => (stats = await fleet.Get(0, "/stats", cancel)) is not null,
                "the node has not started", cancel);
            var seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
            if (Stat("keys") != keys)
                throw new BenchException($"After {name} the node has {Stat("keys")} keys instead of {keys}.");
            await fleet.Kill(0);
            return new Sample(
                $"{name} {keys}", ("seconds", Math.Round(seconds, 1)), ("resident_mib", Stat("memory_total") >> 20));

            long Stat(string field) => stats!.Value.GetProperty(field).GetInt64();
        }
    }

    // Directly, because loading the keys through a client would take several times as long as the measurement.
    private static void Fill(string folder, int keys)
    {
        using var store =
            SqliteEngine.Open(new SqliteOptions { Folder = folder, Sync = SyncMode.Process, CacheBytes = 256 << 20 });
        var writer = new ReplicaId(new NodeId(Testbed.NameOf(0)), 1);
        var value = new Value { Body = new byte[ValueBytes] };
        var rows = Enumerable.Range(1, keys).Select(static i => (Counter: (ulong)i, Key: Key.Of("bench", $"k{i}")))
            .GroupBy(static row => PartitionId.Of(row.Key.Position, Partitions));
        foreach (var partition in rows)
        {
            foreach (var chunk in partition.Chunk(KeysPerWrite))
            {
                var written = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
                store.Enqueue(
                    [.. chunk.Select(row => new StoreChange.PutRecord(partition.Key, row.Key, Stored(row.Counter)))],
                    written.SetResult);
                if (written.Task.Result.Error is { } error) throw new BenchException(error);
            }
        }

        StoredRecord Stored(ulong counter) => new(
            Record.Empty.Put(
                VersionVector.Empty, new Sibling(new Dot(writer, counter), 1, value),
                new DotRange(writer, counter, counter)), 0, 0);
    }
}
