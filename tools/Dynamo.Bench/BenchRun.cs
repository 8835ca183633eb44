using Dynamo.Bench.Figures;
using Dynamo.Bench.Scenarios;

namespace Dynamo.Bench;

/// <summary>Rounds of scenarios. One that breaks is told, left out of its round, and makes the whole run a failure.</summary>
/// <param name="place">Where they take place.</param>
/// <param name="scenarios">What is measured in each round.</param>
/// <param name="rounds">How many.</param>
/// <param name="beside">The program of another version's node, with which everything is measured as well; null for none.</param>
/// <param name="say">Takes a line for who watches.</param>
internal sealed class BenchRun(BenchEnvironment place, IReadOnlyList<Scenario> scenarios, int rounds, string? beside, Action<string> say)
{
    private readonly List<string> _failures = [];

    /// <summary>Carries all rounds out.</summary>
    public async Task<BenchReport> CarryOut(CancellationToken cancel)
    {
        List<(BenchEnvironment Place, string Prefix)> versions = [(place, "")];
        if (beside is not null) versions.Add((place with { Programs = place.Programs with { Node = beside } }, Comparison.Beside));
        List<IReadOnlyList<Sample>> measured = [];
        for (var round = 1; round <= rounds; round++)
        {
            List<Sample> samples = [];
            foreach (var scenario in scenarios)
            {
                if (scenario.IsPossible?.Invoke() is { Length: > 0 } reason)
                {
                    if (round == 1) say($"Left out: {reason}");
                    continue;
                }

                foreach (var (at, prefix) in versions) await Measure(scenario, at, prefix, round, samples, cancel);
            }

            // What comes second finds the machine as the first has left it.
            versions.Reverse();
            measured.Add(samples);
        }

        if (Directory.Exists(place.Data)) Directory.Delete(place.Data, recursive: true);
        IEnumerable<Comparison> comparisons = beside is null ? Scenario.Comparisons
            : [.. Scenario.Comparisons, .. Comparison.OfVersions(measured)];
        return BenchReport.Of(measured, comparisons, Scenario.Limits, _failures);
    }

    private async Task Measure(
        Scenario scenario, BenchEnvironment at, string prefix, int round, List<Sample> samples, CancellationToken cancel)
    {
        try
        {
            await foreach (var sample in scenario.Round(at, cancel))
            {
                samples.Add(sample with { Name = prefix + sample.Name });
                say($"round {round}: {samples[^1]}");
            }
        }
        catch (Exception fault) when (!cancel.IsCancellationRequested)
        {
            _failures.Add($"{prefix}{scenario.Name}, round {round}: {fault.Message}");
            say(_failures[^1]);
        }
    }
}
