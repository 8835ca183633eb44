using Dynamo.DynamoDb;
using Dynamo.Platform;
using static Dynamo.Simulation.Tables.OffsiteLedger;

namespace Dynamo.Simulation.Tables;

/// <summary>A run of the offsite profile: transfers under faults, the loss of the cluster, and restores.</summary>
internal sealed class OffsiteRun
{
    private const long Duration = 14 * Second;

    private readonly TableCluster _cluster, _spare;
    private readonly ConsistentCluster _faults;
    private readonly RunJournal _journal = new();
    private readonly SimulatedBucket _bucket;
    private readonly OffsiteLedger _ledger;
    private readonly OffsiteOperator _operator;

    private OffsiteRun(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        var random = new Prng(environment.Seed ^ 0x0FF5);
        var limits = random.Chance(0.5) ? new JobLimits(2 + random.Below(4), 1 + random.Below(4)) : new();
        limits = limits with { OffsiteRoundEvery = TimeSpan.FromSeconds(1.5) };
        var nodes = random.Chance(0.1) ? 3 : 1;
        var spare = environment with { Seed = random.Next(), Nodes = nodes, Newcomers = 0, Faults = [] };
        _cluster = new TableCluster(environment, mutant, output)
        {
            Limits = limits,

            // With many or large tables, the drains of a round are far apart, and a scan overlaps many writes.
            Lag = request => request switch
            {
                LogExtentRequest { Drains: true } => random.Below((int)Second),
                ScanRequest { AbortsUncaptured: true } => random.Below((int)Second / 20),
                _ => 0,
            },
        };
        _spare = new TableCluster(spare, mutant, output, "spare", _cluster) { Limits = limits };
        _cluster.Bucket = _spare.Bucket = _bucket = new SimulatedBucket(_cluster)
        {
            SortsListings = random.Chance(0.3),
            Settings = new OffsiteSettings(ObjectLocation.Parse(SimulatedBucket.Location)!)
            {
                BaseEvery = TimeSpan.FromSeconds(random.Chance(0.2) ? 60 : 2 + random.Below(8)),
                Retention = random.Chance(0.3) ? null : TimeSpan.FromSeconds(5 + random.Below(12)),
            },
        };
        _faults = new ConsistentCluster(Simulator);
        _ledger = new OffsiteLedger(_cluster, _journal);
        _operator = new OffsiteOperator(_cluster, _journal);
    }

    private Simulator Simulator => _cluster.Simulator;

    private Prng Random => _cluster.Random;

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        foreach (var line in environment.Describe()) output?.WriteLine(line);
        return SimulatedRuntime.OnOwnThread(() => new OffsiteRun(environment, mutant, output).Run());
    }

    private SimulationReport Run() => _journal.Run(RunPhases, _cluster) with
    {
        Acknowledged = _ledger.Acknowledged,
        Events = Simulator.Events + _spare.Simulator.Events,
    };

    private string? RunPhases() =>
        Simulator.Network.WithoutFaults(() => _faults.Start(() => _cluster.Await("the start", Prepare)))
        ?? RunFaults() ?? Recover();

    private async Task Prepare()
    {
        await Task.WhenAll(_operator.Create(Idle), _operator.Create(Left));
        for (var i = 0; i < 6; i++) await _ledger.AddNew(Idle);
        await _operator.Start();
        await _operator.Create(Right);
        StartWithin(8 * Second, 10, _ledger.RunOne);
        await _operator.Protect();
    }

    // Each phase returns the liveness violation, or null. Half of the runs lose the cluster in mid-flight.
    private string? RunFaults()
    {
        _bucket.FaultRate = Random.Chance(0.5) ? 0.02 : 0;
        _bucket.Misreads = _ => Random.Chance(_bucket.FaultRate);
        if (Random.Chance(0.2)) StartWithin(Duration / 2, 1, FillAndPrune);
        else if (Simulator.Environment.Seed % 4 == 0) ArchiveBases();
        StartWithin(Duration, Simulator.Environment.Operations, _ledger.RunOne);
        StartWithin(Duration, 5, _operator.IssueCommand);
        Simulator.After(Random.Below((int)(3 * Duration)), () => _bucket.DownUntil = _cluster.Now + (4 * Second));
        Simulator.Run(Duration);
        _bucket.Archived.Clear();
        var lastPauseEnd = Simulator.Nodes.Max(static node => node.PausedUntil);
        _faults.HealAll();
        return Random.Chance(0.5) ? null
            : _faults.AwaitRing(lastPauseEnd) ?? _faults.AwaitGroups() ?? _cluster.AwaitTasks()
                ?? (Simulator.Environment.Seed % 5 == 0
                    ? _cluster.Await("the drill", new FailingJobDrill(_cluster, _journal).Run)
                    : null)
                ?? _cluster.Await("the last restore point", Random.Chance(0.4) ? LoseData : IdleAndProtect);
    }

    // Only the name of a base contains a table's id, which has four hyphens.
    private void ArchiveBases() =>
        _bucket.Archived.UnionWith(_bucket.Objects.Keys.Where(static key => key.Count('-') == 6));

    private async Task FillAndPrune()
    {
        _bucket.Capacity = _bucket.Objects.Count;
        await _cluster.Delay(4 * Second);
        _bucket.Capacity = int.MaxValue;
        var store = _bucket.Connect(time: null).Open(_bucket.Settings.Location);
        foreach (var id in await Timeline.ListIds(store, default))
        {
            var timeline = await Timeline.Open(store, id, keys: null, default);
            if (await RestoreHold.Find(timeline, long.MaxValue) is null)
                await OffsitePruning.Run(timeline, _ledger.PickTime(), abandonsTables: true);
        }
    }

    // Rounds are skipped in the pause, and must begin again for the write.
    private async Task IdleAndProtect()
    {
        if (_bucket.Settings.BaseEvery.TotalMicroseconds > Duration)
        {
            await _cluster.Delay(Duration);
            await _ledger.RunOne();
        }

        await _operator.Protect();
    }

    // A restore point after the loss would lack acknowledged writes.
    private async Task LoseData()
    {
        var administrator = new CarelessAdministrator(_cluster, _journal, static () => { });
        administrator.BeginRound();
        for (var i = 0; i < 6; i++) await _ledger.RunOne();
        administrator.CauseDisaster();
        await administrator.Recover();
        await _cluster.Delay(8 * Second);
    }

    private string? Recover()
    {
        // The fault injector may still start a node, which then has no access to the storage.
        _cluster.Bucket = null;
        foreach (var node in Simulator.Nodes) Simulator.Kill(node);
        _spare.Simulator.StartAll();
        return _spare.Simulator.Network.WithoutFaults(
            () => _cluster.Await("the restores", new OffsiteRecovery(_spare, _bucket, _ledger, _journal).Run));
    }

    private void StartWithin(long limit, int count, Func<Task> task)
    {
        for (var i = 0; i < count; i++) _cluster.StartWithin(limit, "a request", task);
    }
}
