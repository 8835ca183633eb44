using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Remote;
using Akka.Remote.Transport;
using Dynamo.Coordination;
using Dynamo.Embedded;
using static Dynamo.Actors.Testing.LoopbackCluster;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>An Akka.NET cluster singleton that is guarded by the lease.</summary>
[Trait("Speed", "Slow")]
public sealed class SingletonLeaseTests(ConsistentCluster shared) : IClassFixture<ConsistentCluster>
{
    private static readonly Config Settings = ConfigurationFactory.ParseString($$"""
        akka.loglevel = OFF
        akka.actor.provider = cluster
        akka.coordinated-shutdown.run-by-actor-system-terminate = off
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, applied-adapters = [trttl] }
        akka.remote.flush-wait-on-shutdown = 100ms
        akka.cluster {
          downing-provider-class = ""
          gossip-interval = 100ms
          leader-actions-interval = 100ms
          unreachable-nodes-reaper-interval = 100ms
          periodic-tasks-initial-delay = 100ms
          failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 1s }
          singleton { use-lease = "dynamo.lease", lease-retry-interval = 100ms }
        }
        dynamo.lease {
          lease-class = "{{typeof(ObservedLease).AssemblyQualifiedName}}"
          bucket-type = {{ConsistentCluster.Type}}
          heartbeat-timeout = 6s
          heartbeat-interval = 300ms
        }
        """).WithFallback(DynamoLease.DefaultConfig()).WithFallback(ClusterSingleton.DefaultConfig());

    [Fact]
    public async Task The_singleton_is_never_active_on_both_sides_of_a_partition()
    {
        var events = new ConcurrentQueue<string>();
        await using var leftClient = shared.Cluster.Connect("node1");
        await using var rightClient = shared.Cluster.Connect("node2");
        using var left = Start("left", leftClient, events);
        using var right = Start("right", rightClient, events);
        var (leftNode, rightNode) = (Cluster.Get(left), Cluster.Get(right));
        leftNode.Join(leftNode.SelfAddress);
        await Eventually("the singleton starts", () => !events.IsEmpty);
        rightNode.Join(leftNode.SelfAddress);
        await Eventually("the second member is up", () => rightNode.SelfMember.Status == MemberStatus.Up);

        // Each side downs the other, so each becomes a cluster of its own and tries to run the singleton.
        await Blackhole(left, rightNode.SelfAddress);
        await Blackhole(right, leftNode.SelfAddress);
        await Eventually(
            "each member finds the other unreachable",
            () => leftNode.State.Unreachable.Count == 1 && rightNode.State.Unreachable.Count == 1);
        leftNode.Down(rightNode.SelfAddress);
        rightNode.Down(leftNode.SelfAddress);
        await Eventually("the right side requests the lease", () => ObservedLease.Denials >= 3 || events.Count > 1);
        Assert.Equal(["left started"], events);

        // Now the holder is on the minority side of the store too.
        shared.Cluster.Partition(["node1"], ["node2", "node3"]);
        await Eventually("the right side takes over", () => events.Contains("right started"));
        Assert.Equal(["left started", "left stopped", "right started"], events);
    }

    private static ActorSystem Start(string side, IDynamoClient client, ConcurrentQueue<string> events)
    {
        var system = ActorSystem.Create("shop", Settings);
        DynamoLease.UseClient(system, client);
        var singleton = Props.Create(() => new Singleton(side, events));
        system.ActorOf(
            ClusterSingletonManager.Props(singleton, PoisonPill.Instance, ClusterSingletonManagerSettings.Create(system)),
            "billing");
        return system;
    }

    private static async Task Blackhole(ActorSystem from, Address to)
    {
        var transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)from).Provider).Transport;
        var drop = new SetThrottle(to, ThrottleTransportAdapter.Direction.Both, Akka.Remote.Transport.Blackhole.Instance);
        Assert.True(await transport.ManagementCommand(drop));
    }

    /// <summary>A <see cref="DynamoLease"/> that counts how often it was denied.</summary>
    public sealed class ObservedLease(LeaseSettings settings, ExtendedActorSystem system) : Lease(settings)
    {
        private static int s_denials;
        private readonly DynamoLease _lease = new(settings, system);

        public static int Denials => Volatile.Read(ref s_denials);

        public override Task<bool> Acquire() => _lease.Acquire();

        public override async Task<bool> Acquire(Action<Exception?>? leaseLostCallback)
        {
            var isAcquired = await _lease.Acquire(leaseLostCallback);
            if (!isAcquired) Interlocked.Increment(ref s_denials);
            return isAcquired;
        }

        public override Task<bool> Release() => _lease.Release();

        public override bool CheckLease() => _lease.CheckLease();
    }

    private sealed class Singleton(string side, ConcurrentQueue<string> events) : UntypedActor
    {
        protected override void PreStart() => events.Enqueue($"{side} started");

        protected override void PostStop() => events.Enqueue($"{side} stopped");

        protected override void OnReceive(object message) => Unhandled(message);
    }
}
