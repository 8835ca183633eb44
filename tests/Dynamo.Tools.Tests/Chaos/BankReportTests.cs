using Dynamo.Chaos.Transactions;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Tests;

public class BankReportTests
{
    private const long Second = 1_000_000;
    private static readonly string[] Accounts = ["a", "b"];

    [Fact]
    public void A_run_is_clean_if_totals_agree_most_reads_succeed_and_locks_end_in_time()
    {
        var report = Check(Transfer(at: 9), Audit(2, -5, 5), Audit(3, -5, 5), FailedAudit(4));

        Assert.Empty(report.Findings);
        Assert.Equal((3, 2, 10), (report.Audits, report.SuccessfulAudits, Assert.Single(report.SecondsUntilWriteable)));
    }

    [Fact]
    public void A_wrong_total_is_reported() => AssertFinding("a total of 1", Transfer(at: 1), Audit(2, -5, 6));

    [Fact]
    public void A_stale_read_with_the_right_total_is_reported() => AssertFinding(
        "Not strictly serializable", Transfer(at: 1), FailedAudit(2) with { Outcome = RegisterOutcome.Ok });

    [Fact]
    public void A_run_in_which_half_of_the_reads_fail_is_reported() =>
        AssertFinding("Only 1 of 2 reads", Transfer(at: 1), Audit(2, -5, 5), FailedAudit(3));

    [Theory]
    [InlineData(10)]
    [InlineData(-1)]
    public void An_account_that_is_written_too_late_or_never_after_a_kill_is_reported(int second) =>
        AssertFinding("not written within 10 s", Transfer(at: second), Audit(2, -5, 5));

    private static void AssertFinding(string expected, params MapOperation[] history) =>
        Assert.Contains(expected, Assert.Single(Check(history).Findings), StringComparison.Ordinal);

    private static BankReport Check(params MapOperation[] history) => BankReport.Of(history, Accounts, [new CoordinatorKill(At: 0)]);

    private static MapOperation Transfer(int at) => new()
    {
        Id = 1,
        Accesses = [.. Accounts.Select(static account => new KeyAccess(account, AccessKind.Put))],
        Began = at * Second,
        Ended = (at + 1) * Second,
        Outcome = RegisterOutcome.Ok,
    };

    private static MapOperation Audit(long id, params long[] balances) => FailedAudit(id) with
    {
        Accesses = [.. Accounts.Zip(balances, static (key, balance) => new KeyAccess(key, AccessKind.Get) { Value = 1, Balance = balance })],
        Outcome = RegisterOutcome.Ok,
    };

    private static MapOperation FailedAudit(long id) => new()
    {
        Id = id,
        Accesses = [.. Accounts.Select(static account => new KeyAccess(account, AccessKind.Get))],
        Began = 20 * Second,
        Ended = 21 * Second,
    };
}
