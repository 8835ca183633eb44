using Akka.Actor;
using Dynamo.Actors.Testing;
using Dynamo.Core;
using Dynamo.Platform;
using static Dynamo.Actors.Tests.Requests;

namespace Dynamo.Actors.Tests;

/// <summary>Cross-cluster replication between two clusters of real nodes, over the client protocol.</summary>
public sealed class LinkedClustersTests
{
    private const ulong Id = 0x1234_5678_9ABC_DEF0;

    [Fact]
    public async Task A_write_replicates_to_the_other_cluster_and_its_context_is_valid_there()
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
            await AwaitValue(far[2], key, $"v{i}");
            Assert.IsType<Stored>(await far[1].Execute(Put(key, "next", stored.Context)));
            await AwaitValue(near[2], key, "next");
        }

        await AwaitValue(here[3], before, "old");
        // Longer than a frame.
        var longest = new string('x', 1 << 20);
        Assert.IsType<Stored>(await there[2].Execute(Put(before, longest, Assert.IsType<Found>(await there[1].Execute(Get(before))).Context)));
        await AwaitValue(here[2], before, longest);
    }

    [Fact]
    public async Task A_restarted_cluster_catches_up_before_tombstones_are_reaped()
    {
        await using var here = LoopbackCluster.Of(2, "here");
        await using var there = LoopbackCluster.Of(1, "there");
        await Task.WhenAll(here.StartAll(), there.StartAll());
        await Link(here, there);
        var (kept, deleted) = (Key.Of("b", "kept"), Key.Of("b", "deleted"));
        var stored = Assert.IsType<Stored>(await here[1].Execute(Put(deleted, "v")));
        await AwaitValue(there[1], deleted, "v");

        await there.Kill(1);
        await Eventually("the link reports a problem", () => here[1].Link is { Progress.Problem: { Length: > 0 } });
        Assert.IsType<Stored>(await here[2].Execute(new DeleteRequest(deleted, stored.Context, PutOptions.None, GetOptions.None)));
        Assert.IsType<Stored>(await here[2].Execute(Put(kept, "v")));
        await Eventually("replication lag is reported", () => here[1].Link.Behind + here[2].Link.Behind > TimeSpan.Zero);
        Assert.Equal(0, here[1].Counters()[CounterNames.Reaped] + here[2].Counters()[CounterNames.Reaped]);

        await there.Start(1);
        await AwaitValue(there[1], kept, "v");
        await Eventually(
            "all tombstones are reaped", () => new[] { here.StoreOf(1), here.StoreOf(2), there.StoreOf(1) }.All(static store => store.Counts() is { Records: 1, Tombstones: 0 }));
        Assert.IsType<NotFound>(await there[1].Execute(Get(deleted)));
        await Eventually("the link is healthy", () => here[1].Link is { Progress: { Problem: "", Keys: 0 }, Behind.Ticks: 0 });
    }

    [Fact]
    public async Task A_cluster_replicates_while_one_node_keeps_its_address_and_a_copy_of_its_disks_does_not()
    {
        await using var here = LoopbackCluster.Of(2, "here");
        await using var there = LoopbackCluster.Of(1, "there");
        await Task.WhenAll(here.StartAll(), there.StartAll());
        await Link(here, there);
        var (moved, copied) = (Key.Of("b", "moved"), Key.Of("b", "copied"));

        await Move(2);
        await Eventually("the moved node is connected", () => here[2].View.RemoteCluster is { Error: null });
        Assert.IsType<Stored>(await here[2].Execute(Put(moved, "v")));
        await AwaitValue(there[1], moved, "v");

        await Move(1, 2);
        Assert.IsType<Stored>(await here[1].Execute(Put(copied, "v")));
        await Eventually("the copy is detected, or its write arrives", async () =>
            (IsHeld(here[1]) && IsHeld(here[2])) || await there[1].Execute(Get(copied)) is Found);
        Assert.IsType<NotFound>(await there[1].Execute(Get(copied)));

        async Task Move(params int[] nodes)
        {
            await Task.WhenAll(here.Kill(1), here.Kill(2));
            var endpoints = LoopbackCluster.FreePorts([.. nodes.Select(LoopbackCluster.Name)]);
            here.Endpoints = here.Endpoints.SetItems(endpoints);
            await here.StartAll();
        }

        static bool IsHeld(DynamoSystem node) =>
            node.Link.Progress?.Problem.Contains("may be a copy", StringComparison.Ordinal) == true;
    }

    [Fact]
    public async Task One_side_connecting_is_sufficient_and_the_link_ID_must_match()
    {
        await using var here = LoopbackCluster.Of(2, "here");
        await using var there = LoopbackCluster.Of(2, "there");
        await Task.WhenAll(here.StartAll(), there.StartAll());
        // A cluster with a different link ID is rejected.
        await Link(there, here, "near", dials: false);
        await Link(here, there, "far", id: Id + 1);
        await Eventually("the wrong link ID is rejected", () => there[1].Counters()[CounterNames.InputsRefused] > 0);
        Assert.Null(here[1].View.RemoteCluster);
        Assert.Equal("", await here[1].Stage(new MembershipChange.Unlink("far", Origin), force: false));
        Assert.Equal("", (await here[1].Commit(static _ => ""))!.Item2);

        await Link(here, there, "far", force: true);
        var key = Key.Of("b", "k");
        var stored = Assert.IsType<Stored>(await there[1].Execute(Put(key, "v")));
        await AwaitValue(here[2], key, "v");
        Assert.IsType<Stored>(await here[1].Execute(Put(key, "next", stored.Context)));
        await AwaitValue(there[2], key, "next");
    }

    [Fact]
    public async Task Linked_clusters_use_the_TLS_settings_of_their_nodes()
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
            await AwaitValue(there[1], Key.Of("b", "k"), "v");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task Connection_problems_of_a_link_are_reported()
    {
        await using var here = LoopbackCluster.Of(1, "here");
        await using var other = LoopbackCluster.Of(1, "other");
        await using var absent = LoopbackCluster.Of(1, "absent");
        await Task.WhenAll(here.StartAll(), other.StartAll());
        await Link(here, absent, "far");
        await Eventually("the connection is refused", () => here[1].Link.Progress?.Problem.Contains("refused", StringComparison.OrdinalIgnoreCase) == true);
        // A different cluster now listens at that address.
        await other.Kill(1);
        other.Endpoints = absent.Endpoints;
        await other.Start(1);
        await Eventually(
            "another cluster answers there", () => here[1].Link.Progress?.Problem.Contains("The address belongs to the cluster other, which is not the linked one.", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task Contexts_signed_with_the_remote_clusters_key_stay_valid_after_a_restart_while_it_is_down()
    {
        await using var here = LoopbackCluster.Of(1, "here");
        await using var there = LoopbackCluster.Of(1, "there");
        here.Options = static options => options with { ClusterKey = "of here" };
        there.Options = static options => options with { ClusterKey = "of there" };
        await Task.WhenAll(here.StartAll(), there.StartAll());
        await Link(here, there);
        var key = Key.Of("b", "k");
        var stored = Assert.IsType<Stored>(await there[1].Execute(Put(key, "v")));
        await AwaitValue(here[1], key, "v");
        var (set, members) = (Key.OfData(TypedBucket.Default, "b", "s"), DataPath.Root(DataKind.Set));
        Assert.IsType<Stored>(await there[1].Execute(new DataUpdate(DataKind.Set).Add(members, "e"u8).ToRequest(set, default, PutOptions.None)));
        var seen = Assert.IsType<Found>(await there[1].Execute(Get(set)));
        await there.Kill(1);
        await here.Kill(1);
        await here.Start(1);
        Assert.IsType<Stored>(await here[1].Execute(Put(key, "next", stored.Context)));
        await AwaitValue(here[1], key, "next");
        Assert.IsType<Stored>(await here[1].Execute(new DataUpdate(DataKind.Set).Remove(members, "e"u8).ToRequest(set, seen.Context, PutOptions.None)));
    }

    [Fact]
    public async Task Link_settings_on_both_sides_create_the_link_only_once()
    {
        await using var here = LoopbackCluster.Of(2, "here");
        await using var there = LoopbackCluster.Of(1, "there");
        here.Options = options => options with { Link = Setting("far", there) };
        there.Options = options => options with { Link = Setting("near", here) };
        await here.StartAll();
        var key = Key.Of("b", "k");
        Assert.IsType<Stored>(await here[2].Execute(Put(key, "v")));
        await there.StartAll();
        await AwaitValue(there[1], key, "v");

        Assert.Equal("", await there[1].Stage(new MembershipChange.Unlink("near", Origin), force: false));
        Assert.Equal("", (await there[1].Commit(static _ => ""))!.Item2);
        await Eventually("the link has ended", () => there[1].View.Rings!.AnyLink is null);
        await there.Kill(1);
        await there.Start(1);
        var maker = there[1].ActorSystem.ActorSelection("/user/dynamo/link-maker");
        await Eventually(
            "the node has seen that it had the link", () => maker.Ask<ActorIdentity>(new Identify(0), TimeSpan.FromMinutes(1)).GetAwaiter().GetResult().Subject is null);
        Assert.Null(there[1].View.Rings!.AnyLink);

        static LinkSetting? Setting(string name, LoopbackCluster with) => Configured(
            $"dynamo.link.name={name}", $"dynamo.link.nodes=\"127.0.0.1:{with.Endpoints[LoopbackCluster.Name(1)].Port}\"", "dynamo.link.key=what both sides know").Node.Link;
    }

    [Theory]
    [InlineData("", "fra1", "sixteen characters", "dynamo.link.name is \"\"")]
    [InlineData("far", "fra1", "short", "dynamo.link.key has 5 characters")]
    [InlineData("far", "fra1:port", "sixteen characters", "dynamo.link.nodes has \"fra1:port\"")]
    [InlineData("far", "http://fra1:8098", "sixteen characters", "dynamo.link.nodes must include the Akka.Remote address")]
    public void Invalid_link_settings_are_rejected(string name, string node, string key, string expected) => Assert.Contains(
        expected,
        Assert.Single(Assert.Throws<ConfigException>(
            () => Configured($"dynamo.link.name=\"{name}\"", $"dynamo.link.nodes=[\"{node}\"]", $"dynamo.link.key=\"{key}\"")).Errors),
        StringComparison.Ordinal);

    private static NodeConfig Configured(params string[] link) =>
        NodeConfig.Load(null, ["dynamo.node.name=a", "dynamo.cluster.members=[\"a@127.0.0.1:9001\"]", "dynamo.storage.engine=memory", .. link]);

    private static ChangeOrigin Origin => new(LoopbackCluster.Name(1), "test", default);

    private static async Task Link(LoopbackCluster here, LoopbackCluster there)
    {
        await Link(here, there, "far");
        await Link(there, here, "near");
        await Eventually("the clusters are connected", () => here[1].View.RemoteCluster is { Error: null } && there[1].View.RemoteCluster is { Error: null });
    }

    private static async Task Link(LoopbackCluster cluster, LoopbackCluster with, string name, bool dials = true, ulong id = Id, bool force = false)
    {
        var (host, port) = with.Endpoints[LoopbackCluster.Name(1)];
        // The HTTP URL is only displayed to operators, and the link ignores it.
        var link = new ClusterLink(name, with.BootstrapConfig.ClusterId, id,
            dials ? $"{host}:{port},http://{host}:1" : "");
        Assert.Equal("", await cluster[1].Stage(new MembershipChange.Link(link, Origin), force));
        Assert.Equal("", (await cluster[1].Commit(static _ => ""))!.Item2);
    }

    private static Task AwaitValue(DynamoSystem node, Key key, string value) => Eventually(
        $"{key} has the value {value}",
        async () => await node.Execute(Get(key)) is Found { Siblings: [var one] } && Text(one) == value,
        TimeSpan.FromMinutes(1));
}
