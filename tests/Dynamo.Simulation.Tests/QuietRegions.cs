using Dynamo.DynamoDb;
using static Dynamo.Simulation.SimulatedTime;

namespace Dynamo.Simulation.Tests;

/// <summary>Simulated regions without random faults, for scripted tests of global tables.</summary>
internal sealed class QuietRegions : RegionHooks
{
    private readonly List<TableCluster> _regions = [];

    private QuietRegions(SimulationEnvironment[] environments)
    {
        foreach (var (name, environment) in ((string[])["east", "west", "south"]).Zip(environments))
        {
            var own = environment with { Seed = (ulong)_regions.Count + 1 };
            _regions.Add(new TableCluster(own, this, null, name, _regions.FirstOrDefault())
            {
                RemoveMarkersEvery = TimeSpan.FromSeconds(30),
            });
        }

        Network = new RegionNetwork(_regions, this);
    }

    public TableCluster East => _regions[0];

    public TableCluster West => _regions[1];

    public TableCluster South => _regions[2];

    public RegionNetwork Network { get; }

    /// <summary>The number of items and markers that each node has written.</summary>
    public Dictionary<string, int> Written { get; } = [];

    /// <summary>The number of rows that all nodes have written to their disks.</summary>
    public long DiskWrites { get; private set; }

    /// <summary>The number of messages, timers and continuations, which stands for CPU time.</summary>
    public long Events => _regions.Sum(static region => region.Simulator.Events);

    public static void Run(SimulationEnvironment[] environments, Func<QuietRegions, Task> script) =>
        Assert.True(SimulatedRuntime.OnOwnThread(() => new QuietRegions(environments).Run(script)), "It hangs.");

    public static DynamoDbService ServiceOf(TableCluster region) =>
        ((TableProcess)region.Simulator.Nodes[0].Layer!).Service;

    public static Task<ApiResponse> Put(TableCluster region, string table, int number, int bytes = 1) => region.Insist(
        "PutItem",
        new
        {
            TableName = table,
            Item = new { pk = new { S = $"{number}" }, sk = new { S = "s" }, t = new { S = new string('x', bytes) } },
        });

    public static async Task<int> Count(TableCluster region, string table) =>
        (await new PageQuery(table).ReadAll((operation, page) => region.Insist(operation, page))).Items.Count;

    /// <summary>Creates tables in the east, each with an active replica in the west.</summary>
    public Task<string[]> Create(int count) => Task.WhenAll(Enumerable.Range(0, count).Select(async i =>
    {
        var table = new Requests(i == 0 ? GlobalTable.Name : $"table-{i}");
        await East.Delay(i * Second / 50);
        await East.Insist("CreateTable", table.Create(hasIndex: false, hasStream: false));
        await East.Insist("UpdateTable", GlobalTable.ReplicaUpdate("Create", West, table.TableName));

        // No write is in flight, so the test need not wait for a request timeout.
        await ServiceOf(East).Catalog.Update(
            table.TableName, static own => own with { Replicas = own.Replicas! with { IsStamped = true } });
        await East.Until(async () =>
            (await West.Insist("DescribeTable", table.Table())).Body.Text("Table", "TableStatus") == "ACTIVE");
        return table.TableName;
    }));

    /// <summary>Returns the seconds until the west has written a total number of items, without calling it.</summary>
    public async Task<double> UntilWestHas(int items)
    {
        var began = East.Now;
        while (West.Simulator.Nodes.Sum(node => Written.GetValueOrDefault(node.Name.Name)) < items)
            await East.Delay(Second / 20);
        return (double)(East.Now - began) / Second;
    }

    public override async Task<Outcome> Execute(TableProcess process, ClientRequest request)
    {
        var (outcome, node) = (await base.Execute(process, request), process.Service.Node.Self.Name);
        if (request is ConsistentWriteRequest { Capture: not null } && outcome is Stored)
            Written[node] = Written.GetValueOrDefault(node) + 1;
        return outcome;
    }

    public override IReadOnlyList<StoreChange> OnWrite(SimulatedDisk disk, IReadOnlyList<StoreChange> changes)
    {
        DiskWrites += changes.Count;
        return changes;
    }

    private bool Run(Func<QuietRegions, Task> script)
    {
        foreach (var region in _regions)
        {
            var consistent = new ConsistentCluster(region.Simulator);
            region.Simulator.Invariants = null;
            Assert.Null(consistent.Start());
            consistent.HealAll();
        }

        var running = script(this);
        East.Simulator.Run(1800 * Second, () => running.IsCompleted || East.Runtime.Escape is not null);
        Assert.Null(East.Runtime.Escape);
        if (running.IsCompleted) running.GetAwaiter().GetResult();
        return running.IsCompleted;
    }
}
