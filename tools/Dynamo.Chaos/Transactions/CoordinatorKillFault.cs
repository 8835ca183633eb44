using Dynamo.Chaos.Faults;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Transactions;

/// <summary>Kills a node while it coordinates commits, and keeps it down for longer than their keys may stay locked.</summary>
/// <param name="bank">The clients' connection.</param>
/// <param name="node">The node to kill.</param>
/// <param name="kills">Receives the kill.</param>
internal sealed class CoordinatorKillFault(Bank bank, int node, ICollection<CoordinatorKill> kills) : Fault
{
    public const string Name = "kill-coordinator";

    public override string Description => $"kill -9 of {Names([node])} during a commit";

    public override IReadOnlyList<int> Silenced => [node];

    public override TimeSpan? Duration => CoordinatorKill.MaxLockTime + TimeSpan.FromSeconds(1);

    public override async Task Begin(Fleet fleet, CancellationToken cancel)
    {
        // A commit with a token would be finished by its repetition, so only one without shows that the nodes recover.
        // It is given half of the usual duration of a commit, to lock its keys.
        await Fleet.Until(
            async () =>
            {
                if (bank.CommitsWithoutToken(node) is not [var commit, ..]) return false;
                var wait = TimeSpan.FromMicroseconds(commit.Began - bank.Now) + (bank.CommitLatency / 2);
                if (wait > TimeSpan.Zero) await Task.Delay(wait, cancel);
                return bank.CommitsWithoutToken(node).Contains(commit);
            },
            $"no commit has been in flight at {Names([node])}", cancel);
        var at = bank.Now;
        await fleet.Kill(node);
        kills.Add(new CoordinatorKill(at));
    }
}

/// <summary>The moment at which a coordinator was killed.</summary>
/// <param name="At">The time in the history, in microseconds.</param>
internal sealed record CoordinatorKill(long At)
{
    /// <summary>The time within which every account must be writeable again.</summary>
    public static readonly TimeSpan MaxLockTime = TimeSpan.FromSeconds(10);

    /// <summary>Returns the time until every account had been written by a commit that began after the kill.</summary>
    /// <returns>The time in seconds, or null if an account was never written again.</returns>
    public double? SecondsUntilWriteable(IEnumerable<MapOperation> history, IEnumerable<string> accounts)
    {
        var commits = history.Where(o => o is { IsRead: false, Repeats: 0, Outcome: RegisterOutcome.Ok } && o.Began > At).ToList();
        var ends = accounts.Select(account => commits.Where(commit => commit.Accesses.Any(put => put.Key == account))
            .Min(static commit => (long?)commit.Ended)).ToList();
        return ends.Contains(null) ? null : (ends.Max() - At) / 1e6;
    }
}
