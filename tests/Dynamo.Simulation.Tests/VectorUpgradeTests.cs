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

            await FinalizeUpgrade(tables);
            for (var i = 0; i < 200; i++)
            {
                Assert.True(await clients.Search(InRange, 3));
                await tables.Cluster.Delay(SimulatedTime.Second / 10);
            }

            return NumberTerms(tables);
        }
    }

    [Fact]
    public void An_offsite_restore_writes_the_terms_of_the_current_level()
    {
        var journal = new RunJournal();
        var environment = QuietTables.Of(nodes: 3) with { FinalizesWithin = TimeSpan.FromMinutes(30) };
        Assert.Equal(Keys, QuietTables.Run(environment, Restore, sweeps: true));

        async Task<int> Restore(QuietTables tables)
        {
            tables.Cluster.Bucket = new SimulatedBucket(tables.Cluster);
            foreach (var node in tables.Simulator.Nodes)
            {
                tables.Simulator.Kill(node);
                tables.Simulator.Start(node);
            }

            var clients = new VectorClients(tables.Cluster, journal);
            var offsite = new OffsiteOperator(tables.Cluster, journal);
            await clients.Create();
            for (var key = 0; key < Keys; key++) await tables.Until(() => clients.Write([(key, new Point(key, 1))]));
            await offsite.Protect();
            await tables.Cluster.Insist("StopOffsite", new { });
            await offsite.DeleteTables();
            await FinalizeUpgrade(tables);
            Assert.Null((await offsite.Restore(null, DateTimeOffset.MaxValue)).Error);
            await tables.Until(() => clients.Search(InRange, 3));
            return NumberTerms(tables);
        }
    }

    private static async Task FinalizeUpgrade(QuietTables tables)
    {
        var finalized = new TaskCompletionSource<Outcome?>();
        tables.Simulator.Upgrade!.Request(tables.Simulator.Nodes[0], finalized.SetResult);
        Assert.IsType<Finalized>(await finalized.Task);
    }

    private static int NumberTerms(QuietTables tables) => tables.Simulator.Nodes[0].Machine!.VectorCache!.Ranges
        .SelectMany(static range => range.Blocks).SelectMany(static block => block.Live)
        .Count(static entry => ulong.IsEvenInteger(VectorLayout.FiltersOf(entry.Term, 2)[1]));
}
