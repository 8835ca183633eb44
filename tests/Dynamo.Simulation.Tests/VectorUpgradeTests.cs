using Dynamo.Core;
using static Dynamo.Simulation.Tables.VectorClients;

namespace Dynamo.Simulation.Tests;

/// <summary>A vector index of protocol level 10, whose numbers are hashes, during and after a finalization.</summary>
public sealed class VectorUpgradeTests
{
    private static readonly Point Origin = new(0, 0), InRange = Origin with { MinX = 50 };

    [Theory]
    [InlineData(true, Keys)]
    [InlineData(false, 0)]
    public void Ranges_work_from_the_finalization_and_the_sweep_rewrites_the_terms(bool sweeps, int rewritten)
    {
        var journal = new RunJournal();
        var environment = QuietTables.Of(nodes: 3) with { FinalizesWithin = TimeSpan.FromMinutes(30) };
        var numbers = QuietTables.Run(environment, Upgrade, sweeps: sweeps);
        Assert.Equal(rewritten, numbers);
        Assert.Empty(journal.Verdict.Findings);

        async Task<int> Upgrade(QuietTables tables)
        {
            var clients = new VectorClients(tables.Cluster, journal);
            await clients.Create();
            for (var key = 0; key < Keys; key++) await tables.Until(() => clients.Write([(key, new Point(key, 1))]));
            await tables.Cluster.Delay(20 * SimulatedTime.Second);
            Assert.True(await clients.Search(Origin, 3));
            Assert.False(await clients.Search(InRange, 3));
            Assert.Equal(0, NumberTerms(tables));

            var finalized = new TaskCompletionSource<Outcome?>();
            tables.Simulator.Upgrade!.Request(tables.Simulator.Nodes[0], finalized.SetResult);
            Assert.IsType<Finalized>(await finalized.Task);
            for (var i = 0; i < 200; i++)
            {
                Assert.True(await clients.Search(InRange, 3));
                await tables.Cluster.Delay(SimulatedTime.Second / 10);
            }

            return NumberTerms(tables);
        }
    }

    private static int NumberTerms(QuietTables tables) => tables.Simulator.Nodes[0].Machine!.VectorCache!.Ranges
        .SelectMany(static range => range.Blocks).SelectMany(static block => block.Live)
        .Count(static entry => ulong.IsEvenInteger(VectorLayout.FiltersOf(entry.Term, 2)[1]));
}
