using Dynamo.Core;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation;

/// <summary>Destroys a majority of a group's voters in a settled cluster, and later accepts the loss.</summary>
/// <remarks>
/// The affected keys must be unavailable until then. Afterwards each starts a new history from any value that was
/// once written, and its versions keep growing. All other keys must be unaffected.
/// </remarks>
internal sealed class MajorityLoss(Simulator simulator, ConsistentWorkload workload)
{
    private const int OperationsWhileLost = 20, OperationsAfterwards = 60;
    private readonly Prng _random = new(simulator.Environment.Seed ^ 0x1055);
    private IReadOnlyList<string> _lostKeys = [];

    // The numbers of operations that began before the loss, and before it was accepted.
    private int _beforeLoss = int.MaxValue, _beforeAcceptance = int.MaxValue;

    public bool WasAccepted { get; private set; }

    /// <summary>Runs the scenario, and returns the liveness violation, or null if there is none.</summary>
    public string? Run()
    {
        var owners = OwnersOf(workload.Keys[0]);
        List<SimulatedNode> victims = [.. owners.OrderBy(_ => _random.Next()).Take((owners.Count / 2) + 1)];
        var kind = _random.Below(3);
        if (kind == 0) victims = [.. simulator.Members];
        _lostKeys = [.. workload.Keys.Where(key => 2 * OwnersOf(key).Except(victims).Count() <= owners.Count)];
        _beforeLoss = workload.History.Count;
        if (kind == 0) victims.ForEach(RestoreWholeStore);
        else if (kind == 1 || simulator.Members.Count() - victims.Count < 3) victims.ForEach(Wipe);
        else if (!Remove(victims)) return $"The failed nodes cannot be removed: {simulator.DescribeRings()}.";
        simulator.Poll(() => simulator.AllMembersReachable);
        if (!workload.Run(OperationsWhileLost)) return "A request on a group without a majority never ended.";

        _beforeAcceptance = workload.History.Count;
        if (AcceptLoss() is not Stored and var error) return $"The loss cannot be accepted: {error?.Sentence}";
        WasAccepted = true;
        if (_lostKeys.FirstOrDefault(key => workload.Insist(RegisterAction.Get, key) is null) is { } unavailable)
            return $"{unavailable} cannot be read after the loss was accepted.";
        return workload.Run(OperationsAfterwards) ? null : "A request never ended after the loss was accepted.";
    }

    /// <summary>Checks the workload's history, which for a lost key consists of a part before and a part after.</summary>
    public IEnumerable<string> Check(long clockSkew)
    {
        var history = workload.History;
        var lost = history.Where(operation => _lostKeys.Contains(operation.Key)).ToList();
        var before = history.Where(operation => operation.Id <= _beforeLoss || !_lostKeys.Contains(operation.Key));
        return
        [
            .. LinearizabilityChecker.Check(before, clockSkew),
            .. lost.Where(o => o.Id > _beforeLoss && o.Id <= _beforeAcceptance)
                .Where(static o => o.Outcome is RegisterOutcome.Ok or RegisterOutcome.ConditionFailed)
                .Select(static o => $"{o} was served although a majority of its voters was lost."),
            .. lost.GroupBy(static o => o.Key).SelectMany(key => CheckAfterAcceptance([.. key], clockSkew)),
        ];
    }

    private IEnumerable<string> CheckAfterAcceptance(List<RegisterOperation> history, long clockSkew)
    {
        var after = history.FindAll(o => o.Id > _beforeAcceptance);
        var earlier = history.FindAll(o => o.Id <= _beforeAcceptance);
        var survivor = after.Find(static o => o is { Action: RegisterAction.Get, Outcome: RegisterOutcome.Ok })?.Value;
        // The value that the first read returns counts as a put that had not yet taken effect.
        var initial = earlier.Where(o => o.Id == survivor).Select(static put => put with
        {
            Condition = RegisterCondition.None,
            Outcome = put.Outcome == RegisterOutcome.Ok ? RegisterOutcome.Unknown : put.Outcome,
        });
        var pending = earlier.Where(o => o.Id != survivor && o.Id > _beforeLoss && o.Outcome == RegisterOutcome.Unknown);
        var highest = earlier.Max(static o => o.Version);
        return
        [
            .. LinearizabilityChecker.Check([.. initial, .. pending, .. after], clockSkew),
            .. after.Where(o => o is { Action: RegisterAction.Put, Outcome: RegisterOutcome.Ok } && o.Version <= highest)
                .Select(put => $"{put} has a version that is not above {highest:x} from before the loss.").Take(1),
        ];
    }

    private List<SimulatedNode> OwnersOf(string key)
    {
        var (ring, nVal) = (simulator.Ring, simulator.Environment.ConsistentNVal);
        return [.. ring.PreferenceList(ring.PartitionOf(ConsistentWorkload.KeyOf(key)), nVal).Select(simulator.NodeOf)];
    }

    private void Wipe(SimulatedNode node)
    {
        WriteTrace(node, "loses its disk, as one of a majority");
        simulator.Kill(node, wipe: true);
        simulator.After(Second, () => simulator.Start(node));
    }

    // A whole-cluster restore keeps the rows and the groups' state, but gives every node a new voter id.
    private void RestoreWholeStore(SimulatedNode node)
    {
        WriteTrace(node, "is restored with the whole cluster");
        simulator.Kill(node);
        node.Disk.Initialize([new StoreChange.PutCell(VoterIdentity.MetadataName, default)]);
        simulator.After(Second, () => simulator.Start(node));
    }

    private bool Remove(List<SimulatedNode> victims)
    {
        foreach (var victim in victims)
        {
            WriteTrace(victim, "fails permanently, as one of a majority");
            simulator.FailPermanently(victim);
        }

        var at = simulator.Members.First();
        return victims.TrueForAll(victim => simulator.Poll(() => simulator.Change(
                at, now => new MembershipChange.Remove(victim.Name, new ChangeOrigin(at.Name, "simulated", now)), force: true) is null))
            && simulator.Poll(() => simulator.HasOneRing);
    }

    private Outcome? AcceptLoss()
    {
        Outcome? outcome = null;
        for (var limit = simulator.Now + LivenessLimit; outcome is not Stored && simulator.Now < limit; simulator.Run(Second))
        {
            SimulatedNode[] members = [.. simulator.Members];
            var at = members[_random.Below(members.Length)];
            WriteTrace(at, "is asked to accept the loss");
            outcome = null;
            simulator.Request(at, new AcceptLossRequest(ConsistentWorkload.BucketType), result => outcome = result);
            simulator.Run(LivenessLimit, () => outcome is not null);
        }

        return outcome;
    }

    private void WriteTrace(SimulatedNode node, string text) => simulator.Trace.WriteLine(simulator.Now, node.Name.Name, text);
}
