using Akka.Cluster;
using Dynamo.Actors.Testing;
using Dynamo.Core;

namespace Dynamo.Actors.Tests;

/// <summary>Nodes in disjoint Akka clusters still form one Dynamo cluster. Section 4.8.3 of the paper.</summary>
public sealed class IslandTests
{
    [Fact]
    public async Task Nodes_in_disjoint_Akka_clusters_serve_requests_together_and_detect_failures()
    {
        await using var cluster = LoopbackCluster.Of(3);
        foreach (var number in (int[])[1, 2, 3])
        {
            // A node that is its own seed forms a separate Akka cluster.
            var own = cluster.Endpoints[LoopbackCluster.Name(number)];
            cluster.Hocon = $"akka.cluster.seed-nodes = [\"akka.tcp://{AkkaSettings.SystemName}@{own.Host}:{own.Port}\"]";
            await cluster.Start(number);
        }

        await cluster.UntilRunningNodesAreConnected();
        await Eventually("each node is alone in Akka's cluster", () => AkkaClusterSizes().SequenceEqual([1, 1, 1]));
        var all = new PutOptions { W = QuorumSize.All, PW = QuorumSize.All };
        Assert.IsType<Stored>(await cluster[1].Execute(new PutRequest(Key.Of("b", "k"), default, new Value(), all)));

        await cluster.Kill(3);
        await cluster.UntilRunningNodesAreConnected();
        Assert.IsType<Found>(await cluster[2].Execute(new GetRequest(Key.Of("b", "k"), GetOptions.None)));
        Assert.False(cluster[1].View.IsReachable(LoopbackCluster.Name(3)));

        IEnumerable<int> AkkaClusterSizes() => Enumerable.Range(1, 3).Select(n => Cluster.Get(cluster[n].ActorSystem).State.Members.Count);
    }
}
