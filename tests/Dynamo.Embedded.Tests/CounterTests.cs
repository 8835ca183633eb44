using Dynamo.Core;
using Xunit.Abstractions;

namespace Dynamo.Embedded.Tests;

/// <summary>Counters with on-disk storage and HTTP, during partitions and node failures.</summary>
public class CounterTests(ITestOutputHelper output)
{
    private static CancellationToken Deadline => new CancellationTokenSource(DefaultLimit).Token;

    [Fact]
    public async Task Increments_on_both_sides_of_a_partition_converge_to_their_sum()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 3, HttpPort = 0 });
        var w1 = new PutOptions { W = QuorumSize.One };
        Assert.IsType<Stored>(await cluster["node1"].Increment("visits", "home", 5));
        cluster.Partition(["node1"], ["node2", "node3"]);
        for (var i = 0; i < 10; i++)
        {
            Assert.IsType<Stored>(await cluster["node1"].Increment("visits", "home", 10, w1));
            Assert.IsType<Stored>(await cluster["node2"].Increment("visits", "home", -1, w1));
        }

        cluster.Heal();
        using var http = new HttpClient();
        foreach (var node in cluster.Nodes)
            await Eventually(async () =>
                await http.GetStringAsync(new Uri($"{node.Url}/buckets/visits/counters/home"), Deadline) == "95");
    }

    [Fact]
    public async Task Acknowledged_increments_are_counted_exactly_once_across_kills_and_restarts()
    {
        const int workers = 8, each = 150;
        using var folder = new TempFolder();
        await using var cluster = EmbeddedCluster.Start(new EmbeddedOptions { Nodes = 5, DataFolder = folder.Path });
        long acknowledged = 0, indeterminate = 0, done = 0;
        var work = Enumerable.Range(0, workers).Select(worker => Task.Run(async () =>
        {
            for (var i = 0; i < each; i++)
            {
                var node = cluster.Nodes[(worker + i) % 5];
                var outcome = await node.Increment("visits", "home", 1, new PutOptions { Timeout = TimeSpan.FromSeconds(2) });
                if (outcome is Stored) Interlocked.Increment(ref acknowledged);
                else if (outcome is TimedOut { MayTakeEffect: true } or Unavailable { MayTakeEffect: true })
                    Interlocked.Increment(ref indeterminate);
                Interlocked.Increment(ref done);
            }
        })).ToArray();
        foreach (var name in new[] { "node3", "node1", "node5" })
        {
            var before = Interlocked.Read(ref done);
            await Passed(before + 100);
            cluster.Kill(name);
            await Passed(before + 250);
            cluster.Restart(name);
        }

        await Task.WhenAll(work);
        await cluster.WhenConnected();
        await Eventually(async () =>
        {
            var hints = 0L;
            foreach (var node in cluster.Nodes) hints += (await node.Port.Status()).Hints.Values.Sum();
            return hints == 0;
        });
        var read = Assert.IsType<Found>(await cluster["node2"].Get("visits", "home", new GetOptions { R = QuorumSize.All }));
        var value = (long)Counter.ValueOf(read.Siblings)!;
        output.WriteLine($"{acknowledged} acknowledged, {indeterminate} indeterminate, {value} counted in {read.Siblings.Length} entries");
        Assert.InRange(value, acknowledged, acknowledged + indeterminate);
        Assert.True(acknowledged > workers * each / 2, $"only {acknowledged} were acknowledged");

        Task Passed(long count) =>
            Eventually(() => Interlocked.Read(ref done) >= count || work.All(static w => w.IsCompleted));
    }
}
