using System.Diagnostics;
using Dynamo.Core;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation;

/// <summary>Checks that consistent keys are linearizable under faults, recover afterwards, and leave no rows behind.</summary>
internal sealed class ConsistentRun
{
    private readonly Simulator _simulator;
    private readonly ConsensusMonitor _groups;
    private readonly FaultInjector _faults;
    private readonly ConsistentWorkload _workload;
    private readonly MajorityLoss _loss;
    private readonly MaintenanceOperator _maintenance;
    private readonly StoreRollback _rollback;

    private ConsistentRun(Simulator simulator)
    {
        _simulator = simulator;
        _simulator.Invariants = new ConsensusInvariants(simulator);
        _groups = new ConsensusMonitor(simulator);
        _rollback = new StoreRollback(simulator, _groups.TryDamage);
        _faults = new FaultInjector(simulator, node => !_rollback.IsUndetected && _groups.TryDamage(node));
        _workload = new ConsistentWorkload(simulator);
        _loss = new MajorityLoss(simulator, _workload);
        _maintenance = new MaintenanceOperator(simulator);
    }

    private SimulationEnvironment Environment => _simulator.Environment;

    private bool HasClockFaults => Environment.Troubles.HasFlag(Trouble.Clock);

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        var clock = Stopwatch.StartNew();
        if (output is not null)
            foreach (var line in environment.Describe()) output.WriteLine(line);
        var run = new ConsistentRun(new Simulator(environment, mutant, new Trace(output)));
        if (mutant is ConsensusMutant consensus) consensus.Simulator = run._simulator;
        var livenessViolation = run.RunPhases();
        var history = run._workload.History;
        var verdict = run.Check();
        if (run._simulator.Invariants!.FirstViolation is { } violation) verdict.Add(ConsensusInvariants.Name, violation);
        return new SimulationReport
        {
            Environment = environment,
            NotLive = livenessViolation,
            Verdict = verdict,
            Acknowledged = history.Count(static o => o is { Action: not RegisterAction.Get, Outcome: RegisterOutcome.Ok }),
            Consistent = new ConsistentCoverage(history, run._groups.HighestEpoch, run._groups.Damaged, run._loss.WasAccepted)
            {
                DisksReplaced = run._maintenance.DisksReplaced,
                Rollbacks = run._rollback.Count,
            },
            VirtualTime = TimeSpan.FromMicroseconds(run._simulator.Now),
            WallTime = clock.Elapsed,
            Events = run._simulator.Events,
            Hash = run._simulator.Trace.Hash,
        };
    }

    // Returns the liveness violation, or null if there is none.
    private string? RunPhases()
    {
        _simulator.StartAll();
        _simulator.Run(Second);
        if (!CreateType()) return $"The bucket type is not ready after {LivenessLimit / Second} s: {_groups.Describe()}.";
        _faults.Start();
        _rollback.Start();
        SlowCopies.Start(_simulator);
        var finished = _workload.Run(Environment.Operations);
        _faults.HealAll();
        if (!finished) return "Clients are still waiting for a response after an hour.";
        // Recovery proves nothing once the history is wrong.
        if (!Check().IsClean) return null;
        return Recover() ?? (_maintenance.IsDue ? _maintenance.Run(_workload) ?? UseEveryKey() : null)
            ?? (Environment.LosesMajority ? _loss.Run() ?? UseEveryKey() : null) ?? RemoveEveryKey();
    }

    // The network may already be losing messages, so the request is repeated.
    private bool CreateType() => _simulator.Poll(() =>
    {
        if (_simulator.Nodes.All(static node => node.Machine?.View?.ConsistentTypes.Count > 0)) return _groups.AreSettled;
        var properties = new BucketProperties { Consistent = true, NVal = Environment.ConsistentNVal };
        _simulator.SetProperties(_simulator.Nodes[0], TypedBucket.OfType(ConsistentWorkload.BucketType), properties);
        return false;
    });

    private string? Recover()
    {
        // Delayed messages may still be in flight, and writes with an unknown outcome may still take effect.
        // That includes the requests that a pause has held back, whose timeout starts when they arrive.
        var held = _workload.LastPauseEnd - _simulator.Now;
        if (held > 0) held += (long)Environment.Settings.RequestTimeout.TotalMicroseconds;
        _simulator.Run(Math.Max(held, (long)Environment.LongDelay.TotalMicroseconds));
        _faults.RepairClocks();
        if (!_simulator.Poll(() => _faults.MembershipChangesDone && _simulator.HasOneRing, () => _simulator.TransfersLeft))
            return $"The ring is not settled after everything healed: {_simulator.DescribeRings()}; {_groups.Describe()}.";
        return UseEveryKey();
    }

    private string? UseEveryKey()
    {
        if ((OnEveryKey(RegisterAction.Get) ?? OnEveryKey(RegisterAction.Put)) is { } failure) return failure;
        return _simulator.Poll(() => _groups.AreSettled) ? null
            : $"The groups have not moved to their owners after everything healed: {_groups.Describe()}.";
    }

    // Deletes the keys or lets them expire unread, waits until no row is left, and creates them again.
    private string? RemoveEveryKey()
    {
        var ring = _simulator.Ring;
        var owner = _simulator.NodeOf(ring.PreferenceList(ring.PartitionOf(ConsistentWorkload.KeyOf(_workload.Keys[0])), 1)[0]);
        _rollback.TakeSnapshot(owner);

        // A value that got its expiry time from a clock that had jumped ahead would outlive the run.
        var expires = Environment.LongestTtl > TimeSpan.Zero && !HasClockFaults;
        if ((expires ? OnEveryKey(RegisterAction.Put, ttl: Second) : OnEveryKey(RegisterAction.Delete)) is { } failure) return failure;
        if (!_simulator.Poll(() => !_groups.Rows.Any()))
            return $"Rows are left {LivenessLimit / Second} s after their keys were removed: {string.Join(", ", _groups.Rows)}.";

        // No tombstone is left to override the values in the snapshot.
        if (_rollback.TryRollBack(owner)) _simulator.Run(2 * Second);
        return OnEveryKey(RegisterAction.Get) ?? OnEveryKey(RegisterAction.Put);
    }

    private string? OnEveryKey(RegisterAction action, long ttl = 0) =>
        _workload.Keys.FirstOrDefault(key => _workload.Insist(action, key, ttl) is null) is { } failing
            ? $"{action} of {failing} still fails {LivenessLimit / Second} s after everything healed: {_groups.Describe()}."
            : null;

    private Verdict Check()
    {
        // Clocks that jump give no bound on when a value expires.
        var skew = HasClockFaults ? long.MaxValue / 4 : 2 * (long)Environment.ClockError.TotalMicroseconds;
        var verdict = new Verdict();
        foreach (var violation in _loss.Check(skew)) verdict.Add("consistent keys are linearizable", violation);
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
}
