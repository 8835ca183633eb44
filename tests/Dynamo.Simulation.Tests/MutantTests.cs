namespace Dynamo.Simulation.Tests;

/// <summary>A checker that never caught a planted bug is not known to work.</summary>
[Trait("Speed", "Slow")]
public class MutantTests
{
    private const ulong MaxSeeds = 200;

    // First seed to try for bugs that are rarely caught or slow to run. If that seed no longer catches the bug, the
    // search continues with the following ones.
    private static readonly Dictionary<string, ulong> FirstSeeds = new()
    {
        ["accept-in-old-epoch"] = 139,
        ["apply-stray-intent"] = 8,
        ["believe-clocks"] = 3,
        ["cancel-unknown-commit"] = 7,
        ["conceal-emptiness"] = 38,
        ["conceal-failures"] = 79,
        ["conceal-hints"] = 3,
        ["conceal-log-gaps"] = 20,
        ["confuse-ballots"] = 23,
        ["copy-from-one-source"] = 37,
        ["copy-over-votes"] = 24,
        ["count-repairs"] = 446,
        ["deny-unknown-outcome"] = 9,
        ["discard-after-timeout"] = 3,
        ["discard-without-abort"] = 5,
        ["drop-later-reports"] = 34,
        ["drop-rows-early"] = 13,
        ["end-at-empty-page"] = 13,
        ["expire-committed"] = 3,
        ["expire-locked-value"] = 30,
        ["fail-after-prepare"] = 40,
        ["fence-in-word-only"] = 186,
        ["finish-before-apply"] = 7,
        ["forget-ballot-floor"] = 134,
        ["forget-expired"] = 2,
        ["forget-last-writes"] = 17,
        ["forget-membership"] = 243,
        ["hand-over-puts"] = 3,
        ["ignore-damage"] = 120,
        ["ignore-groups"] = 20,
        ["ignore-hint-stamp"] = 46,
        ["ignore-token"] = 3,
        ["index-first-owner"] = 201,
        ["keep-generation"] = 45,
        ["keep-voter-id"] = 8,
        ["link-bury-tombstones"] = 181,
        ["link-fence-in-word-only"] = 7,
        ["lock-before-open"] = 5,
        ["lock-forgets-last-writes"] = 3,
        ["lose-add"] = 4,
        ["lose-commit"] = 15,
        ["miss-rollback"] = 20,
        ["move-without-ballots"] = 145,
        ["narrow-context"] = 2,
        ["promise-before-sync"] = 84,
        ["range-from-new-owner"] = 2,
        ["range-past-intent"] = 23,
        ["read-in-old-epoch"] = 170,
        ["read-unchosen-value"] = 526,
        ["reap-over-objections"] = 6,
        ["reap-over-vetoes"] = 496,
        ["remove-unseen"] = 4,
        ["replace-as-dead"] = 2,
        ["reuse-dots"] = 96,
        ["serve-damaged"] = 2,
        ["show-unsynced"] = 47,
        ["skip-check-locks"] = 3,
        ["skip-log-backlog"] = 15,
        ["switch-in-word-only"] = 2,
        ["trust-absent-twice"] = 7,
        ["trust-copied-row"] = 12,
        ["trust-finished-record"] = 116,
        ["trust-new-voter"] = 370,
        ["write-under-one-ring"] = 2,
    };

    public static TheoryData<string> Bugs => [.. PlantedBug.All.Select(static bug => bug.Name)];

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Every_planted_bug_is_caught_in_its_profile(string name)
    {
        var bug = PlantedBug.Find(name)!;
        for (var i = 0UL; i < MaxSeeds; i++)
        {
            var seed = FirstSeeds.GetValueOrDefault(name, 1UL) + i;
            var report = Runs.Of(bug.Profile, seed, mutant: name);
            var exit = ExitCodeWithoutInvariants(report);
            // A seed that also fails without the planted bug proves nothing.
            if (exit is SimulationReport.Wrong or SimulationReport.NotAlive
                && Runs.Of(bug.Profile, seed).ExitCode != SimulationReport.Clean) continue;
            if (exit is SimulationReport.Wrong or SimulationReport.NotAlive)
            {
                if (bug.Profile == FaultProfile.Consistent) Assert.Contains(report.Verdict.Findings, IsInvariant);
                return;
            }

            Assert.True(exit == SimulationReport.Clean, report.Crash);
        }

        Assert.Fail($"{name} survived {MaxSeeds} seeds of {bug.Profile}.");
    }

    [Fact]
    public void Queries_often_depend_on_hints() => Assert.InRange(
        Enumerable.Range(1, 20).Count(static seed =>
            Runs.Of(FaultProfile.Indexes, (ulong)seed, mutant: "conceal-hints").ExitCode == SimulationReport.Wrong),
        3, 20);

    [Fact]
    public void There_are_at_least_twelve_and_each_has_a_profile()
    {
        Assert.True(PlantedBug.All.Length >= 12, $"There are only {PlantedBug.All.Length} planted bugs.");
        Assert.All(PlantedBug.All, static bug => Assert.NotNull(FaultProfile.Find(bug.Profile)));
    }

    private static bool IsInvariant(Finding finding) => finding.Checker == ConsensusInvariants.Name;

    // The invariants share the protocol's concepts, so the checkers must catch each bug without them.
    private static int ExitCodeWithoutInvariants(SimulationReport report) =>
        report.ExitCode == SimulationReport.Wrong && report.Verdict.Findings.All(IsInvariant)
            ? SimulationReport.Clean
            : report.ExitCode;
}
