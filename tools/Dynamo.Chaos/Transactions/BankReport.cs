using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Transactions;

/// <summary>The result of a run of bank transfers.</summary>
/// <param name="Seed">The seed of the faults and the load.</param>
/// <param name="Where">The description of the testbed.</param>
/// <param name="Faults">The kinds of the injected faults, in order.</param>
/// <param name="Commits">The number of commit requests with each outcome.</param>
/// <param name="Audits">The number of reads of all accounts.</param>
/// <param name="SuccessfulAudits">The number of those reads that returned the balances.</param>
/// <param name="SecondsUntilWriteable">For each killed coordinator, the time until every account had been written.</param>
/// <param name="Findings">The violations.</param>
internal sealed record BankReport(
    ulong Seed, string Where, IReadOnlyList<string> Faults, IReadOnlyDictionary<RegisterOutcome, int> Commits, int Audits,
    int SuccessfulAudits, IReadOnlyList<double?> SecondsUntilWriteable, IReadOnlyList<string> Findings) : IReport
{
    public bool IsClean => Findings.Count == 0;

    /// <summary>Checks a history, and returns a report without the description of the run.</summary>
    public static BankReport Of(IReadOnlyList<MapOperation> history, IReadOnlyList<string> accounts, IEnumerable<CoordinatorKill> kills)
    {
        var audits = BankTotals.Audits(history, accounts).ToList();
        var successful = audits.Count(static read => read.Outcome == RegisterOutcome.Ok);
        var commits = history.Where(static o => !o.IsRead).CountBy(static commit => commit.Outcome).ToDictionary();
        var recoveries = kills.Select(kill => kill.SecondsUntilWriteable(history, accounts)).ToList();
        var limit = CoordinatorKill.MaxLockTime.TotalSeconds;
        string?[] findings =
        [
            BankTotals.Check(history, accounts),
            SerializabilityChecker.Check(history) is { } violation ? $"Not strictly serializable: {violation}" : null,
            2 * successful > audits.Count ? null : $"Only {successful} of {audits.Count} reads of all accounts succeeded.",
            commits.ContainsKey(RegisterOutcome.Ok) ? null : "No transfer was committed.",
            recoveries.TrueForAll(seconds => seconds <= limit) ? null
                : $"An account was not written within {limit} s after a coordinator was killed.",
        ];
        return new BankReport(0, "", [], commits, audits.Count, successful, recoveries, [.. findings.OfType<string>()]);
    }

    public IEnumerable<string> Describe() =>
    [
        $"seed {Seed}, {Faults.Count} faults: {string.Join(", ", Faults)}",
        $"commits: {Count(RegisterOutcome.Ok)} succeeded, {Count(RegisterOutcome.ConditionFailed)} were canceled, "
            + $"{Count(RegisterOutcome.NotApplied)} were rejected, {Count(RegisterOutcome.Unknown)} have an unknown outcome",
        $"reads of all accounts: {SuccessfulAudits} of {Audits} succeeded",
        "every account written again after a coordinator was killed: " + string.Join(", ", SecondsUntilWriteable
            .Select(static seconds => seconds is null ? "never" : $"{seconds:0.0} s").DefaultIfEmpty("none was killed")),
        .. Findings,
        IsClean ? "clean" : "wrong",
    ];

    private int Count(RegisterOutcome outcome) => Commits.GetValueOrDefault(outcome);
}
