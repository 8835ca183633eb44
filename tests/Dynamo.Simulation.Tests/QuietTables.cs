using Dynamo.DynamoDb;
using Dynamo.Simulation.Serializability;
using static Dynamo.Simulation.SimulatedTime;

namespace Dynamo.Simulation.Tests;

/// <summary>A simulated cluster with tables and without random faults, for scripted tests.</summary>
internal sealed class QuietTables
{
    public static readonly Requests Source = new("source");

    private QuietTables(TableCluster cluster) => Cluster = cluster;

    public TableCluster Cluster { get; }

    public Simulator Simulator => Cluster.Simulator;

    public DynamoDbService Service =>
        ((TableProcess)Simulator.Nodes.First(static n => n.Layer is not null).Layer!).Service;

    public static SimulationEnvironment Of(int nodes, int partitions = 16) => new()
    {
        Seed = 1,
        Profile = Simulations.FindProfile(Simulations.Tables)!,
        Nodes = nodes,
        Partitions = partitions,
        Latency = TimeSpan.FromMicroseconds(200),
        Jitter = TimeSpan.FromMicroseconds(100),
        SyncTime = TimeSpan.FromMilliseconds(1),
        ConsistentType = TableType.Name,
        ConsistentNVal = TableType.Properties.NVal,
        Settings = NodeSettings.Standard,
    };

    /// <summary>Runs a script for up to three hours of virtual time, and returns its result.</summary>
    public static T Run<T>(
        SimulationEnvironment environment, Func<QuietTables, Task<T>> script, JobLimits? limits = null,
        bool sweeps = true, TableMutant? mutant = null) => SimulatedRuntime.OnOwnThread(() =>
    {
        var cluster = new TableCluster(environment, mutant) { Limits = limits ?? new(), Sweeps = sweeps };
        var consistent = new ConsistentCluster(cluster.Simulator);
        cluster.Simulator.Invariants = null;
        Assert.Null(consistent.Start());
        consistent.HealAll();
        var running = script(new QuietTables(cluster));
        cluster.Simulator.Run(3 * 3600 * Second, () => running.IsCompleted || cluster.Runtime.Escape is not null);
        Assert.Null(cluster.Runtime.Escape);
        Assert.True(running.IsCompleted, "The script has not ended.");
        return running.GetAwaiter().GetResult();
    });

    /// <summary>Creates <see cref="Source"/>, with items that each have their own partition key.</summary>
    public async Task Fill(int items, long ttl = 0, string? indexKind = null)
    {
        await Cluster.Insist("CreateTable", Source.Create(indexKind is not null, hasStream: false, indexKind));
        var put = new KeyAccess("h00", AccessKind.Put) { Ttl = ttl };
        await TableStore.ForEach(
            Enumerable.Range(1, items),
            n => Cluster.Insist("PutItem", (Source with { Number = n }).Write(put, n, Cluster.Now)), default);
    }

    /// <summary>Returns the values of all items of a query or scan, in ascending order.</summary>
    public async Task<long[]> Values(PageQuery query) =>
    [
        .. (await query.ReadAll((operation, page) => Cluster.Insist(operation, page))).Items
            .Select(static item => Requests.ValueOf(item)).Order(),
    ];

    /// <summary>Polls a condition, and returns the seconds until it holds.</summary>
    public async Task<double> Until(Func<Task<bool>> condition)
    {
        var began = Cluster.Now;
        while (!await condition())
        {
            Assert.InRange(Cluster.Now - began, 0, 600 * Second);
            await Cluster.Delay(Second / 4);
        }

        return (double)(Cluster.Now - began) / Second;
    }

    public Task<double> UntilCreated(string table) => Until(async () =>
        !(await Cluster.Insist("DescribeTable", new { TableName = table })).ToString()
            .Contains("CREATING", StringComparison.Ordinal));

    /// <summary>Counts the messages between nodes during an action.</summary>
    public async Task<int> Count(Func<Task> action, Func<Message, bool>? matches = null)
    {
        var count = 0;
        Simulator.OnSend = (from, to, message) => count += from != to && matches?.Invoke(message) != false ? 1 : 0;
        await action();
        Simulator.OnSend = null;
        return count;
    }
}
