using System.Diagnostics;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Simulates cross-cluster replication: two clusters with independent faults, and a link that fails.</summary>
/// <remarks>
/// Clients write the same keys in both clusters and carry contexts between them. After healing, both must hold the same
/// data and no tombstones.
/// </remarks>
internal sealed class LinkedClusters
{
    private const long Second = 1_000_000, LivenessLimit = 240 * Second, SafetyLimit = 3_600 * Second;
    private const int MaxLinkDelay = 80_000;
    private readonly Simulator _here, _there;
    private readonly FaultInjector _faultsHere, _faultsThere;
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
        _there = new Simulator(other with { Newcomers = environment.Newcomers }, mutant, trace, "w") { LinkDelay = delay };
        _here = new Simulator(environment, mutant, trace) { LinkDelay = delay, Linked = _there };
        (_faultsHere, _faultsThere) = (new FaultInjector(_here), new FaultInjector(_there));
        _workload = new LinkedWorkload(_here, _there);
    }

    private IEnumerable<Simulator> Both => [_here, _there];

    public static SimulationReport Run(SimulationEnvironment environment, Mutant? mutant, TextWriter? output)
    {
        var clock = Stopwatch.StartNew();
        if (output is not null)
            foreach (var line in environment.Describe()) output.WriteLine(line);
        var trace = new Trace(output);
        var run = new LinkedClusters(environment, mutant, trace);
        var notLive = run.RunPhases();
        return new SimulationReport
        {
            Environment = environment,
            NotLive = notLive,
            Verdict = notLive is null ? run._workload.Verify() : new Verdict(),
            Acknowledged = run._workload.History.Operations.Count(static o => o.IsAcknowledgedWrite),
            SiblingsMax = run.Both.Max(static side => side.Recorder.History.SiblingsSeen),
            HintsLeft = run.Both.Sum(static side => side.HintsLeft),
            VirtualTime = TimeSpan.FromMicroseconds(run._here.Now),
            WallTime = clock.Elapsed,
            Events = run._here.Events,
            Hash = trace.Hash,
        };
    }

    private string? RunPhases()
    {
        foreach (var side in Both) side.StartAll();
        _here.Run(Second);
        _workload.Prepare();
        _here.Run(3 * Second);
        var (number, linksHere, linksThere) = (_random.Next() | 1, false, false);
        if (!RunUntil(() => (linksHere |= Link(_here, _there, "west", number)) & (linksThere |= Link(_there, _here, "east", number))))
            return "The clusters could not be linked.";
        // Wait until every node knows of the link, as the CLI command does.
        if (!RunUntil(() => Both.All(static side => side.Nodes.All(static node => node.Machine?.View?.Rings?.AnyLink is not null))))
            return "Not every node has heard of the link.";
        _faultsHere.Start();
        _faultsThere.Start();
        ScheduleCut();
        _workload.Start();
        if (!_here.Run(SafetyLimit, () => _workload.IsOver)) return "Clients are still waiting for a response after an hour.";
        _hasHealed = true;
        foreach (var side in Both) side.LinkCutUntil = 0;
        _faultsHere.HealAll();
        _faultsThere.HealAll();
        _here.Run((10 * Second) + (long)_here.Environment.LongDelay.TotalMicroseconds);
        if (!RunUntil(() => _faultsHere.MembershipChangesDone && _faultsThere.MembershipChangesDone && Both.All(static side => side.HasOneRing),
                () => Both.Sum(static side => side.TransfersLeft)))
            return $"A ring is not settled after everything healed: {_here.DescribeRings()} | {_there.DescribeRings()}.";
        if (!RunUntil(() => Both.All(static side => side.IsQuiescent), () => Both.Sum(static side => side.HintsLeft)))
            return $"{Both.Sum(static side => side.HintsLeft)} hints and {Both.Sum(static side => side.RequestsLeft)} requests are left after everything healed.";
        // The second pass lets the last delayed messages arrive when no tombstone is left to suppress them.
        for (var pass = 0; pass < 2; pass++)
        {
            if (pass > 0) _here.Run(Simulator.MaxDuplicateDelay);
            if (!RunUntil(() => _workload.Differing == 0 && _workload.Tombstones == 0, () => _workload.Differing + _workload.Tombstones))
                return $"{_workload.Differing} keys differ and {_workload.Tombstones} tombstones are left after everything healed: {_workload.DescribeDifference()}";
        }

        _workload.ReadOnce();
        return null;
    }

    private static bool Link(Simulator side, Simulator with, string name, ulong number) => side.ClientTargets is { Count: > 0 } nodes && side.Change(
        nodes[0], at => new MembershipChange.Link(new ClusterLink(name, with.ClusterId, number, ""), new ChangeOrigin(nodes[0].Name, "simulated", at)),
        force: false).Length == 0;

    private void ScheduleCut() => _here.After(1 + _random.Below((int)(8 * Second)), () =>
    {
        if (_hasHealed) return;
        var until = _here.Now + _random.Below((int)(12 * Second));
        var direction = _random.Below(3);
        if (direction != 1) _here.LinkCutUntil = until;
        if (direction != 2) _there.LinkCutUntil = until;
        if (_here.Trace.Tells) _here.Trace.WriteLine(_here.Now, "", $"the link is cut {(direction == 0 ? "both ways" : "one way")} until {until / 1e6:F3}");
        ScheduleCut();
    });

    private bool RunUntil(Func<bool> condition, Func<int>? left = null)
    {
        var minLeft = int.MaxValue;
        for (var passed = 0L; passed < LivenessLimit; passed += Second / 2)
        {
            if (condition()) return true;
            if (left?.Invoke() is { } now && now < minLeft) (minLeft, passed) = (now, 0);
            _here.Run(Second / 2);
        }

        return condition();
    }
}
