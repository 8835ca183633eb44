using Dynamo.Core;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The base class of tests that run the sweep's tasks for histories themselves, and skip every wait.</summary>
public abstract class HistoryTest(SweptNode node) : IClassFixture<SweptNode>
{
    private protected InterceptedNode Node { get; } = new(node.Port, new SweptNode.SkippingClock());

    private protected StreamClient Client => StreamClient.Of(Node);

    private protected Catalog Catalog => Node.Service.Catalog;

    /// <summary>Runs the maintenance of a name's tables and backups.</summary>
    protected async Task Maintain(string name, TimeSpan? streamRetention = null)
    {
        var service = new InterceptedNode(node.Port, streamRetention: streamRetention).Service;
        foreach (var table in await Catalog.ListAll(name))
            await new HistoryMaintenance(service).Run(table, default);
    }

    /// <summary>Waits out the writes that began before capture did.</summary>
    protected async Task Complete(string name) =>
        await Node.Service.Histories.Complete(await Catalog.Describe(name), default);

    /// <summary>Runs one attempt at each unfinished backup or restore with a name.</summary>
    protected async Task Fill(string name, CancellationToken cancel = default)
    {
        foreach (var table in (await Catalog.ListAll(name)).Where(static table => table.Filling is not null))
            await TableCopy.Run(Node.Service, table, cancel);
    }

    protected async Task<long> LogBytes(string name) =>
        (await Histories.ReadSizes(Catalog, await Catalog.List()))
            .SingleOrDefault(size => size.Table == name)?.LogBytes ?? 0;

    /// <summary>Makes a table's log look as if a loss had been accepted since it began.</summary>
    protected Task Outdate(string name) =>
        Catalog.Update(name, static table => table with { History = table.History! with { Generation = 7 } });

    private protected Task<LogExtent> Drain(TableDefinition table) => Node.Service.Histories.LogOf(table).Drain();
}
