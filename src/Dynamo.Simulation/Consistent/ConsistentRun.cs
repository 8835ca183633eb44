using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation;

/// <summary>Checks that consistent keys are linearizable under faults, recover afterwards, and leave no rows behind.</summary>
internal sealed class ConsistentRun
{
    private const int SickNodeOperations = 30;

    private readonly Simulator _simulator;
    private readonly ConsistentCluster _cluster;
    private readonly ConsistentWorkload _workload;
    private readonly MajorityLoss _loss;
    private readonly MaintenanceOperator _maintenance;

    private ConsistentRun(Simulator simulator)
    {
        _simulator = simulator;
        _cluster = new ConsistentCluster(simulator);
        _workload = new ConsistentWorkload(simulator);
        _loss = new MajorityLoss(simulator, _workload);
        _maintenance = new MaintenanceOperator(simulator);
    }

    private SimulationEnvironment Environment => _simulator.Environment;

    private ConsensusMonitor Groups => _cluster.Groups;

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        environment = HealingFaults.Configure(environment);
        var run = new ConsistentRun(ConsistentCluster.NewSimulator(environment, mutant, output));
        var livenessViolation = run.RunPhases();
        var history = run._workload.History;
        var verdict = run.Check();
        if (livenessViolation is null) new StatusDrill(run._simulator, verdict).Run();
        return run._cluster.Report(verdict, livenessViolation) with
        {
            Acknowledged = history.Count(static o => o is { Action: not RegisterAction.Get, Outcome: RegisterOutcome.Ok }),
            Consistent = new ConsistentCoverage(history, run.Groups.HighestEpoch, run.Groups.Damaged, run._loss.WasAccepted)
            {
                DisksReplaced = run._maintenance.DisksReplaced,
                Rollbacks = run._cluster.Rollback.Count,
                HasHealed = run._cluster.Healing.HasHealed,
            },
        };
    }

    // Returns the liveness violation, or null if there is none.
    private string? RunPhases()
    {
        if (_cluster.Start() is { } notReady) return notReady;
        var finished = _workload.Run(Environment.Operations);
        _cluster.HealAll();
        if (!finished) return "Clients are still waiting for a response after an hour.";
        // Recovery proves nothing once the history is wrong.
        if (!Check().IsClean) return null;
        return _cluster.AwaitRing(_workload.LastPauseEnd) ?? UseEveryKey()
            ?? (_maintenance.IsDue ? _maintenance.Run(_workload.Run) ?? UseEveryKey() : null)
            ?? _cluster.HealAroundSickNodes(() => _workload.Run(SickNodeOperations))
            ?? (Environment.LosesMajority ? _cluster.Healing.WhilePaused(_loss.Run) ?? UseEveryKey() : null)
            ?? RemoveEveryKey();
    }

    private string? UseEveryKey() =>
        OnEveryKey(RegisterAction.Get) ?? OnEveryKey(RegisterAction.Put) ?? _cluster.AwaitGroups();

    // Deletes the keys or lets them expire unread, waits until no row is left, and creates them again.
    private string? RemoveEveryKey()
    {
        var ring = _simulator.Ring;
        var owner = _simulator.NodeOf(ring.PreferenceList(ring.PartitionOf(ConsistentWorkload.KeyOf(_workload.Keys[0])), 1)[0]);
        _cluster.Rollback.TakeSnapshot(owner);

        // A value that got its expiry time from a clock that had jumped ahead would outlive the run.
        var expires = Environment.LongestTtl > TimeSpan.Zero && !_cluster.HasClockFaults;
        if ((expires ? OnEveryKey(RegisterAction.Put, ttl: Second) : OnEveryKey(RegisterAction.Delete)) is { } failure) return failure;
        if (!_simulator.Poll(() => !Groups.Rows.Any()))
            return $"Rows are left {LivenessLimit / Second} s after their keys were removed: {string.Join(", ", Groups.Rows)}.";

        // No tombstone is left to override the values in the snapshot.
        if (_cluster.Rollback.TryRollBack(owner)) _simulator.Run(2 * Second);
        return OnEveryKey(RegisterAction.Get) ?? OnEveryKey(RegisterAction.Put);
    }

    private string? OnEveryKey(RegisterAction action, long ttl = 0) =>
        _workload.Keys.FirstOrDefault(key => _workload.Insist(action, key, ttl) is null) is { } failing
            ? $"{action} of {failing} still fails {LivenessLimit / Second} s after everything healed: {Groups.Describe()}."
            : null;

    private Verdict Check()
    {
        var verdict = new Verdict();
        foreach (var violation in _loss.Check(_cluster.ClockSkew)) verdict.Add("consistent keys are linearizable", violation);
        return verdict;
    }
}

/// <summary>Evidence of what a run of the consistent profile exercised.</summary>
/// <param name="History">The clients' operations.</param>
/// <param name="HighestEpoch">The highest epoch of any group at the end.</param>
/// <param name="Damaged">The number of faults that destroyed a node's state.</param>
/// <param name="LossAccepted">Whether a majority was lost and the loss accepted.</param>
internal sealed record ConsistentCoverage(
    IReadOnlyList<RegisterOperation> History, long HighestEpoch, int Damaged, bool LossAccepted)
{
    /// <inheritdoc cref="MaintenanceOperator.DisksReplaced"/>
    public int DisksReplaced { get; init; }

    /// <summary>The number of times that a store was rolled back to a snapshot.</summary>
    public int Rollbacks { get; init; }

    /// <inheritdoc cref="HealingFaults.HasHealed"/>
    public bool HasHealed { get; init; }
}
