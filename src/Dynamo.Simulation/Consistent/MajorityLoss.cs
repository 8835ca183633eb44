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
    private readonly MajorityFailure _failure = new(simulator);
    private IReadOnlyList<string> _lostKeys = [];

    // The numbers of operations that began before the loss, and before it was accepted.
    private int _beforeLoss = int.MaxValue, _beforeAcceptance = int.MaxValue;

    public bool WasAccepted { get; private set; }

    /// <summary>Runs the scenario, and returns the liveness violation, or null if there is none.</summary>
    public string? Run()
    {
        _beforeLoss = workload.History.Count;
        var violation = _failure.Inject(ConsistentWorkload.KeyOf(workload.Keys[0]));
        _lostKeys = [.. workload.Keys.Where(key => _failure.Affects(ConsistentWorkload.KeyOf(key)))];
        if (violation is not null) return violation;
        if (!workload.Run(OperationsWhileLost)) return "A request on a group without a majority never ended.";

        _beforeAcceptance = workload.History.Count;
        if (_failure.Accept() is { } error) return error;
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
}
