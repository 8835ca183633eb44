using System.Text;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>Watches on nodes that are connected by Akka.Remote.</summary>
public sealed class WatchActorTests
{
    [Fact]
    public async Task A_cursor_survives_a_clean_restart_of_every_node()
    {
        await using var cluster = LoopbackCluster.Of(2);
        await cluster.StartAll();
        Assert.Equal("", await cluster[1].SetProperties("b", new BucketProperties { Watch = true }));
        await Eventually("both nodes have the property", () => cluster[2].View.PropertiesOf("b").Watch);
        var request = new WatchRequest("b", default, "", WatchRequest.DefaultWait);
        request = request with { Cursor = Assert.IsType<WatchPage>(await cluster[1].Execute(request)).Cursor };

        Assert.IsType<Stored>(await cluster[1].Execute(Put(Key.Of("b", "before"), "v")));
        await Task.WhenAll(cluster.Kill(1), cluster.Kill(2));
        await cluster.StartAll();
        Assert.IsType<Stored>(await cluster[2].Execute(Put(Key.Of("b", "after"), "v")));

        var keys = new SortedSet<string>(StringComparer.Ordinal);
        for (var polls = 0; keys.Count < 2 && polls < 10; polls++)
        {
            var page = Assert.IsType<WatchPage>(await cluster[2].Execute(request));
            Assert.False(page.IsReset);
            keys.UnionWith(page.Keys.Select(static key => Encoding.UTF8.GetString(key.Span)));
            request = request with { Cursor = page.Cursor };
        }

        Assert.Equal(["after", "before"], keys);
        await Eventually(
            "the events are counted", () => cluster[2].Counters()[CounterNames.WatchEvents] >= 2);
    }
}
