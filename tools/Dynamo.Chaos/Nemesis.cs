using Dynamo.Chaos.Checkers;
using Dynamo.Chaos.Faults;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>Injects faults one at a time, chosen from the seed, until the time is up.</summary>
/// <param name="fleet">The nodes under test.</param>
/// <param name="choices">The kinds of fault. Each is used its share of times before any is repeated.</param>
/// <param name="seed">The seed for the order, targets and durations.</param>
/// <param name="log">Receives progress messages.</param>
internal sealed class Nemesis(Fleet fleet, IReadOnlyList<FaultChoice> choices, ulong seed, Action<string> log)
{
    // Faults outlast the failure detection time, so that no request may fail during most of each fault.
    private const int ShortestSeconds = 8, LongestSeconds = 12;
    private readonly Prng _random = new(seed);
    private readonly List<FaultWindow> _windows = [];
    private readonly List<string> _findings = [];

    /// <summary>The kind of the first fault, or null to choose it like the others.</summary>
    public FaultChoice? First { get; init; }

    /// <summary>The same for the second fault.</summary>
    public FaultChoice? Second { get; init; }

    /// <summary>The injected faults, in order.</summary>
    public IReadOnlyList<FaultWindow> Windows => _windows;

    /// <summary>Violations that the faults themselves observed.</summary>
    public IReadOnlyList<string> Findings => _findings;

    /// <summary>Injects faults for the given time. The last fault still heals normally.</summary>
    public async Task Run(TimeSpan time, CancellationToken cancel)
    {
        var end = DateTime.UtcNow + time;
        var left = new List<FaultChoice>();
        while (true)
        {
            if (left.Count == 0) left.AddRange(choices.SelectMany(static c => Enumerable.Repeat(c, c.Times)));
            var choice = _windows.Count switch { 0 => First, 1 => Second, _ => null }
                ?? left[_random.Below(left.Count)];
            left.Remove(choice);
            var fault = choice.Draw(fleet, _random);
            var usual = TimeSpan.FromSeconds(ShortestSeconds + _random.Below(LongestSeconds - ShortestSeconds + 1));
            var calm = Fleet.Detection + TimeSpan.FromSeconds(1 + _random.Below(2));
            var rest = end - DateTime.UtcNow - calm;
            if (usual > rest) return;
            if (fault.Duration > rest) continue;
            await Inject(choice, fault, fault.Duration ?? usual, cancel);
            await Task.Delay(calm, cancel);
            await fault.Recover(fleet, cancel);
        }
    }

    private async Task Inject(FaultChoice choice, Fault fault, TimeSpan duration, CancellationToken cancel)
    {
        var began = HistoryLine.Now;
        log($"{choice.Name,-10} {fault.Description}");
        await fault.Begin(fleet, cancel);
        var happened = HistoryLine.Now;
        await Task.Delay(duration, cancel);
        var healing = HistoryLine.Now;
        await fault.End(fleet, cancel);
        await fleet.WhenConnected(cancel);
        await FleetLink.WhenLinkConnected(fleet, cancel);
        _windows.Add(new FaultWindow(choice.Name, fault.Description, began, happened, healing, HistoryLine.Now, [.. fault.Silenced])
        {
            AllNodesUnavailable = fault.Silenced.Count == fleet.Count,
            Apart = fault.Apart,
            WipedDisk = fault.WipesDisk,
        });
        _findings.AddRange(fault.Findings);
    }
}
