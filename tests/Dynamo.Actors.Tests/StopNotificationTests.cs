using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Configuration;
using Akka.Dispatch.SysMsg;
using Dynamo.Actors.Testing;
using Dynamo.Client;

namespace Dynamo.Actors.Tests;

/// <summary>The notification of remote watchers when a node stops.</summary>
public sealed class StopNotificationTests
{
    [Fact]
    public async Task A_watcher_is_notified_although_the_public_actors_thread_stalls_until_remoting_has_stopped()
    {
        await using var cluster = LoopbackCluster.Of(1);
        // Remoting needs another thread beside the stalled one.
        cluster.Hocon = "akka.actor.dynamo-requests.threads-per-core = 2";
        await cluster.StartAll();
        var node = cluster[1].ActorSystem;
        var local = (IInternalActorRef)await node.ActorSelection(DynamoRemote.Path).ResolveOne(DefaultLimit);
        local.SendSystemMessage(new Watch(local, new StallingWatcher(node)));

        using var shop = ActorSystem.Create("shop", ConfigurationFactory.ParseString("""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            """).WithFallback(DynamoRemote.DefaultConfig()));
        var kv = await shop.ActorSelection(cluster[1].Address + DynamoRemote.Path).ResolveOne(DefaultLimit);
        var ended = new TaskCompletionSource<Terminated>(TaskCreationOptions.RunContinuationsAsynchronously);
        var watcher = shop.ActorOf((actor, context) =>
        {
            context.Watch(kv);
            actor.Receive<Terminated>((notice, _) => ended.SetResult(notice));
        });

        // Each request queues behind the watch, so the last response proves that the node has received the watch.
        await watcher.Ask<ActorIdentity>(new Identify(1), DefaultLimit);
        await shop.ActorSelection("/system/remote-watcher").ResolveOne(DefaultLimit);
        await kv.Ask<DynamoReply>(new Get("carts", "alice"), DefaultLimit);

        await cluster.Kill(1);

        // ExistenceConfirmed may be false for so recent a watch, whose acknowledgement races with the stop.
        Assert.False((await ended.Task.WaitAsync(DefaultLimit)).AddressTerminated);
    }

    /// <summary>Blocks the thread that notifies it, and so the later watchers, until a system has terminated.</summary>
    private sealed class StallingWatcher(ActorSystem system) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(new Address("akka", "stalling"));

        public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

        public override bool IsLocal => false;

        public override void SendSystemMessage(ISystemMessage message) => system.WhenTerminated.Wait(DefaultLimit);
    }
}
