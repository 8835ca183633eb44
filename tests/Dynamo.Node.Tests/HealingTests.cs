using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Healing on node processes.</summary>
[Trait("Speed", "Slow")]
public sealed class HealingTests(ITestOutputHelper output)
{
    private const int Nodes = 7, Victims = 4, Items = 300;

    [Fact]
    public async Task Every_item_stays_readable_and_writable_while_four_of_seven_nodes_die_in_turn()
    {
        await using var nodes = new NodeProcesses(output, Nodes, 0, HealingTable.Setting);
        var table = new HealingTable(nodes, Items) { Targets = [.. Enumerable.Range(Victims, Nodes - Victims)] };
        await table.Create();

        // Each victim is the node that maintains the out set.
        for (var dead = 1; dead <= Victims; dead++)
        {
            var healing = table.UseUntil(
                dead, $"{dead} members are healed", findings => findings.AsSpan().Count("\"healed\"") >= dead);
            await nodes.Kill(dead - 1);
            await healing;
            await table.AssertScanFindsEveryItem();
        }

        await table.UseEveryItem();
        output.WriteLine(table.Summary);
    }
}
