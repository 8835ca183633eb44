using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Watching;

/// <summary>Helpers that the watch tests share.</summary>
internal static class WatchedCluster
{
    public static readonly BucketProperties Watched = new() { Watch = true };

    /// <summary>Starts three embedded nodes on which the bucket "b" can be watched.</summary>
    public static async Task<EmbeddedCluster> Start()
    {
        var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 16 });
        await cluster.WhenConnected();
        Assert.Equal("", await cluster["node1"].Port.SetProperties("b", Watched));
        return cluster;
    }

    /// <summary>Returns the next event that satisfies a condition, since owners report a change repeatedly.</summary>
    public static async Task<T> Next<T>(this IAsyncEnumerator<T> events, Func<T, bool>? condition = null)
    {
        do Assert.True(await events.MoveNextAsync());
        while (condition?.Invoke(events.Current) == false);
        return events.Current;
    }
}
