using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>A cluster with a consistent bucket type, and the faults that its keys must survive.</summary>
internal sealed class ConsistentCluster
{
    private readonly Simulator _simulator;
    private readonly FaultInjector _faults;

    public ConsistentCluster(Simulator simulator)
    {
        _simulator = simulator;
        _simulator.Invariants = new ConsensusInvariants(simulator);
        Groups = new ConsensusMonitor(simulator);
        Healing = new HealingFaults(simulator);
        Rollback = new StoreRollback(simulator, Groups.TryDamage);
        _faults = new FaultInjector(simulator, node => !Rollback.IsUndetected && Groups.TryDamage(node));
    }

    public ConsensusMonitor Groups { get; }

    public HealingFaults Healing { get; }

    public StoreRollback Rollback { get; }

    public MembershipOperator Membership => _faults.Operator;

    public bool HasClockFaults => Environment.Troubles.HasFlag(Trouble.Clock);

    /// <summary>The microseconds by which a value may expire early or late. Clocks that jump give no bound.</summary>
    public long ClockSkew => HasClockFaults ? long.MaxValue / 4 : 2 * (long)Environment.ClockError.TotalMicroseconds;

    private SimulationEnvironment Environment => _simulator.Environment;

    /// <summary>Creates the simulator of a run, and connects a planted bug to it.</summary>
    public static Simulator NewSimulator(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        var simulator = new Simulator(environment, mutant, Trace.Begin(environment, output));
        if (mutant is ConsensusMutant consensus) consensus.Simulator = simulator;
        return simulator;
    }

    /// <summary>Creates the run's report, after adding any violated invariant to the verdict.</summary>
    public SimulationReport Report(Verdict verdict, string? livenessViolation)
    {
        if (_simulator.Invariants!.FirstViolation is { } violation) verdict.Add(ConsensusInvariants.Name, violation);
        return SimulationReport.Of(_simulator, verdict, livenessViolation);
    }

    /// <summary>Starts the nodes, creates the type, and starts the faults. Returns the liveness violation, or null.</summary>
    /// <param name="prepare">A step to run before the faults, which returns the same, or null.</param>
    public string? Start(Func<string?>? prepare = null)
    {
        _simulator.StartAll();
        _simulator.Run(Second);
        if (_simulator.Growth.Run(_simulator) is { } stuck) return stuck;
        if (!CreateType()) return $"The bucket type is not ready after {LivenessLimit / Second} s: {Groups.Describe()}.";
        if (prepare?.Invoke() is { } unprepared) return unprepared;
        _faults.Start();
        if (_simulator.Invariants is { } invariants) new SafetyAuditor(_simulator, invariants.Violate).Start();
        Rollback.Start();
        Healing.Start();
        SlowCopies.Start(_simulator);
        return null;
    }

    /// <inheritdoc cref="FaultInjector.HealAll"/>
    public void HealAll() => _faults.HealAll();

    /// <summary>Heals all faults and waits until the groups settle. Returns the liveness violation, or null.</summary>
    public string? HealAndSettle()
    {
        var lastPauseEnd = _simulator.Nodes.Max(static node => node.PausedUntil);
        HealAll();
        return AwaitRing(lastPauseEnd) ?? AwaitGroups();
    }

    /// <summary>Waits for late input and for membership changes. Returns the liveness violation, or null.</summary>
    /// <param name="lastPauseEnd">The time at which the input that pauses have held back arrives.</param>
    public string? AwaitRing(long lastPauseEnd)
    {
        // Delayed messages may still be in flight, and writes with an unknown outcome may still take effect.
        // That includes the requests that a pause has held back, whose timeout starts when they arrive.
        var held = lastPauseEnd - _simulator.Now;
        if (held > 0) held += (long)Environment.Settings.RequestTimeout.TotalMicroseconds;
        _simulator.Run(Math.Max(held, (long)Environment.LongDelay.TotalMicroseconds));
        _faults.RepairClocks();
        return _simulator.Poll(() => _faults.MembershipChangesDone && _simulator.HasOneRing, () => _simulator.TransfersLeft)
            ? null
            : $"The ring is not settled after everything healed: {_simulator.DescribeRings()}; {Groups.Describe()}.";
    }

    /// <summary>Waits until the voters of every group are its owners. Returns the liveness violation, or null.</summary>
    public string? AwaitGroups()
    {
        if (!_simulator.Poll(() => _simulator.Members.All(static node => node.Machine?.View?.Out.IsEmpty != false)))
            return $"Members are still out after everything healed: {Groups.Describe()}.";
        if (_simulator.Poll(() => Groups.AreSettled)) return null;
        if (Groups.HasCorruptRows && AwaitRepairs() && _simulator.Poll(() => Groups.AreSettled)) return null;
        return $"The groups have not moved to their owners after everything healed: {Groups.Describe()}.";
    }

    /// <summary>Runs a <see cref="SickNodeDrill"/> if one is due. Returns the violation, or null.</summary>
    public string? HealAroundSickNodes(Action runLoad) =>
        new SickNodeDrill(_simulator, runLoad) is { IsDue: true } drill ? drill.Run() ?? AwaitGroups() : null;

    // Routine comparisons must find the damage that no request meets, but they do not read large values. Only the
    // weekly verification does. The repair that it starts covers a whole group, so it waits for the small rows.
    private bool AwaitRepairs()
    {
        if (!AwaitComparison(() => !Groups.HasCorruptSmallRows)) return false;
        if (Groups.HasCorruptRows) _simulator.VerifyStores();
        return AwaitComparison(() => !Groups.HasCorruptRows);
    }

    // A routine comparison begins up to two intervals after the previous one.
    private bool AwaitComparison(Func<bool> isRepaired)
    {
        var beginsBy = _simulator.Now + (2 * (long)Environment.Settings.SyncEvery.TotalMicroseconds);
        while (_simulator.Now < beginsBy)
            if (_simulator.Poll(isRepaired)) return true;
        return _simulator.Poll(isRepaired);
    }

    // The network may already be losing messages, so the request is repeated.
    private bool CreateType() => _simulator.Poll(() =>
    {
        if (_simulator.Present.All(static node => node.Machine?.View?.ConsistentTypes.Count > 0))
            return Groups.AreSettled;
        if (Environment.ConsistentType == TableType.Name)
        {
            _simulator.Request(_simulator.Nodes[0], TableType.Creation, static _ => { });
            return false;
        }

        var properties = new BucketProperties { Consistent = true, NVal = Environment.ConsistentNVal };
        _simulator.SetProperties(_simulator.Nodes[0], TypedBucket.OfType(ConsistentWorkload.BucketType), properties);
        return false;
    });
}
