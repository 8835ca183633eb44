using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Actor systems in this process, with Akka's stock transport, send to a node in another process.</summary>
[Trait("Speed", "Slow")]
public sealed class SenderTests(SenderTests.Target target) : IClassFixture<SenderTests.Target>
{
    private static readonly Put Milk = new("carts", "alice", "milk");

    private static readonly Config Remote = ConfigurationFactory.ParseString("""
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
        akka.remote { retry-gate-closed-for = 200ms, dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }
        """);

    private static readonly Config Complete = Remote.WithFallback(DynamoRemote.DefaultConfig());

    [Theory]
    [InlineData("no DefaultConfig", "dynamo@127.0.0.1:{0}/user/dynamo/kv", typeof(ConfigurationException),
        "WithFallback(DynamoRemote.DefaultConfig())", "add DynamoRemote.DefaultConfig() to the sender's configuration")]
    [InlineData("local provider", "dynamo@127.0.0.1:{0}/user/dynamo/kv", typeof(ConfigurationException),
        "Set akka.actor.provider to remote", null)]
    [InlineData("system name", "Dynamo@127.0.0.1:{0}/user/dynamo/kv", typeof(ArgumentException),
        "is named dynamo, in lower case", "for akka.tcp://Dynamo@127.0.0.1:{0}, because this node's address is")]
    [InlineData("localhost", "dynamo@localhost:{0}/user/dynamo/kv", typeof(ActorNotFoundException),
        "own address is akka.tcp://dynamo@127.0.0.1:{0}", "for akka.tcp://dynamo@localhost:{0}, because this node's")]
    [InlineData("HTTP port", "dynamo@127.0.0.1:{1}/user/dynamo/kv", typeof(ActorNotFoundException),
        "it is an HTTP port", "An actor system has connected to the HTTP port")]
    [InlineData("path", "dynamo@127.0.0.1:{0}/user/kv", typeof(ArgumentException),
        "the path must be /user/dynamo/kv",
        "for /user/kv. Send commands to akka.tcp://dynamo@127.0.0.1:{0}/user/dynamo/kv")]
    public async Task A_mistake_is_named_to_the_sender_and_once_in_the_log(
        string mistake, string path, Type exception, string error, string? warning)
    {
        var nodes = target.Nodes;
        using var system = ActorSystem.Create("shop", mistake switch
        {
            "no DefaultConfig" => Remote,
            "local provider" => ConfigurationFactory.ParseString("akka.actor.provider = local").WithFallback(Complete),
            _ => Complete,
        });
        var address = $"akka.tcp://{Fill(path)}";
        if (warning is not null)
        {
            await Eventually("the node has warned", () =>
            {
                for (var i = 0; i < 3; i++) system.ActorSelection(address).Tell(Milk);
                return nodes.Log.Contains(Fill(warning));
            });
        }

        var thrown =
            await Assert.ThrowsAsync(exception, () => DynamoRemote.ResolveAsync(system, address, DefaultLimit));
        Assert.Contains(Fill(error), thrown.Message);
        if (warning is null) return;

        // A slow machine may take the minute after which the warning is repeated.
        var times = nodes.Log.Split('\n').Where(line => line.Contains(Fill(warning)))
            .Select(static line => DateTimeOffset.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture)).ToList();
        Assert.DoesNotContain(times.Zip(times.Skip(1)), static pair => (pair.Second - pair.First).TotalSeconds < 30);

        string Fill(string text) => string.Format(null, text, nodes.RemotePort(0), new Uri(nodes.Url(0)).Port);
    }

    [Fact]
    public async Task The_resolved_actor_serves_commands_and_outlasts_a_restart()
    {
        var nodes = target.Nodes;
        using var system = ActorSystem.Create("shop", Complete);
        var closed = await Assert.ThrowsAsync<ActorNotFoundException>(
            () => DynamoRemote.ResolveAsync(system, $"127.0.0.1:{FreePorts.Next(1)[0]}", DefaultLimit));
        Assert.Contains("that the node is running", closed.Message);

        var node = await DynamoRemote.ResolveAsync(system, $"127.0.0.1:{nodes.RemotePort(0)}", DefaultLimit);
        Assert.IsType<Stored>((await node.Ask<DynamoReply>(Milk, DefaultLimit)).Outcome);
        await nodes.Kill(0);
        nodes.Start(0, NodeApi.QuickStart);
        await nodes.WhenUp(0);
        Task<DynamoReply> read = null!;
        await Eventually("the restarted node replies", async () =>
        {
            await Task.WhenAny(read = node.Ask<DynamoReply>(new Get("carts", "alice"), TimeSpan.FromSeconds(1)));
            return read.IsCompletedSuccessfully && (await read).IsSuccess;
        });
        Assert.Single((await read).Siblings);

        node.Tell("hello");
        await nodes.WhenLogged(0, "Dropped a message of type String");
    }

    /// <summary>The node that the tests share.</summary>
    public sealed class Target : IAsyncLifetime, ITestOutputHelper
    {
        public NodeProcesses Nodes => field ??= new(this, 1);

        public Task InitializeAsync()
        {
            Nodes.Start(0, NodeApi.QuickStart);
            return Nodes.WhenUp(0);
        }

        public Task DisposeAsync() => Nodes.DisposeAsync().AsTask();

        public void WriteLine(string message) => Console.WriteLine(message);

        public void WriteLine(string format, params object[] args) => Console.WriteLine(format, args);
    }
}
