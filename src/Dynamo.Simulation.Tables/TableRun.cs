namespace Dynamo.Simulation.Tables;

/// <summary>A run of the tables profile: random faults, an outage, final reads, and a careless operator.</summary>
internal sealed class TableRun
{
    private readonly TableCluster _cluster;
    private readonly ConsistentCluster _faults;
    private readonly RunJournal _journal = new();
    private readonly TableOperator[] _operators;
    private readonly ItemClients _clients;
    private readonly LateWrites _lateWrites;

    private TableRun(TableCluster cluster)
    {
        _cluster = cluster;
        _faults = new ConsistentCluster(Simulator);
        _clients = new ItemClients(cluster, _journal);
        _lateWrites = new LateWrites(cluster, _journal, _clients);
        _operators = [new(cluster, _journal, _lateWrites, "orders"), new(cluster, _journal, _lateWrites, "carts")];
    }

    private Simulator Simulator => _cluster.Simulator;

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        environment = HealingFaults.Configure(environment);
        foreach (var line in environment.Describe()) output?.WriteLine(line);

        // Half of the runs treat their tables as large.
        var random = new Prng(environment.Seed ^ 0x5EE9);
        var limits = random.Chance(0.5) ? new DynamoDb.JobLimits(1 + random.Below(6), random.Below(8)) : new();
        limits = limits with { MinSwapItems = 2 };
        if (random.Chance(0.5)) limits = limits with { FenceAfter = TimeSpan.Zero };

        // The previous release's indexes depend on routine passes.
        var hasRoutinePasses = environment.FinalizesWithin is not null || random.Chance(0.25);
        return SimulatedRuntime.OnOwnThread(() => new TableRun(
            new TableCluster(environment, mutant, output) { Limits = limits, HasRoutinePasses = hasRoutinePasses })
            .Run());
    }

    private SimulationReport Run() => _journal.Run(RunPhases, _cluster) with
    {
        Acknowledged = _journal.Tables.SelectMany(static table => table.Operations)
            .Count(static operation => operation is { IsRead: false, Outcome: RegisterOutcome.Ok }),
    };

    // Each phase returns the liveness violation, or null if there is none.
    private string? RunPhases()
    {
        var livenessViolation = RunFaults() ?? RunOutage() ?? Finish();

        // The history of an unfinished run lacks the writes that are in flight.
        if (livenessViolation is null) TableChecker.Check(_journal, _cluster.ClockError);
        if (_journal.Verdict.IsClean)
            livenessViolation ??= _faults.Healing.WhilePaused(new HealthDrill(Simulator, _journal.Verdict).Run);
        if (_journal.Verdict.IsClean) livenessViolation ??= new CarelessPhase(_cluster, _journal).Run();
        if (livenessViolation is null) new StatusDrill(Simulator, _journal.Verdict).Run();
        return livenessViolation;
    }

    private string? RunFaults()
    {
        if (Simulator.Network.WithoutFaults(() => _faults.Start(CreateTables)) is { } notReady) return notReady;
        var environment = Simulator.Environment;
        var operations = environment.Operations - (environment.Operations / 3);
        var duration = (long)environment.Think.TotalMicroseconds * operations / environment.Clients;
        _lateWrites.Start(within: duration / 2);
        StartLoad(operations, duration);
        Simulator.Run(duration);
        return _faults.HealAndSettle();
    }

    private string? CreateTables()
    {
        var creation = Task.WhenAll(_operators.Select(static tables => tables.Create()).Append(_lateWrites.Create()));
        _cluster.Watch(creation);
        return Simulator.Run(LivenessLimit, () => creation.IsCompleted) ? null : "The tables cannot be created.";
    }

    private string? RunOutage() => new Outage(_cluster, _faults, _journal)
        .Run(duration => StartLoad(Simulator.Environment.Operations / 3, duration));

    private void StartLoad(int operations, long duration)
    {
        _clients.Start(operations, duration);
        foreach (var tables in _operators) tables.Start(operations / 14, duration);
    }

    private string? Finish()
    {
        foreach (var tables in _operators) tables.Finish(_clients);
        _lateWrites.Finish();
        return _cluster.AwaitTasks();
    }
}
