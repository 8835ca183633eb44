using System.Text.Json;

namespace Dynamo.Chaos.Faults;

/// <summary>Breaks nodes one after another, each until fallbacks have its votes, and then repairs them.</summary>
/// <param name="nodes">The nodes, which are killed.</param>
/// <param name="fillsDisk">Whether the first node gets a full disk instead.</param>
internal sealed class HealFault(IReadOnlyList<int> nodes, bool fillsDisk) : Fault
{
    public const string Setting = "dynamo.healing.after=30s";

    /// <summary>The size of a cluster that has no fallback.</summary>
    public const int Survivors = 3;

    /// <summary>The length of the shortest run that has time for this fault.</summary>
    public const int MinMinutes = 3;

    public static readonly FaultChoice Choice = new("heal", "", static (fleet, random) =>
        new HealFault(PickNodes(fleet, random, Math.Min(2, fleet.Count - Survivors)), fleet.Disk(0).CanBeFilled));

    private readonly FullDiskFault? _fullDisk = fillsDisk ? new(nodes[0]) : null;

    public override string Description => string.Join(", then ", nodes.Select(node =>
        $"{(Silenced.Contains(node) ? "kill -9 of" : "a full disk on")} {Names([node])} until its votes have moved"));

    public override IReadOnlyList<int> Silenced => [.. nodes.Skip(fillsDisk ? 1 : 0)];

    public override IReadOnlyList<string> Findings => _fullDisk?.Findings ?? [];

    /// <summary>Returns the number of a check's findings in a response of /admin/node, or null without one.</summary>
    public static int? Count(JsonElement? status, string check) =>
        status?.GetProperty("findings").EnumerateArray().Count(found => found.GetProperty("check").ValueEquals(check));

    /// <summary>Returns whether a node's status shows that no member is out or returning.</summary>
    public static bool IsOver(JsonElement? status) => Array.TrueForAll(
        ["healed", "healing", "healing_blocked", "returning", "refilling"], check => Count(status, check) == 0);

    public override async Task Begin(Fleet fleet, CancellationToken cancel)
    {
        foreach (var (earlier, node) in nodes.Index())
        {
            if (Silenced.Contains(node)) await fleet.Kill(node);
            else await _fullDisk!.Begin(fleet, cancel);
            await Fleet.Until(
                async () =>
                {
                    // The node releases space whenever a write fails.
                    if (_fullDisk is not null) fleet.Disk(nodes[0]).Fill();
                    return (await Statuses(fleet)).Any(status => Count(status, "healed") > earlier);
                },
                $"the votes of {Names([node])} have not moved", cancel);
        }
    }

    public override async Task End(Fleet fleet, CancellationToken cancel)
    {
        foreach (var node in Silenced) fleet.Start(node);
        if (_fullDisk is not null) await _fullDisk.End(fleet, cancel);
    }

    public override Task Recover(Fleet fleet, CancellationToken cancel) => Fleet.Until(
        async () => (await Statuses(fleet)).All(IsOver), $"the votes of {Names(nodes)} are not back", cancel);

    // Only the node that maintains the out set has the findings, and a sick one passes that task on.
    private static Task<JsonElement?[]> Statuses(Fleet fleet) => Task.WhenAll(
        Enumerable.Range(0, fleet.Count).Where(fleet.IsAlive).Select(node => fleet.Get(node, "/admin/node")));
}
