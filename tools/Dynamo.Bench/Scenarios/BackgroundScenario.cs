using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;
using Dynamo.Testing;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures request latency during each kind of background work and in a quiet period before it.</summary>
internal static class BackgroundScenario
{
    private const int Nodes = 3, Last = Nodes - 1, Joiner = Nodes;
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(15);

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel, more: 1);
        yield return await Foreground("calm before hints", loads: true);
        await fleet.Kill(Last);
        await LeaveHints(env, fleet, cancel);
        fleet.Start(Last);
        await fleet.WhenConnected(Nodes, cancel);
        var hints = await Hints();
        yield return (await Foreground("hints")).With(("hints_at_first", hints), ("hints_at_last", await Hints()));
        await fleet.Until(async () => await Hints() == 0, "hints are still pending", cancel, MaxWait);

        await Task.Delay(env.Rest, cancel);
        yield return await Foreground("calm before repair");
        yield return await Foreground("repair", onMeasuring: async () =>
        {
            for (var node = 0; node < Nodes; node++) await fleet.Post(node, "/admin/repair", cancel);
        });
        await fleet.Until(() => fleet.HasCompared(cancel), "anti-entropy has not finished", cancel, MaxWait);

        await Task.Delay(env.Rest, cancel);
        yield return await Foreground("calm before join");
        fleet.Start(Joiner);
        await fleet.Until(async () => await fleet.Get(Joiner, "/admin/cluster", cancel) is not null, "the joining node has not responded", cancel);
        using var administrator = new HttpMembership();
        var join = ("join", $$"""{"node":"{{Testbed.NameOf(Joiner)}}"}""");
        // Warm up the admin code, so that its JIT compilation does not take CPU from the nodes during the measurement.
        await administrator.Seen(fleet.UrlOf(0));
        await administrator.Owners(fleet.UrlOf(0));
        await administrator.Preview(fleet.UrlOf(1), join);
        yield return await Foreground("join", onMeasuring: () => administrator.Change(fleet.UrlOf(0), join));

        async Task<Sample> Foreground(string name, bool loads = false, Func<Task>? onMeasuring = null)
        {
            var report = await Load.Run(
                env, OurScenarios.Client(fleet),
                [
                    "--rate", $"{RateScenarios.PerSecond}", "--seconds", $"{Math.Max(10, env.LongSeconds / 3)}",
                    "--warm-up", $"{(loads ? env.WarmUp : env.WarmUp / 2)}", "--no-load", loads ? "false" : "true",
                ],
                cancel, onMeasuring);
            fleet.CheckAlive();
            return Sample.Of(name, report);
        }

        async Task<double> Hints()
        {
            var waiting = 0L;
            for (var node = 0; node < Nodes; node++)
            {
                if (await fleet.Get(node, "/admin/node", cancel) is not { } answer) continue;
                waiting += answer.GetProperty("hints").EnumerateObject().Sum(static h => h.Value.GetInt64());
            }

            return waiting;
        }
    }

    // Creates hints by writing each key once while its third owner is down.
    private static Task LeaveHints(BenchEnvironment env, NodeFleet fleet, CancellationToken cancel) => Load.Run(
        env, OurScenarios.Client(fleet), ["--bucket", "hints", "--keys", $"{env.Hints}", "--mix", "get", "--seconds", "1", "--warm-up", "0"], cancel);
}
