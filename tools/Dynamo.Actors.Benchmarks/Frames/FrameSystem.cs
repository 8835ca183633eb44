using Akka.Actor;
using Akka.Configuration;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Frames;

/// <summary>Creates the baseline's actor systems, which use Akka.Remote with default settings.</summary>
internal static class FrameSystem
{
    /// <summary>The names of the actor system and of the actor that receives client requests.</summary>
    public const string Name = "bench", Front = "front";

    private const string Remote = """
        akka {
          loglevel = ERROR
          actor {
            provider = remote
            serializers.frame = "Dynamo.Actors.Benchmarks.Frames.FrameSerializer, Dynamo.Actors.Benchmarks"
            serialization-bindings { "Dynamo.Actors.Benchmarks.Frames.Frame, Dynamo.Actors.Benchmarks" = frame }
          }
          remote.dot-netty.tcp.hostname = "127.0.0.1"
        }
        """;

    /// <summary>Starts a system on a loopback port (0 picks a free one).</summary>
    public static ActorSystem Start(long port) => ActorSystem.Create(
        Name, ConfigurationFactory.ParseString($"akka.remote.dot-netty.tcp.port = {port}")
            .WithFallback(ConfigurationFactory.ParseString(Remote)));

    /// <summary>Returns a reference to a top-level actor of a remote system.</summary>
    public static IActorRef At(ActorSystem system, string hostAndPort, string actor) =>
        ((ExtendedActorSystem)system).Provider.ResolveActorRef($"akka.tcp://{Name}@{hostAndPort}/user/{actor}");

    /// <summary>Waits until a remote actor responds, which also establishes the connection.</summary>
    public static async Task Connect(ActorSystem system, string hostAndPort, string actor) =>
        await system.ActorSelection($"akka.tcp://{Name}@{hostAndPort}/user/{actor}").ResolveOne(TimeSpan.FromSeconds(30));

    /// <summary>Prints "ready" and waits until standard input is closed.</summary>
    public static async Task<int> Serve()
    {
        Console.WriteLine("ready");
        while (await Console.In.ReadLineAsync() is not null)
        {
        }

        return 0;
    }

    /// <summary>Runs a load against baseline nodes and prints the report.</summary>
    public static async Task<int> Drive(string program, Arguments arguments)
    {
        var plan = LoadPlan.Read(arguments);
        if (plan.ValueBytes > Frame.MaxValue) throw new UsageException($"--value-bytes is {plan.ValueBytes}; a frame holds {Frame.MaxValue}.");
        var nodes = arguments.List("--nodes");
        using var system = Start(0);
        foreach (var node in nodes) await Connect(system, node, Front);
        var done = new TaskCompletionSource<LoadReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new FrameClient(plan, program, done, nodes.Select(n => At(system, n, Front)).ToList())));
        Console.WriteLine((await done.Task).ToJson());
        return 0;
    }
}
