using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Simulates cross-cluster replication: two clusters with independent faults, and a link that fails.</summary>
/// <remarks>
/// Clients write the same keys in both clusters and carry contexts between them. After healing, both must hold the same
/// data and no tombstones.
/// </remarks>
internal sealed class LinkedClusters
{
    private const int MaxLinkDelay = 80_000;
    private readonly Simulator _local, _remote;
    private readonly FaultInjector _localFaults, _remoteFaults;
    private readonly LinkedWorkload _workload;
    private readonly Prng _random;
    private bool _hasHealed;

    private LinkedClusters(SimulationEnvironment environment, Mutant? mutant, Trace trace)
    {
        _random = new Prng(environment.Seed ^ 0x714E);
        var delay = 500 + _random.Below(MaxLinkDelay);
        var other = SimulationEnvironment.Draw(environment.Seed ^ 0x07E2, environment.Profile) with { Troubles = environment.Troubles };
        // Both clusters have the same kinds of faults, but different timings.
        other = other with { Settings = other.Settings with { MaxClockSkew = environment.Settings.MaxClockSkew }, Faults = environment.Faults };
        _remote = new Simulator(other with { Newcomers = environment.Newcomers }, mutant, trace, "w") { LinkDelay = delay };
        _local = new Simulator(environment, mutant, trace) { LinkDelay = delay, Linked = _remote };
        (_localFaults, _remoteFaults) = (new FaultInjector(_local), new FaultInjector(_remote));
        _workload = new LinkedWorkload(_local, _remote);
    }

    private IEnumerable<Simulator> Clusters => [_local, _remote];

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        var run = new LinkedClusters(environment, mutant, Trace.Begin(environment, output));
        var livenessViolation = run.RunPhases();
        var verdict = livenessViolation is null ? run._workload.Verify() : new Verdict();
        return SimulationReport.Of(run._local, verdict, livenessViolation) with
        {
            Acknowledged = run._workload.History.Operations.Count(static o => o.IsAcknowledgedWrite),
            SiblingsMax = run.Clusters.Max(static cluster => cluster.Recorder.History.SiblingsSeen),
            HintsLeft = run.Clusters.Sum(static cluster => cluster.HintsLeft),
        };
    }

    private string? RunPhases()
    {
        foreach (var cluster in Clusters) cluster.StartAll();
        _local.Run(Second);
        _workload.Prepare();
        _local.Run(3 * Second);
        var (number, isLinkedLocally, isLinkedRemotely) = (_random.Next() | 1, false, false);
        if (!_local.Poll(() => (isLinkedLocally |= Link(_local, _remote, "west", number)) & (isLinkedRemotely |= Link(_remote, _local, "east", number))))
            return "The clusters could not be linked.";
        // Wait until every node knows of the link, as the CLI command does.
        if (!_local.Poll(() => Clusters.All(static cluster => cluster.Nodes.All(static node => node.Machine?.View?.Rings?.AnyLink is not null))))
            return "Not every node has learned of the link.";
        _localFaults.Start();
        _remoteFaults.Start();
        ScheduleCut();
        _workload.Start();
        if (!_local.Run(SafetyLimit, () => _workload.IsOver)) return "Clients are still waiting for a response after an hour.";
        _hasHealed = true;
        foreach (var cluster in Clusters) cluster.LinkCutUntil = 0;
        _localFaults.HealAll();
        _remoteFaults.HealAll();
        _local.Run((10 * Second) + (long)_local.Environment.LongDelay.TotalMicroseconds);
        if (!_local.Poll(() => _localFaults.MembershipChangesDone && _remoteFaults.MembershipChangesDone && Clusters.All(static cluster => cluster.HasOneRing),
                () => Clusters.Sum(static cluster => cluster.TransfersLeft)))
            return $"A ring is not settled after everything healed: {_local.DescribeRings()} | {_remote.DescribeRings()}.";
        if (!_local.Poll(() => Clusters.All(static cluster => cluster.IsQuiescent), () => Clusters.Sum(static cluster => cluster.HintsLeft)))
            return $"{Clusters.Sum(static cluster => cluster.HintsLeft)} hints and {Clusters.Sum(static cluster => cluster.RequestsLeft)} requests are left after everything healed.";
        // The second pass lets the last delayed messages arrive when no tombstone is left to suppress them.
        for (var pass = 0; pass < 2; pass++)
        {
            if (pass > 0) _local.Run(Simulator.MaxDuplicateDelay);
            if (!_local.Poll(() => _workload.DivergedKeys == 0 && _workload.Tombstones == 0, () => _workload.DivergedKeys + _workload.Tombstones))
                return $"{_workload.DivergedKeys} keys differ and {_workload.Tombstones} tombstones are left after everything healed: {_workload.DescribeDifference()}";
        }

        _workload.RunFinalReads();
        return null;
    }

    private static bool Link(Simulator cluster, Simulator remote, string name, ulong number) => cluster.ClientTargets is { Count: > 0 } nodes && cluster.Change(
        nodes[0], at => new MembershipChange.Link(new ClusterLink(name, remote.ClusterId, number, ""), new ChangeOrigin(nodes[0].Name, "simulated", at)),
        force: false) is null;

    private void ScheduleCut() => _local.After(1 + _random.Below((int)(8 * Second)), () =>
    {
        if (_hasHealed) return;
        var until = _local.Now + _random.Below((int)(12 * Second));
        var direction = _random.Below(3);
        if (direction != 1) _local.LinkCutUntil = until;
        if (direction != 2) _remote.LinkCutUntil = until;
        if (_local.Trace.Tells)
            _local.Log("", $"the link is cut {(direction == 0 ? "both ways" : "one way")} until {until / 1e6:F3}");
        ScheduleCut();
    });
}
