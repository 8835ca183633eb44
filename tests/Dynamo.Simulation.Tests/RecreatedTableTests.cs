using static Dynamo.Simulation.SimulatedTime;
using static Dynamo.Simulation.Tests.QuietTables;

namespace Dynamo.Simulation.Tests;

/// <summary>The only volume with a table returns after its loss was accepted.</summary>
public class RecreatedTableTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_table_returns_under_another_name_if_its_own_is_taken(bool isRecreated) => Run(Of(3, 8), async t =>
    {
        await t.Fill(items: 10);
        await t.Cluster.Delay(Second);
        var (old, survivor) = (await t.Service.Catalog.Describe(Source.TableName), t.Simulator.Nodes[2]);
        foreach (var node in t.Simulator.Nodes.Take(2)) Wipe(node);
        await t.Cluster.Delay(20 * Second);
        var volume = survivor.Disk.Durable.Clone();
        Wipe(survivor);
        await AcceptLoss();
        if (isRecreated) await t.Fill(items: 1);
        t.Simulator.Kill(survivor);
        survivor.Disk.Replace(volume);
        t.Simulator.Start(survivor);
        await AcceptLoss();
        Assert.Equal(isRecreated ? 1 : 10, await CountItems(Source.TableName));

        var recovered = await t.Service.Catalog.RecoverHiddenTables();

        string[] expected = isRecreated ? [$"{old.Name}.recovered-{old.Id[..8]}"] : [];
        Assert.Equal(expected, recovered);
        Assert.Equal(10, await CountItems(isRecreated ? recovered[0] : old.Name));
        Assert.Empty(await t.Service.Catalog.RecoverHiddenTables());
        return true;

        void Wipe(SimulatedNode node)
        {
            t.Simulator.Kill(node, wipe: true);
            t.Simulator.Start(node);
        }

        async Task AcceptLoss()
        {
            await t.Cluster.Delay(20 * Second);
            await t.Until(async () => await t.Service.Node.Execute(new AcceptLossRequest(TableType.Name)) is Stored);
        }

        async Task<int> CountItems(string table) =>
            (await t.Cluster.Insist("Scan", new { TableName = table })).Body.GetProperty("Count").GetInt32();
    });
}
