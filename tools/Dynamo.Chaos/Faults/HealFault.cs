using System.Text.Json;

namespace Dynamo.Chaos.Faults;

/// <summary>Kills nodes one after another, each until fallbacks have its votes, and then restarts them.</summary>
internal sealed class HealFault(IReadOnlyList<int> nodes) : Fault
{
    public const string Setting = "dynamo.healing.after=30s";

    /// <summary>The size of a cluster that has no fallback.</summary>
    public const int Survivors = 3;

    /// <summary>The length of the shortest run that has time for this fault.</summary>
    public const int MinMinutes = 3;

    public static readonly FaultChoice Choice = new("heal", "", static (fleet, random) =>
        new HealFault(PickNodes(fleet, random, Math.Min(2, fleet.Count - Survivors))));

    public override string Description => $"kill -9 of {Names(nodes)} in turn, each until its votes have moved";

    public override IReadOnlyList<int> Silenced => nodes;

    /// <summary>Returns the number of a check's findings in a response of /admin/node, or null without one.</summary>
    public static int? Count(JsonElement? status, string check) =>
        status?.GetProperty("findings").EnumerateArray().Count(found => found.GetProperty("check").ValueEquals(check));

    /// <summary>Returns whether the first node's status shows that no member is out or returning.</summary>
    public static bool IsOver(JsonElement? status) =>
        Array.TrueForAll(["healed", "healing", "returning", "refilling"], check => Count(status, check) == 0);

    public override async Task Begin(Fleet fleet, CancellationToken cancel)
    {
        foreach (var (earlier, node) in nodes.Index())
        {
            await fleet.Kill(node);
            var leader = Enumerable.Range(0, fleet.Count).First(fleet.IsAlive);
            await Fleet.Until(
                async () => Count(await fleet.Get(leader, "/admin/node"), "healed") > earlier,
                $"the votes of {Names([node])} have not moved", cancel);
        }
    }

    public override Task End(Fleet fleet, CancellationToken cancel)
    {
        foreach (var node in nodes) fleet.Start(node);
        return Task.CompletedTask;
    }

    public override Task Recover(Fleet fleet, CancellationToken cancel) => Fleet.Until(
        async () => IsOver(await fleet.Get(0, "/admin/node")), $"the votes of {Names(nodes)} are not back", cancel);
}
