namespace Dynamo.Simulation.Tables;

/// <summary>A run of the regions profile: a global table in three clusters, with faults in and between them.</summary>
internal sealed class RegionRun
{
    private const long Duration = 30 * Second;

    private readonly SimulationEnvironment _environment;
    private readonly TableCluster[] _regions = new TableCluster[3];
    private readonly ConsistentCluster[] _faults;
    private readonly RunJournal _journal = new();
    private readonly RegionNetwork _network;
    private readonly RegionClients _clients;
    private readonly RegionOperator _operator;

    private RegionRun(SimulationEnvironment environment, RegionHooks hooks, TextWriter? output)
    {
        _environment = environment;
        var random = new Prng(environment.Seed ^ 0x6E610);
        var large = random.Below(_regions.Length);

        // One table with a few items would otherwise never be idle or busy.
        var limits = new DynamoDb.JobLimits { MinSwapItems = 2, IdleAfter = TimeSpan.FromSeconds(3) };
        if (environment.Seed % 5 is 0 or 3) limits = limits with { MinIdleCycle = TimeSpan.FromSeconds(15) };
        if (environment.Seed % 7 is 0 or 3) limits = limits with { MinSharedItems = 0 };
        foreach (var (i, name) in ((string[])["east", "west", "south"]).Index())
        {
            // A single node has no internal faults, so its markers are removed quickly, which races need.
            var own = environment with { Seed = random.Next() };
            if (i != large && random.Chance(0.85)) own = own with { Nodes = 1, Newcomers = 0, Faults = [] };
            _regions[i] = new TableCluster(own, hooks, output, name, i == 0 ? null : First)
            {
                RemoveMarkersEvery = TimeSpan.FromSeconds(random.Chance(0.6) ? 0.5 : 6),
                Limits = limits,
            };
        }

        _faults = [.. _regions.Select(static region => new ConsistentCluster(region.Simulator))];
        _network = new RegionNetwork(_regions, hooks);
        _clients = new RegionClients(First, _journal);
        _operator = new RegionOperator(_regions, _network, _clients, _journal);
    }

    private TableCluster First => _regions[0];

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        foreach (var line in environment.Describe()) output?.WriteLine(line);
        var hooks = (RegionHooks?)mutant ?? new RegionHooks();
        return SimulatedRuntime.OnOwnThread(() => new RegionRun(environment, hooks, output).Run());
    }

    private SimulationReport Run() =>
        _journal.Run(RunPhases, _regions) with { Environment = _environment, Acknowledged = _clients.Acknowledged };

    private string? RunPhases()
    {
        var checker = new RegionChecker(_clients, _journal);
        return Start(0) ?? RunFaults() ?? First.AwaitTasks() ?? First.Await("convergence", checker.Run)
            ?? First.Await("ending a replica", _operator.EndOneReplica)
            ?? First.Await("convergence of the rest", checker.Run) ?? RunCommands();
    }

    // Each phase returns the liveness violation, or null. The faults of all regions start after the preparation.
    private string? Start(int region) => region == _regions.Length
        ? First.Await("the first replica", _operator.Prepare)
            ?? First.Await("a race", () => new RegionRaces(_regions, _network, _clients).Run(_environment.Seed))
            ?? (_environment.Seed % 6 == 4 ? First.Await("the third replica", _operator.AddThirdUnderFaults) : null)
        : _regions[region].Simulator.Network.WithoutFaults(() => _faults[region].Start(() => Start(region + 1)));

    private string? RunFaults()
    {
        _network.FaultRate = First.Random.Chance(0.5) ? 0.02 : 0.002;
        if (First.Random.Chance(0.2)) _network.BitsPerSecond = 16_000 << First.Random.Below(4);
        for (var i = 0; i < _environment.Operations / 2; i++) First.StartWithin(Duration, "a client", _clients.RunOne);
        for (var i = 0; i < _environment.Operations / 5; i++) First.StartWithin(Duration, "a fault", _operator.Disturb);
        First.StartWithin(Duration / 4, "the third replica", _operator.AddThirdUnderFaults);
        First.Simulator.Run(Duration);
        var lastPauseEnd = _regions.SelectMany(static region => region.Simulator.Nodes).Max(node => node.PausedUntil);
        _network.FaultRate = 0;
        _network.BitsPerSecond = 0;
        foreach (var region in _regions) region.ClockOffset = TimeSpan.Zero;
        foreach (var faults in _faults) faults.HealAll();
        return _faults.Select(faults => faults.AwaitRing(lastPauseEnd) ?? faults.AwaitGroups())
            .FirstOrDefault(static violation => violation is not null);
    }

    private string? RunCommands()
    {
        var careless = new CarelessRegionOperator(_regions, _network, _clients, _journal);
        var violation = First.Await("concurrent settings", new ConcurrentSettings(_network, _clients, _journal).Run)
            ?? First.Await("deleting a former replica", careless.Prepare);
        for (var i = 0; i < CarelessRegionOperator.Steps; i++) violation ??= First.Await("a command", careless.Step);
        return violation ?? First.Await("following the advice in errors", careless.Finish);
    }
}
