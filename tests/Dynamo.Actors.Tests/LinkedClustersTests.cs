using Akka.Actor;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using Dynamo.Platform;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>Two clusters of real nodes, linked over the connections that clients have.</summary>
public sealed class LinkedClustersTests
{
    private const ulong Id = 0x1234_5678_9ABC_DEF0;

    [Fact]
    public async Task What_is_written_in_one_cluster_is_read_in_the_other_and_its_context_replaces_it_there()
    {
        await using var here = LoopbackCluster.Of(3, "here");
        await using var there = LoopbackCluster.Of(2, "there");
        await Task.WhenAll(here.StartAll(), there.StartAll());
        var before = Key.Of("b", "before");
        Assert.IsType<Stored>(await there[1].Execute(Put(before, "old")));
        await Link(here, there);

        for (var i = 0; i < 20; i++)
        {
            var key = Key.Of("b", $"k{i}");
            var (near, far) = i % 2 == 0 ? (here, there) : (there, here);
            var stored = Assert.IsType<Stored>(await near[1].Execute(Put(key, $"v{i}")));
            await Shows(far[2], key, $"v{i}");
            Assert.IsType<Stored>(await far[1].Execute(Put(key, "next", stored.Context)));
            await Shows(near[2], key, "next");
        }

        await Shows(here[3], before, "old");
        // Longer than a frame.
        var longest = new string('x', 1 << 20);
        Assert.IsType<Stored>(await there[2].Execute(Put(before, longest, Assert.IsType<Found>(await there[1].Execute(Get(before))).Context)));
        await Shows(here[2], before, longest);
    }

    [Fact]
    public async Task A_cluster_that_has_ended_and_comes_back_gets_what_it_missed_and_only_then_tombstones_go()
    {
        await using var here = LoopbackCluster.Of(2, "here");
        await using var there = LoopbackCluster.Of(1, "there");
        await Task.WhenAll(here.StartAll(), there.StartAll());
        await Link(here, there);
        var (kept, deleted) = (Key.Of("b", "kept"), Key.Of("b", "deleted"));
        var stored = Assert.IsType<Stored>(await here[1].Execute(Put(deleted, "v")));
        await Shows(there[1], deleted, "v");

        await there.Kill(1);
        await LoopbackCluster.Until(() => here[1].Link is { Progress.Problem: { Length: > 0 } }, "the link's trouble is told");
        Assert.IsType<Stored>(await here[2].Execute(new DeleteRequest(deleted, stored.Context, PutOptions.None, GetOptions.None)));
        Assert.IsType<Stored>(await here[2].Execute(Put(kept, "v")));
        await LoopbackCluster.Until(() => here[1].Link.Behind + here[2].Link.Behind > TimeSpan.Zero, "it is told how far the other cluster is behind");
        Assert.Equal(0, here[1].Counters()[CounterNames.Reaped] + here[2].Counters()[CounterNames.Reaped]);

        await there.Start(1);
        await Shows(there[1], kept, "v");
        await LoopbackCluster.Until(
            () => new[] { here.StoreOf(1), here.StoreOf(2), there.StoreOf(1) }.All(static store => store.Counts() is { Records: 1, Tombstones: 0 }), "the tombstones have gone everywhere");
        Assert.IsType<NotFound>(await there[1].Execute(Get(deleted)));
        await LoopbackCluster.Until(() => here[1].Link is { Progress: { Problem: "", Keys: 0 }, Behind.Ticks: 0 }, "all is well");
    }

    [Fact]
    public async Task One_side_that_reaches_the_other_is_enough_and_a_key_is_needed_to_be_heard()
    {
        await using var here = LoopbackCluster.Of(2, "here");
        await using var there = LoopbackCluster.Of(2, "there");
        await Task.WhenAll(here.StartAll(), there.StartAll());
        // Who has another number is no part of it.
        await Link(there, here, "near", dials: false);
        await Link(here, there, "far", id: Id + 1);
        await LoopbackCluster.Until(() => there[1].Counters()[CounterNames.InputsRefused] > 0, "a stranger is refused");
        Assert.Null(here[1].View.Abroad);
        Assert.Equal("", await here[1].Stage(new MembershipChange.Unlink("far", At), force: false));
        Assert.Equal("", (await here[1].Commit(static _ => ""))!.Item2);

        await Link(here, there, "far", force: true);
        var key = Key.Of("b", "k");
        var stored = Assert.IsType<Stored>(await there[1].Execute(Put(key, "v")));
        await Shows(here[2], key, "v");
        Assert.IsType<Stored>(await here[1].Execute(Put(key, "next", stored.Context)));
        await Shows(there[2], key, "next");
    }

    [Fact]
    public async Task Linked_clusters_speak_TLS_as_their_nodes_do()
    {
        var folder = Directory.CreateTempSubdirectory("dynamo-link-tls-").FullName;
        try
        {
            DevelopmentCertificates.Create(new CertificateOptions { Folder = folder, Hosts = ["localhost"], Password = "secret" }, DateTimeOffset.UtcNow);
            var tls = "akka.remote.dot-netty.tcp { enable-ssl = on, ssl { suppress-validation = on, require-mutual-authentication = on, certificate { path = "
                + $"\"{DevelopmentCertificates.NodeFile(folder, "node")}\", password = secret }} }} }}\n";
            await using var here = LoopbackCluster.Of(1, "here");
            await using var there = LoopbackCluster.Of(1, "there");
            (here.Hocon, there.Hocon) = (tls, tls);
            await Task.WhenAll(here.StartAll(), there.StartAll());
            Assert.StartsWith("akka.ssl.tcp://", here[1].Address, StringComparison.Ordinal);
            await Link(here, there);
            Assert.IsType<Stored>(await here[1].Execute(Put(Key.Of("b", "k"), "v")));
            await Shows(there[1], Key.Of("b", "k"), "v");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task What_keeps_nodes_from_being_reached_is_told()
    {
        await using var here = LoopbackCluster.Of(1, "here");
        await using var other = LoopbackCluster.Of(1, "other");
        await using var absent = LoopbackCluster.Of(1, "absent");
        await Task.WhenAll(here.StartAll(), other.StartAll());
        await Link(here, absent, "far");
        await LoopbackCluster.Until(() => here[1].Link.Progress?.Problem.Contains("refused", StringComparison.OrdinalIgnoreCase) == true, "nobody listens there");
        // Another cluster has taken the place.
        await other.Kill(1);
        other.Endpoints = absent.Endpoints;
        await other.Start(1);
        await LoopbackCluster.Until(
            () => here[1].Link.Progress?.Problem.Contains("The cluster other answers there, and it is not the linked one.", StringComparison.Ordinal) == true, "another cluster answers there");
    }

    [Fact]
    public async Task Contexts_of_a_cluster_with_a_key_of_its_own_are_good_at_a_node_that_starts_when_that_cluster_has_gone()
    {
        await using var here = LoopbackCluster.Of(1, "here");
        await using var there = LoopbackCluster.Of(1, "there");
        here.Options = static options => options with { ClusterKey = "of here" };
        there.Options = static options => options with { ClusterKey = "of there" };
        await Task.WhenAll(here.StartAll(), there.StartAll());
        await Link(here, there);
        var key = Key.Of("b", "k");
        var stored = Assert.IsType<Stored>(await there[1].Execute(Put(key, "v")));
        await Shows(here[1], key, "v");
        var (set, members) = (Key.OfData(TypedBucket.Default, "b", "s"), DataPath.Root(DataKind.Set));
        Assert.IsType<Stored>(await there[1].Execute(new DataUpdate(DataKind.Set).Add(members, "e"u8).ToRequest(set, default, PutOptions.None)));
        var seen = Assert.IsType<Found>(await there[1].Execute(Get(set)));
        await there.Kill(1);
        await here.Kill(1);
        await here.Start(1);
        Assert.IsType<Stored>(await here[1].Execute(Put(key, "next", stored.Context)));
        await Shows(here[1], key, "next");
        Assert.IsType<Stored>(await here[1].Execute(new DataUpdate(DataKind.Set).Remove(members, "e"u8).ToRequest(set, seen.Context, PutOptions.None)));
    }

    [Fact]
    public async Task Settings_on_both_sides_make_a_link_once()
    {
        await using var here = LoopbackCluster.Of(2, "here");
        await using var there = LoopbackCluster.Of(1, "there");
        here.Options = options => options with { Link = Setting("far", there) };
        there.Options = options => options with { Link = Setting("near", here) };
        await here.StartAll();
        var key = Key.Of("b", "k");
        Assert.IsType<Stored>(await here[2].Execute(Put(key, "v")));
        await there.StartAll();
        await Shows(there[1], key, "v");

        Assert.Equal("", await there[1].Stage(new MembershipChange.Unlink("near", At), force: false));
        Assert.Equal("", (await there[1].Commit(static _ => ""))!.Item2);
        await LoopbackCluster.Until(() => there[1].View.Rings!.AnyLink is null, "the link has ended");
        await there.Kill(1);
        await there.Start(1);
        var maker = there[1].ActorSystem.ActorSelection("/user/dynamo/link-maker");
        await LoopbackCluster.Until(
            () => maker.Ask<ActorIdentity>(new Identify(0), TimeSpan.FromMinutes(1)).GetAwaiter().GetResult().Subject is null, "the node has seen that it had the link");
        Assert.Null(there[1].View.Rings!.AnyLink);

        static LinkSetting? Setting(string name, LoopbackCluster with) => Configured(
            $"dynamo.link.name={name}", $"dynamo.link.nodes=\"127.0.0.1:{with.Endpoints[LoopbackCluster.Name(1)].Port}\"", "dynamo.link.key=what both sides know").Node.Link;
    }

    [Theory]
    [InlineData("", "fra1", "sixteen characters", "dynamo.link.name is \"\"")]
    [InlineData("far", "fra1", "short", "dynamo.link.key has 5 characters")]
    [InlineData("far", "fra1:port", "sixteen characters", "dynamo.link.nodes has \"fra1:port\"")]
    [InlineData("far", "http://fra1:8098", "sixteen characters", "dynamo.link.nodes must say where")]
    public void Settings_of_a_link_that_cannot_be_are_refused(string name, string node, string key, string sentence) => Assert.Contains(
        sentence,
        Assert.Single(Assert.Throws<ConfigException>(
            () => Configured($"dynamo.link.name=\"{name}\"", $"dynamo.link.nodes=[\"{node}\"]", $"dynamo.link.key=\"{key}\"")).Errors),
        StringComparison.Ordinal);

    private static NodeConfig Configured(params string[] link) =>
        NodeConfig.Load(null, ["dynamo.node.name=a", "dynamo.cluster.members=[\"a@127.0.0.1:9001\"]", "dynamo.storage.engine=memory", .. link]);

    private static ChangeOrigin At => new(LoopbackCluster.Name(1), "test", default);

    private static async Task Link(LoopbackCluster here, LoopbackCluster there)
    {
        await Link(here, there, "far");
        await Link(there, here, "near");
        await LoopbackCluster.Until(() => here[1].View.Abroad is { Problem: "" } && there[1].View.Abroad is { Problem: "" }, "each cluster hears the other");
    }

    private static async Task Link(LoopbackCluster cluster, LoopbackCluster with, string name, bool dials = true, ulong id = Id, bool force = false)
    {
        var (host, port) = with.Endpoints[LoopbackCluster.Name(1)];
        // What is for people alone is passed over.
        var link = new ClusterLink(name, with.Founding.ClusterId, id, dials ? $"{host}:{port},http://{host}:1" : "");
        Assert.Equal("", await cluster[1].Stage(new MembershipChange.Link(link, At), force));
        Assert.Equal("", (await cluster[1].Commit(static _ => ""))!.Item2);
    }

    private static async Task Shows(DynamoSystem node, Key key, string value)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (await node.Execute(Get(key)) is not Found { Siblings: [var one] } || Text(one) != value) await Task.Delay(5, limit.Token);
    }
}
