using System.Globalization;

namespace Dynamo.Simulation.Tests;

/// <summary>Runs fixed seeds: the first few of each profile, and the regression corpus.</summary>
[Trait("Speed", "Slow")]
public class SeedTests
{
    public static TheoryData<string> Profiles =>
        [.. Simulations.Profiles.Select(static p => p.Name).Where(static p => p != FaultProfile.TruncatePaper)];

    // Each_profile_is_clean also runs the first seed of the others.
    public static TheoryData<string> ShortProfiles =>
    [
        .. Simulations.Profiles.Select(static p => p.Name)
            .Except([FaultProfile.TruncatePaper, FaultProfile.JepsenSet, Simulations.Regions, Simulations.Offsite]),
    ];

    [Theory]
    [MemberData(nameof(ShortProfiles))]
    public void The_first_seed_of_each_short_profile_is_clean(string profile) => Runs.AssertClean(
        Runs.Of(profile, 1, ops: profile == FaultProfile.HintStorm ? HintStormTests.Hints : null));

    [Theory]
    [MemberData(nameof(Profiles))]
    public void Each_profile_is_clean(string profile)
    {
        var seeds = profile is FaultProfile.JepsenSet or FaultProfile.HintStorm ? 1 : 15;
        var ops = profile == FaultProfile.HintStorm ? HintStormTests.Hints : (int?)null;
        var reports = Enumerable.Range(1, seeds).Select(seed => Runs.Of(profile, (ulong)seed, ops: ops)).ToList();
        Assert.All(reports, Runs.AssertClean);
        Assert.All(reports, static report => Assert.True(report.Acknowledged > 0, "No write was acknowledged."));
        // A run that rejects most writes proves little, but severe faults inevitably produce some.
        // On consistent keys, about half of the writes fail their condition, and transactions also conflict.
        var divisor = profile switch
        {
            FaultProfile.Consistent => 4,
            FaultProfile.Transactions or FaultProfile.Streams or Simulations.Tables => 6,
            _ => 2,
        };
        Assert.True(
            reports.Exists(report => report.Acknowledged >= report.Environment.Operations / divisor),
            "Every run of the profile rejected most of its writes.");
    }

    // Section 4.4: "this truncation scheme can lead to inefficiencies in reconciliation as the descendant relationships cannot
    // be derived accurately".
    [Fact]
    public void Vector_clock_truncation_loses_nothing_but_resurrects_replaced_values()
    {
        int lost = 0, resurrected = 0;
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var report = Runs.Of(FaultProfile.TruncatePaper, seed);
            Assert.Null(report.Crash);
            lost += report.Verdict.Lost;
            resurrected += report.Verdict.Resurrected;
        }

        Assert.Equal(0, lost);
        Assert.True(resurrected > 0, "nothing was resurrected, so the profile does not demonstrate truncation");
    }

    [Fact]
    public void Seeds_that_once_failed_are_clean()
    {
        var lines = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "corpus.txt"))
            .Where(static line => line.Length > 0 && !line.StartsWith('#')).ToList();
        Assert.NotEmpty(lines);
        foreach (var words in lines.Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
        {
            // An ignored option would silently select a different run.
            Assert.All(words.Skip(2), static word => Assert.Matches("^(nodes|ops|long|trip)=[0-9]+$", word));
            Runs.AssertClean(Runs.Of(
                words[0], ulong.Parse(words[1], CultureInfo.InvariantCulture), Number(words, "nodes="), Number(words, "ops="),
                longValues: Number(words, "long=") ?? 0, roundTrip: Number(words, "trip=") ?? 0));
        }
    }

    [Fact]
    public void A_failure_begins_with_the_command_that_repeats_it()
    {
        var failure = Assert.ThrowsAny<Exception>(static () => Runs.AssertClean(Runs.Of("partition", 3, nodes: 5, ops: 200, mutant: "write-twice")));
        Assert.StartsWith("dynamo simulate --profile partition --seed 3 --nodes 5 --ops 200 --mutant write-twice ", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Swarm_uses_every_fault_except_lying_disks_and_restores()
    {
        var drawn = Enumerable.Range(1, 200)
            .Select(static seed => Simulations.Generate((ulong)seed, Simulations.FindProfile("swarm")!).Troubles)
            .Aggregate((x, y) => x | y);
        Assert.Equal(Enum.GetValues<Trouble>().Aggregate((x, y) => x | y) & ~(Trouble.DiskLies | Trouble.Restore), drawn);
    }

    private static int? Number(string[] words, string name) =>
        words.FirstOrDefault(word => word.StartsWith(name, StringComparison.Ordinal)) is { } word
            ? int.Parse(word.AsSpan(name.Length), CultureInfo.InvariantCulture)
            : null;
}
