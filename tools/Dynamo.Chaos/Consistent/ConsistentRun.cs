using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Faults;
using Dynamo.Chaos.Watching;
using Dynamo.Core;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Consistent;

/// <summary>A run on a consistent bucket type: a counter without faults, then registers and a counter under faults.</summary>
internal static class ConsistentRun
{
    private const int Clients = 10, Keys = 12, KeysWithTtl = 3, MaxTtlSeconds = 3, MaxPauseMilliseconds = 40;

    /// <inheritdoc cref="ChaosRun.Run"/>
    public static async Task<ConsistentReport> Run(
        ChaosOptions options, Testbed bed, string run, Action<string> log, CancellationToken cancel)
    {
        using var fleet = new Fleet(options, bed, run);
        fleet.Settings = WatchCheck.NodeSettings(options);
        var choices = Fault.Possible(options.Faults, fleet, log);
        await fleet.StartAll(cancel);
        await fleet.MakeType(RegisterHttp.BucketType, """{"consistent":true}""", cancel, needsActivation: false);
        var http = new RegisterHttp(fleet);

        log($"counter    {CounterTest.Clients} clients make {options.Increments} increments without faults");
        var calm = new CounterTest(http, fleet.Count, "counter-calm", options.Increments);
        await calm.Run(options.Seed, TimeSpan.Zero, cancel);
        var withoutFaults = await calm.Result(cancel);
        log($"counter    {withoutFaults}");

        using var watches = new WatchCheck(options, fleet, RegisterHttp.BucketType);
        await watches.Start(cancel);
        var duration = TimeSpan.FromMinutes(options.Minutes);
        var nemesis = new Nemesis(fleet, choices, options.Seed, log);
        var counter = new CounterTest(http, fleet.Count, "counter-faults", options.Increments);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var load = Task.WhenAll(Enumerable.Range(0, Clients)
            .Select(client => RunClient(http, fleet.Count, new Prng(options.Seed + 1_000 + (ulong)client), stop.Token)));
        var counting = counter.Run(options.Seed + 2_000, duration, stop.Token);
        try
        {
            await nemesis.Run(duration, cancel);
            await counting;
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(load, watches.StopWriting());
        }

        log("rest       load has ended; reading and overwriting every key through every node");
        List<string> findings = [.. nemesis.Findings, .. await UseEveryKey(http, fleet.Count, cancel)];
        findings.AddRange(await watches.Check(log, cancel));
        var underFaults = await counter.Result(cancel);
        await fleet.TerminateAll(findings);
        await History.Save(options, "registers.jsonl", http.History, cancel);
        var skew = nemesis.Windows.Any(static window => window.Kind == ClockSkewFault.Name)
            ? 2 * ClockSkewFault.MaxOffset
            : TimeSpan.Zero;
        // The nodes follow the wall clock, which may be adjusted during a run, and the history does not.
        var tolerance = (long)(skew + TimeSpan.FromMilliseconds(100)).TotalMicroseconds;
        return new ConsistentReport(
            options.Seed, bed.Description, [.. nemesis.Windows.Select(static window => window.Kind)],
            http.History.CountBy(static operation => operation.Outcome).ToDictionary(), withoutFaults, underFaults,
            LinearizabilityChecker.Check(http.History, tolerance), [.. findings, .. http.UnexpectedResponses.Take(10)]);
    }

    private static async Task RunClient(RegisterHttp http, int nodes, Prng random, CancellationToken stop)
    {
        // Only some keys expire, because under clock skew a TTL excuses a missing value.
        var (lasting, expiring) = (new RegisterClient(random), new RegisterClient(random, MaxTtlSeconds, 1_000_000));
        while (!stop.IsCancellationRequested)
        {
            var key = random.Below(Keys);
            var client = key < KeysWithTtl ? expiring : lasting;
            var (operation, context) = client.Next(http.NextId(), KeyName(key), http.Now);
            var response = await http.Send(random.Below(nodes), operation, context);
            client.OnResponse(response.Operation, response.Context);
            await Task.Delay(random.Below(MaxPauseMilliseconds), CancellationToken.None);
        }
    }

    // Returns a finding if a request keeps failing although all faults have healed.
    private static async Task<IEnumerable<string>> UseEveryKey(RegisterHttp http, int nodes, CancellationToken cancel)
    {
        var requests =
            from key in Enumerable.Range(0, Keys)
            from node in Enumerable.Range(0, nodes)
            from action in (RegisterAction[])[RegisterAction.Get, RegisterAction.Put]
            select (KeyName(key), node, action);
        try
        {
            foreach (var (key, node, action) in requests)
                await Fleet.Until(
                    async () => (await http.Send(node, http.Begin(action, key))).Operation.Outcome == RegisterOutcome.Ok,
                    $"without faults, {action} of {key} still fails at {Testbed.NameOf(node)}", cancel);
            return [];
        }
        catch (ChaosException timeout)
        {
            return [timeout.Message];
        }
    }

    private static string KeyName(int number) => $"k{number}";
}
