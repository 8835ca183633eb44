using Dynamo.Chaos.Checkers;
using Dynamo.Chaos.Faults;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>Injects faults one at a time, chosen from the seed, until the time is up.</summary>
/// <param name="fleet">To whom.</param>
/// <param name="choices">The kinds that may be drawn; every kind has had its turns before any has more.</param>
/// <param name="seed">What order, nodes and times are drawn from.</param>
/// <param name="log">Takes a line for who watches.</param>
internal sealed class Nemesis(Fleet fleet, IReadOnlyList<FaultChoice> choices, ulong seed, Action<string> log)
{
    // Longer than the failure detector needs, so that most of each fault is time in which nothing may fail.
    private const int ShortestSeconds = 8, LongestSeconds = 12;
    private readonly Prng _random = new(seed);
    private readonly List<FaultWindow> _windows = [];
    private readonly List<string> _findings = [];

    /// <summary>What happened, in order.</summary>
    public IReadOnlyList<FaultWindow> Windows => _windows;

    /// <summary>What faults found wrong themselves.</summary>
    public IReadOnlyList<string> Findings => _findings;

    /// <summary>Goes on until the time is over; the fault of that moment ends in order.</summary>
    public async Task Run(TimeSpan time, CancellationToken cancel)
    {
        var end = DateTime.UtcNow + time;
        var left = new List<FaultChoice>();
        while (true)
        {
            if (left.Count == 0) left.AddRange(choices.SelectMany(static c => Enumerable.Repeat(c, c.Times)));
            var choice = left[_random.Below(left.Count)];
            left.Remove(choice);
            var fault = choice.Draw(fleet, _random);
            var usual = TimeSpan.FromSeconds(ShortestSeconds + _random.Below(LongestSeconds - ShortestSeconds + 1));
            var calm = Fleet.Detection + TimeSpan.FromSeconds(1 + _random.Below(2));
            var rest = end - DateTime.UtcNow - calm;
            if (usual > rest) return;
            if (fault.Lasting > rest) continue;
            await Inject(choice, fault, fault.Lasting ?? usual, cancel);
            await Task.Delay(calm, cancel);
            await fault.Recover(fleet, cancel);
        }
    }

    private async Task Inject(FaultChoice choice, Fault fault, TimeSpan lasting, CancellationToken cancel)
    {
        var began = HistoryLine.Now;
        log($"{choice.Name,-10} {fault.Description}");
        await fault.Begin(fleet, cancel);
        var happened = HistoryLine.Now;
        await Task.Delay(lasting, cancel);
        var healing = HistoryLine.Now;
        await fault.End(fleet, cancel);
        await fleet.WhenConnected(cancel);
        await FleetLink.WhenHeard(fleet, cancel);
        _windows.Add(new FaultWindow(choice.Name, fault.Description, began, happened, healing, HistoryLine.Now, [.. fault.Silenced])
        {
            LeavesNobody = fault.Silenced.Count == fleet.Count,
            Apart = fault.Apart,
            TookDisk = fault.TakesDisk,
        });
        _findings.AddRange(fault.Findings);
    }
}
