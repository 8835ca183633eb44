using Dynamo.DynamoDb;
using static Dynamo.Simulation.SimulatedTime;

namespace Dynamo.Simulation.Tests;

[Trait("Speed", "Slow")]
public class TableHealingTests
{
    [Theory]
    [InlineData(5, 2, IndexKinds.Colocated)]
    [InlineData(7, 4, IndexKinds.Partitioned)]
    public void A_table_works_through_every_node_while_nodes_die_in_turn_and_return(int nodes, int dead, string index)
    {
        var settings = NodeSettings.Standard with { HealAfter = TimeSpan.FromSeconds(12) };
        QuietTables.Run(QuietTables.Of(nodes) with { Settings = settings }, async tables =>
        {
            var (cluster, simulator, table) = (tables.Cluster, tables.Simulator, QuietTables.Source);
            var created = (await cluster.Insist("CreateTable", table.Create(true, hasStream: true, index))).Body;
            var stream = new StreamJournal(created.Text("TableDescription", "LatestStreamArn")!, new Lifetime(0, 0));
            var items = Enumerable.Range(10, 24).Select(static i => $"{i}").ToList();
            var value = 0;
            await UseTable();
            foreach (var node in simulator.Nodes.Take(dead))
            {
                simulator.Kill(node);
                await cluster.Delay(30 * Second);
            }

            await UseTable();
            await cluster.Insist("UpdateTable", table.SetStream(isOn: false));
            await new StreamConsumer(cluster, new RunJournal(), table, stream).Run();
            var records = stream.Records.ToLookup(static record => record.Key, static record => (int)record.New);
            Assert.All(items, item => Assert.Equal(Enumerable.Range(1, value), records[item]));

            foreach (var node in simulator.Nodes.Take(dead)) simulator.Start(node);
            await cluster.Delay(2 * Second);
            await UseTable();
            return await tables.Until(() => Task.FromResult(new ConsensusMonitor(simulator).AreSettled));

            async Task UseTable()
            {
                foreach (var node in simulator.Nodes.Where(static node => node.Machine is not null))
                {
                    await Call("TransactWriteItems", table.PutAll(items[..12], ++value));
                    foreach (var item in items[12..]) await Call("PutItem", table.Put(item, value));
                    await cluster.Delay(Second);
                    foreach (var query in (PageQuery[])[table.Scan(), table.QueryIndex(ItemNames.GroupOf(value))])
                    {
                        var found = (await query.ReadAll(Call)).Items.Select(static item => Requests.ValueOf(item));
                        Assert.Equal(Enumerable.Repeat((long)value, items.Count), found);
                    }

                    async Task<ApiResponse> Call(string operation, object request)
                    {
                        var response = await cluster.Call(operation, request, node);
                        Assert.True(response.IsOk, $"{operation} of {value} at {node.Name} returned {response}");
                        return response;
                    }
                }
            }
        });
    }
}
