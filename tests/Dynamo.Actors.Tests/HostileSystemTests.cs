using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Dispatch.SysMsg;
using Akka.Event;
using Dynamo.Actors.Testing;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors.Tests;

/// <summary>Attacks by a hostile actor system that can reach a node's port and speaks Akka's protocol.</summary>
public sealed class HostileSystemTests : IAsyncLifetime
{
    private const string DefaultConfig = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = cluster
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        }
        """;

    // Every actor that a node has below /user, by its path.
    private static readonly string[] Actors =
    [
        "", "/link", "/replicas", "/lister", "/coordinator", "/handoff", "/anti-entropy", "/rehoming", "/reaper", "/cluster-join", "/ring", "/client",
        "/kv",
    ];

    private readonly LoopbackCluster _cluster = LoopbackCluster.Of(1);
    // Uses the nodes' system name, because Akka.Cluster ignores systems with another name.
    private readonly ActorSystem _attacker = ActorSystem.Create(AkkaSettings.SystemName, ConfigurationFactory.ParseString(DefaultConfig));

    /// <summary>An actor whose creation on a node would amount to remote code execution.</summary>
    public sealed class Intruder : UntypedActor
    {
        private static int _instances;

        public Intruder() => Interlocked.Increment(ref _instances);

        public static int Instances => _instances;

        protected override void OnReceive(object message)
        {
        }
    }

    public Task InitializeAsync() => _cluster.StartAll();

    public async Task DisposeAsync()
    {
        await _attacker.Terminate();
        await _cluster.DisposeAsync();
    }

    private ActorSystem Node => _cluster[1].ActorSystem;

    private string Address => _cluster[1].Address;

    [Fact]
    public async Task Cannot_stop_suspend_or_restart_any_actor_of_a_node()
    {
        var provider = ((ExtendedActorSystem)_attacker).Provider;
        var victims = Actors.Select(name => (IInternalActorRef)provider.ResolveActorRef($"{Address}/user/dynamo{name}")).ToList();
        foreach (var victim in victims)
        {
            victim.Tell(PoisonPill.Instance);
            victim.Tell(Kill.Instance);
            _attacker.ActorSelection(victim.Path).Tell(PoisonPill.Instance);
        }

        await WaitForDelivery();
        // A message that cannot be deserialized closes the association, so each attempt uses a new sender.
        var logLines = ListenToLog();
        foreach (var message in (ISystemMessage[])[new Suspend(), new Recreate(new InvalidOperationException("restart")), new Terminate()])
            foreach (var victim in victims)
            {
                logLines.Clear();
                using var another = ActorSystem.Create(AkkaSettings.SystemName, ConfigurationFactory.ParseString(DefaultConfig));
                var target = ((ExtendedActorSystem)another).Provider.ResolveActorRef(victim.Path.ToString());
                ((IInternalActorRef)target).SendSystemMessage(message);
                await Eventually(
                    $"{message} to {victim.Path} is rejected",
                    () => logLines.Any(static line => line.Contains("accepts no system messages")));
            }

        await AssertNodeServes();
        foreach (var name in Actors)
        {
            var path = $"/user/dynamo{name}";
            Assert.Equal(path, (await Node.ActorSelection(path).ResolveOne(WaitTimeout)).Path.ToStringWithoutAddress());
        }
    }

    [Fact]
    public async Task Cannot_start_an_actor_on_a_node()
    {
        var (address, logLines) = (Akka.Actor.Address.Parse(Address), ListenToLog());
        _attacker.ActorOf(Props.Create<Intruder>().WithDeploy(new Deploy(new RemoteScope(address))), "intruder");

        // The deployment's watch closes the association, which can lose any message that follows it.
        await Eventually(
            "the deployment is rejected",
            () => logLines.Any(static line => line.Contains("serializer with id [3]", StringComparison.Ordinal)));
        Assert.Equal(0, Intruder.Instances);
        await AssertNodeServes();
    }

    [Fact]
    public async Task Cannot_take_a_node_out_of_Akkas_cluster_by_a_command()
    {
        var cluster = Akka.Cluster.Cluster.Get(Node);
        await Eventually("the node is in a cluster", () => cluster.SelfMember.Status == MemberStatus.Up);
        var daemon = _attacker.ActorSelection($"{Address}/system/cluster/core/daemon");
        // The command classes are internal to Akka.
        foreach (var command in (string[])["Leave", "Down"])
        {
            var type = typeof(Akka.Cluster.Cluster).Assembly.GetType($"Akka.Cluster.ClusterUserAction+{command}", throwOnError: true)!;
            daemon.Tell(Activator.CreateInstance(type, Akka.Actor.Address.Parse(Address))!);
        }

        await WaitForDelivery();
        await AssertNodeServes();
        Assert.Equal(MemberStatus.Up, cluster.SelfMember.Status);
        Assert.False(cluster.IsTerminated);
    }

    private static TimeSpan WaitTimeout => TimeSpan.FromSeconds(60);

    // Messages between two systems arrive in order, so a reply from the gateway implies that the earlier ones have
    // arrived.
    private async Task WaitForDelivery()
    {
        var gateway = _attacker.ActorSelection(Address + ClientProtocol.GatewayPath);
        Assert.Equal("client", (await gateway.ResolveOne(WaitTimeout)).Path.Name);
    }

    private ConcurrentQueue<string> ListenToLog()
    {
        var lines = new ConcurrentQueue<string>();
        Node.EventStream.Subscribe(Node.ActorOf(Props.Create(() => new Listener(lines))), typeof(LogEvent));
        return lines;
    }

    private sealed class Listener(ConcurrentQueue<string> lines) : UntypedActor
    {
        protected override void OnReceive(object message) => lines.Enqueue($"{message} {(message as LogEvent)?.Cause}");
    }

    private async Task AssertNodeServes()
    {
        var put = new PutRequest(Key.Of("b", "k"), default, new Value { Body = "milk"u8.ToArray() }, PutOptions.None);
        Assert.IsType<Stored>(await _cluster[1].Execute(put).WaitAsync(WaitTimeout));
        Assert.Equal("", await _cluster[1].SetProperties("b", BucketProperties.Standard).WaitAsync(WaitTimeout));
    }
}
