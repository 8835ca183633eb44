using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Dynamo.Client;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Watches the public actor of a node process, from actor systems with Akka's stock transport.</summary>
[Trait("Speed", "Slow")]
public sealed class DeathWatchTests(ITestOutputHelper output)
{
    [UnixFact]
    public async Task A_watcher_loses_no_command_and_gets_Terminated_when_the_node_stops_or_dies()
    {
        await using var nodes = new NodeProcesses(output, 1, 0, "dynamo.cluster.partitions=8");
        using ActorSystem remote = Create("remote"), cluster = Create("cluster");

        var watches = await StartAndWatch(heartbeats: 15);
        Assert.Equal(0, await nodes.Terminate(0));
        foreach (var notice in await watches.WaitAsync(DefaultLimit))
            Assert.Equal((true, false), (notice.ExistenceConfirmed, notice.AddressTerminated));

        // The node acknowledges a watch after a second or two. Before that, Akka would report another cause.
        watches = await StartAndWatch(heartbeats: 8);
        await nodes.Kill(0);
        Assert.All(await watches.WaitAsync(DefaultLimit), static notice => Assert.True(notice.AddressTerminated));
        Assert.DoesNotContain("ERROR", nodes.Log);

        async Task<Task<Terminated[]>> StartAndWatch(int heartbeats)
        {
            nodes.Start(0);
            await nodes.WhenUp(0);
            var path = $"akka.tcp://dynamo@127.0.0.1:{nodes.RemotePort(0)}{DynamoRemote.Path}";
            return Task.WhenAll(await Task.WhenAll(Watch(remote, path, heartbeats), Watch(cluster, path, heartbeats)));
        }
    }

    private static ActorSystem Create(string provider) => ActorSystem.Create(
        "shop", ConfigurationFactory.ParseString($$"""
        akka { loglevel = DEBUG, stdout-loglevel = OFF, loggers = [], actor.provider = {{provider}} }
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        """).WithFallback(DynamoRemote.DefaultConfig()));

    // Sends commands until the watch has had some heartbeats. Without responses, it would fail after about twelve.
    private static async Task<Task<Terminated>> Watch(ActorSystem system, string path, int heartbeats)
    {
        Task<IActorRef> found = null!;
        await Eventually("the actor is found", async () =>
        {
            await Task.WhenAny(found = system.ActorSelection(path).ResolveOne(TimeSpan.FromSeconds(5)));
            return found.IsCompletedSuccessfully;
        });
        var node = await found;
        var ended = new TaskCompletionSource<Terminated>(TaskCreationOptions.RunContinuationsAsynchronously);
        var watcher = system.ActorOf(Props.Create(() => new Watcher(node, ended)));
        await Eventually("the node responds to heartbeats", async () =>
        {
            var reply = node.Ask<DynamoReply>(new Get("carts", "alice"), DefaultLimit);
            Assert.True(await Task.WhenAny(ended.Task, reply) == reply, "A healthy node was reported as terminated.");
            await reply;
            return await watcher.Ask<int>("count", DefaultLimit) >= heartbeats;
        });
        return ended.Task;
    }

    private sealed class Watcher : ReceiveActor
    {
        private int _heartbeats;

        public Watcher(IActorRef node, TaskCompletionSource<Terminated> ended)
        {
            Context.Watch(node);
            Context.System.EventStream.Subscribe(Self, typeof(Debug));
            Receive<Terminated>(ended.SetResult);
            Receive<Debug>(logged => _heartbeats += $"{logged.Message}".Contains("heartbeat rsp") ? 1 : 0);
            Receive<string>(_ => Sender.Tell(_heartbeats));
        }
    }
}
