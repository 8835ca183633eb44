using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Checkers;
using Dynamo.Chaos.Faults;
using Dynamo.Chaos.Watching;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>
/// Runs one chaos test: starts nodes, injects faults under load, awaits convergence and checks the results.
/// </summary>
internal static class ChaosRun
{
    private const string LatestType = "latest";
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(8);

    /// <summary>
    /// Runs the test with node data in the directory <paramref name="run"/>. Cancellation produces no report.
    /// </summary>
    public static async Task<ChaosReport> Run(ChaosOptions options, Testbed bed, string run, Action<string> log, CancellationToken cancel)
    {
        // A journal, two snapshots and the final conversion need more space than one database.
        using var fleet = new Fleet(options, bed, run, diskMegabytes: options.Engine == "sqlite" ? 64 : 192);
        fleet.Settings = WatchCheck.NodeSettings(options);
        var choices = Fault.Possible(options.Faults, fleet, log);
        await fleet.StartAll(cancel);
        var owners = await fleet.Owners();

        await fleet.MakeType(LatestType, """{"last_write_wins":true}""", cancel);
        if (options.LinkedNodes > 0) await FleetLink.Make(fleet, cancel);

        using var load = new LoadDrivers(fleet, Path.Combine(options.Histories, "history.jsonl"), keys: 200, perNode: 2);
        using var latest = new LoadDrivers(fleet, Path.Combine(options.Histories, "latest.jsonl"), keys: 20, perNode: 1, LatestType);
        using var sets = new SetLoad(fleet, Path.Combine(options.Histories, "sets.jsonl"));
        using var lists = new ListLoad(fleet, Path.Combine(options.Histories, "lists.jsonl"));
        using var freshKeys = new FreshKeyClients(fleet, owners, load, latest, LatestType, sets);
        using var watches = new WatchCheck(options, fleet);
        await watches.Start(cancel);
        load.Start(options.Seed, options.ClientProgram, run, options.LongValues);
        latest.Start(options.Seed + 500, null, run);
        sets.Start(options.Seed);
        lists.Start(options.Seed);
        freshKeys.Start(options.Seed);
        await Task.Delay(WarmUp, cancel);
        var nemesis = new Nemesis(fleet, choices, options.Seed, log);
        await nemesis.Run(TimeSpan.FromMinutes(options.Minutes) - WarmUp, cancel);
        await Task.WhenAll(load.Stop(), latest.Stop(), sets.Stop(), lists.Stop(), freshKeys.Stop());
        await watches.StopWriting();
        log("rest       load has ended; waiting until hints are delivered, owners compared and tombstones reaped");
        var findings = new List<string>(nemesis.Findings);
        await ConvergenceWaiter.Until(fleet, findings, cancel);
        findings.AddRange(await watches.Check(log, cancel));
        var rested = HistoryLine.Now;
        await load.ReadEverything();
        await latest.ReadEverything();
        await sets.ReadEverything();
        await lists.ListEverything();
        var clients = new ClientHistories(load.History, sets.History, latest.History, lists.Lists);
        await fleet.TerminateAll(findings);

        if (fleet.Engine != "sqlite") await ConvertToSqlite(fleet, cancel);
        var ending = Endings.Read(
            [.. fleet.Nodes.Select(i => fleet.Disk(i).Folder)], owners, SharedLoadState.Bucket,
            clients.Values.Select(static l => l.Key).Distinct().Order(StringComparer.Ordinal));
        // Cross-cluster replication is asynchronous, so for listings the clusters count as partitioned throughout.
        IReadOnlyList<FaultWindow> windows = options.LinkedNodes == 0 ? nemesis.Windows
            : [.. nemesis.Windows, new FaultWindow("way", "from one cluster to the other", 0, 0, rested, rested, []) { Apart = fleet.Clusters[1] }];
        var verdict = ChaosVerdict.Of(clients, ending, windows, fleet.Contexts);
        var (faults, failedInCalm) = Availability.Judge(
            [.. clients.Values.Where(static l => l.AtTheEnd is not true)], nemesis.Windows, Fleet.Detection);
        return ChaosReport.Of(options, bed, clients, freshKeys.Counts, faults, failedInCalm, verdict, findings, bed.Switch?.Counts);
    }

    // The checkers read SQLite stores. One node runs at a time, so that none can repair what another's journal lacks.
    private static async Task ConvertToSqlite(Fleet fleet, CancellationToken cancel)
    {
        fleet.Engine = "sqlite";
        for (var node = 0; node < fleet.Count; node++)
        {
            fleet.Start(node);
            await fleet.WhenConnected([node], cancel);
            await fleet.Terminate(node);
        }
    }
}
