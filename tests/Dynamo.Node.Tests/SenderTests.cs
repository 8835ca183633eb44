using Akka.Actor;
using Akka.Configuration;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Actor systems in this process, with Akka's stock transport, send to a node in another process.</summary>
[Trait("Speed", "Slow")]
public sealed class SenderTests(ITestOutputHelper output)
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
        "the path must be /user/dynamo/kv", "for /user/kv. Send commands to akka.tcp://dynamo@127.0.0.1:{0}/user/dynamo/kv")]
    public async Task A_mistake_is_named_to_the_sender_and_once_in_the_log(
        string mistake, string path, Type exception, string error, string? warning)
    {
        await using var nodes = await Start();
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

        var thrown = await Assert.ThrowsAsync(exception, () => DynamoRemote.ResolveAsync(system, address, DefaultLimit));
        Assert.Contains(Fill(error), thrown.Message);

        // The log is in order, so this later warning shows that it is complete.
        using var correct = ActorSystem.Create("shop", Complete);
        (await DynamoRemote.ResolveAsync(correct, Fill("127.0.0.1:{0}"), DefaultLimit)).Tell("hello");
        await nodes.WhenLogged(0, "Dropped a message of type String");
        Assert.Equal(warning is null ? 1 : 2, nodes.Log.Split('\n').Count(static line => line.Contains("sender_mistake")));

        string Fill(string text) => string.Format(null, text, nodes.RemotePort(0), new Uri(nodes.Url(0)).Port);
    }

    [Fact]
    public async Task The_resolved_actor_applies_each_command_once_and_outlasts_a_restart()
    {
        await using var nodes = await Start();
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
        Assert.DoesNotContain("sender_mistake", nodes.Log);
    }

    private async Task<NodeProcesses> Start()
    {
        var nodes = new NodeProcesses(output, 1);
        nodes.Start(0, NodeApi.QuickStart);
        await nodes.WhenUp(0);
        return nodes;
    }
}
