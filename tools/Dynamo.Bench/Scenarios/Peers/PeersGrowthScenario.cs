using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>Measures Dynamo.Akka's bytes written and latency for inserts into a large store.</summary>
/// <remarks>Each turn inserts a tenth of the key count, and the turns are centered on that count.</remarks>
internal static class PeersGrowthScenario
{
    /// <summary>The name of the scenario and of its samples.</summary>
    public const string Name = "peers-growth";

    private const string Options = $"{PeersScenario.SmallValues} --in-flight 128";

    /// <summary>The target for the bytes of an insert.</summary>
    public static Limit Limit => new(Name, WriteMeter.KilobytesPerPut, 8);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        long keys = env.Peers.Keys ?? env.GrowthKeys[^1];
        var perTurn = keys / 10;
        var stored = Math.Max(perTurn, keys - (env.Turns * perTurn / 2));
        await using var store = await PeerStore.Start(env, PeersOptions.Ours, cancel);
        await store.Fill(stored, Options, cancel);
        var meter = WriteMeter.DeviceOf(env) is { } device ? new WriteMeter(device, store) : null;
        if (meter is not null) await WriteMeter.Settle([store], cancel);
        for (var turn = 0; turn < env.Turns; turn++)
        {
            var sample = await (meter?.Measure(Insert, cancel) ?? Insert());
            stored += perTurn;
            yield return sample.With(("keys_after", stored));
        }

        Task<Sample> Insert() => store.Measure(Name, $"{Options} --mix put --insert true", perTurn, cancel);
    }
}
