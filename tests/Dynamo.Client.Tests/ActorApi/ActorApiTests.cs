using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Commands sent to real nodes by ActorSelection, by ClusterClient and through the client's actor.</summary>
public sealed class ActorApiTests(ActorApiCluster cluster) : IClassFixture<ActorApiCluster>
{
    public static TheoryData<Route> AllRoutes => [Route.Selection, Route.ClusterClient, Route.ClientActor];

    public static TheoryData<Route> RemoteRoutes => [Route.Selection, Route.ClusterClient];

    [Theory]
    [MemberData(nameof(AllRoutes))]
    public async Task Put_get_and_delete_work_with_contexts_and_options(Route route)
    {
        var get = new Get("life", $"{route}") { Tag = "read" };
        var missing = await cluster.Ask(route, get);
        Assert.Equal((get, true, null), (missing.Command, missing.IsSuccess, missing.Text));

        var put = new Put("life", $"{route}", "milk") { Tag = 7L };
        Assert.Equal(put, (await cluster.Ask(route, put)).Command);
        var read = await cluster.Ask(route, get);
        Assert.Equal(("milk", put.Value), (read.Text, read.Value));

        var options = new PutOptions { ReturnBody = true };
        var replace = new Put("life", $"{route}", "bread") { Context = read.Context, Options = options };
        var replaced = await cluster.Ask(route, replace);
        Assert.Equal("bread", replaced.Text);

        Assert.IsType<Stored>((await cluster.Ask(route, new Delete(get.Key) { Context = replaced.Context })).Outcome);
        Assert.IsType<NotFound>((await cluster.Ask(route, get)).Outcome);
        var invalid = get with { Options = new GetOptions { R = QuorumSize.Of(9) } };
        Assert.IsType<BadRequest>((await cluster.Ask(route, invalid)).Outcome);
    }

    [Theory]
    [MemberData(nameof(AllRoutes))]
    public void Commands_from_one_actor_run_in_order_for_each_key(Route route)
    {
        const int Keys = 25;
        var probe = cluster.Probe();
        for (var i = 0; i < Keys; i++)
        {
            var (text, counter) = (Key.Of("order", $"{route} {i}"), Key.Of("order", $"{route} counter {i}"));
            DynamoCommand[] commands =
            [
                new Put("order", text.NameText, "milk"), new Get(text), new Delete(text), new Get(text),
                new Increment(counter, 2), new Get(counter), new Increment(counter, 3), new Get(counter),
            ];
            foreach (var command in commands) cluster.Tell(route, command, probe);
        }

        var replies = Enumerable.Range(0, Keys * 8).Select(_ => probe.ExpectMsg<DynamoReply>()).ToList();
        foreach (var key in replies.GroupBy(static reply => reply.Command.Key))
        {
            var isCounter = key.Key.NameText.Contains("counter", StringComparison.Ordinal);
            string[] expected = isCounter
                ? ["Increment ", "Get 2", "Increment ", "Get 5"]
                : ["Put ", "Get milk", "Delete ", "Get "];
            Assert.All(key, static reply => Assert.True(reply.IsSuccess, reply.Outcome.Sentence));
            Assert.Equal(expected, key.Select(r => $"{r.Command.GetType().Name} {(isCounter ? r.Count : r.Text)}"));
        }
    }

    [Fact]
    public async Task A_receptionist_relays_commands_and_replies_to_and_from_other_nodes()
    {
        int[] nodes = [1, 2, 3];
        long[] before = [.. nodes.Select(Puts)];
        using var deadline = new CancellationTokenSource(ActorApiCluster.Timeout);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var i = 0; nodes.Count(node => Puts(node) > before[node - 1]) < 2; i++)
        {
            var reply = await cluster.AskAnyNode(new Put("relay", $"k{i}", "milk") { Tag = i });
            Assert.Equal((i, true), ((int)reply.Tag!, reply.IsSuccess));
            await poll.WaitForNextTickAsync(deadline.Token);
        }

        long Puts(int node) => cluster.Nodes[node].Counters()[CounterNames.NodePuts];
    }

    [Theory]
    [MemberData(nameof(RemoteRoutes))]
    public async Task An_oversized_command_is_rejected_with_TooLarge_and_its_copy_cannot_be_resent(Route route)
    {
        var reply = await cluster.Ask(route, new Put("large", $"command {route}", new byte[200_000]) { Tag = 5 });
        Assert.Contains("maximum-frame-size", Assert.IsType<TooLarge>(reply.Outcome).Reason, StringComparison.Ordinal);
        Assert.Equal(5, reply.Tag);
        Assert.IsType<BadRequest>((await cluster.Ask(route, reply.Command)).Outcome);
        Assert.IsType<BadRequest>((await cluster.Ask(Route.ClientActor, reply.Command)).Outcome);
        Assert.IsType<NotFound>((await cluster.Ask(route, new Get(reply.Command.Key))).Outcome);
    }

    [Theory]
    [MemberData(nameof(RemoteRoutes))]
    public async Task An_oversized_reply_becomes_TooLarge_unless_it_acknowledges_a_write(Route route)
    {
        var put = new Put("large", $"reply {route}", new byte[123_000]) { Options = new() { ReturnBody = true } };
        Assert.Equal(123_000, (await cluster.Ask(route, put)).Value!.Body.Length);
        Assert.Equal(123_000, (await cluster.Ask(route, new Get(put.Key))).Value!.Body.Length);

        var sibling = await cluster.Ask(route, put);
        Assert.IsType<Stored>(sibling.Outcome);
        Assert.True(sibling is { Siblings.IsEmpty: true, Context.IsEmpty: true });
        Assert.Contains("too large", Assert.Throws<InvalidOperationException>(() => sibling.Value).Message);
        Assert.IsType<TooLarge>((await cluster.Ask(route, new Get(put.Key))).Outcome);
        Assert.Equal(2, (await cluster.Ask(Route.ClientActor, new Get(put.Key))).Siblings.Length);
    }

    [Theory]
    [InlineData("32000b", 50_000)]
    [InlineData("1MiB", 200_000)]
    public async Task The_smaller_frame_size_of_sender_and_node_applies(string frameSize, int bytes)
    {
        var system = cluster.Application($"akka.remote.dot-netty.tcp.maximum-frame-size = {frameSize}");
        var node = system.ActorSelection(cluster.Nodes[1].Address + DynamoRemote.Path);
        var put = new Put("frames", frameSize, new byte[bytes]);
        Assert.IsType<TooLarge>((await node.Ask<DynamoReply>(put, ActorApiCluster.Timeout)).Outcome);
        Assert.IsType<Stored>((await cluster.Ask(Route.ClientActor, put)).Outcome);
        Assert.IsType<TooLarge>((await node.Ask<DynamoReply>(new Get(put.Key), ActorApiCluster.Timeout)).Outcome);
    }

    [Theory]
    [MemberData(nameof(AllRoutes))]
    public async Task An_object_tag_is_accepted_only_by_the_local_client(Route route)
    {
        var put = new Put("tags", $"{route}", "milk") { Tag = new Version(1, 2) };
        var reply = await cluster.Ask(route, put);
        var read = await cluster.Ask(route, new Get(put.Key));
        if (route == Route.ClientActor)
        {
            Assert.Same(put, reply.Command);
            Assert.Equal("milk", read.Text);
            return;
        }

        Assert.Contains("Tag", Assert.IsType<BadRequest>(reply.Outcome).Reason, StringComparison.Ordinal);
        Assert.IsType<NotFound>(read.Outcome);
    }
}
