using System.Text.Json;
using Dynamo.DynamoDb;
using static Dynamo.Simulation.SimulatedTime;
using static Dynamo.Simulation.Tables.GlobalTable;
using static Dynamo.Simulation.Tests.QuietRegions;

namespace Dynamo.Simulation.Tests;

/// <summary>The lag that an idle global table reports between its turns.</summary>
public sealed class IdleLagTests
{
    private static readonly SimulationEnvironment One = QuietTables.Of(1, partitions: 8);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_write_whose_signals_are_lost_shows_as_lag_until_it_is_replicated(bool isStatusSignalLost) =>
        Run([One, One], async r =>
        {
            await CreateIdleTable(r);
            await WithoutSignals(r.East, WriteAndWait);

            var status = r.East.DescribeReplicas();
            await (isStatusSignalLost ? WithoutSignals(r.East, () => status) : status);

            Assert.InRange(LagOf(await status), 10, 20);
            if (isStatusSignalLost) return;
            await r.East.Delay(10 * Second);
            Assert.Equal((1, 0), (await Count(r.West, Name), LagOf(await r.East.DescribeReplicas())));

            async Task WriteAndWait()
            {
                await Put(r.East, Name, 1);
                await r.East.Delay(10 * Second);
            }
        });

    [Fact]
    public void A_write_that_has_been_replicated_since_the_last_turn_shows_no_lag() => Run([One, One], async r =>
    {
        await CreateIdleTable(r);
        await Put(r.East, Name, 1);
        await r.UntilWestHas(1);
        await r.East.Delay(10 * Second);

        Assert.Equal(0, LagOf(await r.East.DescribeReplicas()));
    });

    private static double LagOf(JsonElement status) =>
        status.GetProperty("peers")[0].GetProperty("lag_seconds").GetDouble();

    private static async Task CreateIdleTable(QuietRegions r)
    {
        await r.Create(1);
        foreach (var store in new[] { ServiceOf(r.East).Store, ServiceOf(r.West).Store })
        {
            store.Limits = store.Limits with
            {
                IdleAfter = TimeSpan.FromSeconds(3),
                MinIdleCycle = TimeSpan.FromMinutes(4),
            };
        }

        await r.East.Delay(30 * Second);
    }

    // Each poll of the jobs registers the receivers again.
    private static async Task WithoutSignals(TableCluster region, Func<Task> action)
    {
        var mailbox = ServiceOf(region).Node.TableMailbox()!;
        var receivers = mailbox.Receivers;
        mailbox.Receivers = null;
        var running = action();
        for (; !running.IsCompleted; mailbox.Receivers = null) await region.Delay(Second / 100);
        await running;
        mailbox.Receivers = receivers;
    }
}
