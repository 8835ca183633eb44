namespace Dynamo.Simulation.Tables;

/// <summary>The last phase of a run, in which data is destroyed while an operator issues any command.</summary>
internal sealed class CarelessPhase
{
    private readonly TableCluster _cluster;
    private readonly CarelessAdministrator _administrator;
    private readonly CarelessTableOperator _operator;
    private readonly CarelessTriggerOperator _triggers;
    private readonly PromiseChecker _checker;

    public CarelessPhase(TableCluster cluster, RunJournal journal)
    {
        _cluster = cluster;
        _checker = new PromiseChecker(cluster, journal);
        _triggers = new CarelessTriggerOperator(cluster, journal);
        _administrator = new(cluster, journal, _checker.OnDamage) { OnRestore = _triggers.OnRestore };
        _operator = new CarelessTableOperator(cluster, journal, _checker);
    }

    private Prng Random => _cluster.Random;

    /// <summary>Runs the phase, and returns the liveness violation, or null.</summary>
    public string? Run()
    {
        _cluster.Simulator.Trace.WriteLine(_cluster.Now, "", "the careless operator begins");
        var violation = Await("filling a table", _operator.Prepare);
        if (Random.Chance(0.4)) violation ??= Await("creating a trigger", () => _triggers.Create(_checker.Tables[0]));
        for (var rounds = Random.Chance(0.25) ? 2 : 1; rounds > 0; rounds--)
            violation ??= Await("recovering from a disaster", RunRound);
        return violation ?? Await("the careless operator's final reads", _checker.Finish)
            ?? Await("the careless operator's triggers", _triggers.Finish);
    }

    private string? Await(string name, Func<Task> step) =>
        _cluster.Await(name, step) is { } violation ? $"{violation} {_administrator.LastRejection}" : null;

    private async Task RunRound()
    {
        _administrator.BeginRound();
        await IssueCommands(6 + Random.Below(8));
        _administrator.CauseDisaster();
        await IssueCommands(Random.Below(5));
        var recovery = _administrator.Recover();
        for (var left = 12; left > 0 && !recovery.IsCompleted; left--) await IssueCommands(1);
        await recovery;
        await IssueCommands(Random.Below(4));

        // The last commands may have caused another loss.
        await _administrator.Recover();
    }

    // No command waits for another, so they meet half-finished states.
    private async Task IssueCommands(int count)
    {
        while (count-- > 0)
        {
            _cluster.Start("a command", Random.Chance(0.2) ? _administrator.IssueCommand : _operator.IssueCommand);
            if (Random.Chance(0.1))
                _cluster.Start("a trigger command", () => _triggers.IssueCommand(_cluster.Pick(_checker.Tables)));
            _cluster.Start("checking a table", _checker.CheckAny);
            await _cluster.Delay(Random.Chance(0.3) ? Random.Jitter(Second / 50) : Random.Jitter(Second));
        }
    }
}
