using System.Text;
using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo link</c> between two running clusters.</summary>
[Trait("Speed", "Slow")]
public sealed class LinkCommandTests : IAsyncLifetime
{
    private EmbeddedCluster _local = null!, _remote = null!;

    public async Task InitializeAsync() => (_local, _remote) = (await Start("shop", 16), await Start("frankfurt", 16));

    public async Task DisposeAsync()
    {
        await _local.DisposeAsync();
        await _remote.DisposeAsync();
    }

    [Fact]
    public async Task A_rejected_key_is_named_by_the_link_command_but_not_by_the_status()
    {
        await _remote.DisposeAsync();
        var options = new EmbeddedOptions { Nodes = 1, ClusterName = "frankfurt", Partitions = 16, HttpPort = 0 };
        _remote = await EmbeddedCluster.StartAsync(
            options with { Settings = options.Settings with { MaxValueBytes = 10 } });
        Assert.Equal(0, (await Run("link", "add", "fra", _remote["node1"].Url)).ExitCode);

        Assert.IsType<Stored>(await _local["node1"].Put("notes", "alice", "milk, bread and butter"));

        await Eventually(async () => (await Run("link")).Text.Contains("notes/alice"));
        var status = "";
        await Eventually(async () => (status = (await Run("status")).Text).Contains("does not accept"));
        Assert.DoesNotContain("alice", status);
    }

    [Fact]
    public async Task Clusters_that_disagree_on_a_plus_in_keys_are_not_linked()
    {
        await _local.WhenReplicated();
        Assert.Equal(0, (await Run("settings", "set", "plus_in_keys=literal")).ExitCode);

        var run = await Run("link", "add", "fra", _remote["node1"].Url);

        Assert.Equal(1, run.ExitCode);
        Assert.Contains("plus_in_keys is literal here and blank in fra", run.Error);
        Assert.Null(JsonNode.Parse((await Run("link", "--json")).Text)!["link"]);
    }

    [Theory]
    [InlineData("undecided", "has not agreed on its settings yet")]
    [InlineData("blank", "n_val")]
    public async Task A_new_cluster_is_compared_only_once_it_has_agreed_on_its_settings(string later, string error)
    {
        await _remote.WhenReplicated();
        using var http = new HttpClient { BaseAddress = new Uri(_remote["node1"].Url) };
        var builtIn = await http.GetStringAsync("/admin/link");
        await using var fresh = await FakeNode.Start();
        fresh.OnEach("GET /admin/link", builtIn, builtIn.Replace("n_val=3", "n_val=2"))
            .OnEach("GET /admin/settings", """{"plus_in_keys":"undecided"}""", $$"""{"plus_in_keys":"{{later}}"}""")
            .On("GET /admin/types", 200, await http.GetStringAsync("/admin/types"));

        var run = await Run("link", "add", "fra", fresh.Url);

        Assert.Equal(1, run.ExitCode);
        Assert.Contains(error, run.Error);
        Assert.Null(JsonNode.Parse((await Run("link", "--json")).Text)!["link"]);
    }

    [Fact]
    public async Task A_link_is_added_shown_paused_and_removed_from_one_side()
    {
        Assert.Equal("The cluster shop is not linked with another one. See 'dynamo link add --help'.\n", (await Run("link")).Text);
        var run = await Run("link", "add", "fra", _remote["node2"].Url["http://".Length..]);
        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.Matches(@"shop +│ fra +│ (-|\?|[\d.]+ s( or more)?) +│ \d+ +│ \d+ ", run.Text);
        Assert.Matches(@"fra +│ shop +│ (-|\?|[\d.]+ s( or more)?) +│ \d+ +│ \d+ ", run.Text);

        Assert.IsType<Stored>(await _local["node1"].Put("notes", "alice", "milk"));
        await Eventually(async () => await _remote["node1"].Get("notes", "alice") is Found);

        Assert.Equal("The link with fra has paused.\n", (await Run("link", "pause", "fra")).Text);
        await Eventually(async () => (await Run("link")).Text is var text && text.Contains("! shop: The link is paused") && text.Contains("! fra: The link is paused"));
        Assert.Equal(1, (await Run("link")).ExitCode);
        Assert.Equal((0, ""), await Run("link", "pause", "fra") is var again ? (again.ExitCode, again.Error) : default);
        Assert.Contains("Replication to fra is delayed. The link is paused", (await Run("status")).Text);
        Assert.IsType<Stored>(await _remote["node1"].Put("notes", "bob", "bread"));
        Assert.Equal("The link with fra has resumed.\n", (await Run("link", "resume", "fra")).Text);
        await Eventually(async () => await _local["node1"].Get("notes", "bob") is Found);

        Assert.Equal("The link with fra has ended.\n", (await Run("link", "remove", "fra")).Text);
        Assert.Null(JsonNode.Parse((await Run("link", "--json")).Text)!["link"]);
        run = await Run("link", "remove", "fra");
        Assert.Equal((1, "The cluster is not linked with fra.\n"), (run.ExitCode, run.Error));
        run = await Run("link", "add", "fra", _remote["node1"].Url);
        Assert.Equal(1, run.ExitCode);
        Assert.Contains("linked with shop before", run.Error);
        Assert.Equal(0, (await Run("link", "add", "fra", _remote["node1"].Url, "--force")).ExitCode);
    }

    [Fact]
    public async Task The_commands_printed_for_missing_bucket_types_create_identical_types()
    {
        (EmbeddedCluster Cluster, string Type, string[] Properties)[] types =
        [
            (_local, "visitors", ["datatype=hll"]), (_remote, "tags", ["datatype=gset", "n_val=2"]),
            (_local, "ann's sessions", ["ttl=20m", "r=1", "w=all", "notfound_ok=false"]), (_remote, "-x", ["ttl=1.5"]),
        ];
        foreach (var (cluster, type, properties) in types)
        {
            string[] prefix = ["--url", cluster["node1"].Url, "bucket-type"];
            Assert.Equal("", (await ToolRun.Of([.. prefix, "create", "--", type, .. properties])).Error);
            Assert.Equal("", (await ToolRun.Of([.. prefix, "activate", "--", type])).Error);
        }

        var advice = (await Run("link", "add", "fra", _remote["node1"].Url)).Error.TrimEnd().Split('\n');

        Assert.Equal(types.Length, advice.Length);
        foreach (var command in advice.SelectMany(static line => ShellLine.Commands(line.Split("with: ")[1])))
        {
            Assert.Contains("--url", command);
            Assert.Equal("", (await ToolRun.Of(command)).Error);
        }

        Assert.Equal(
            (await Run("bucket-type", "list", "--json")).Text,
            (await ToolRun.Of("bucket-type", "list", "--json", "--url", _remote["node1"].Url)).Text);
        Assert.Equal("", (await Run("link", "add", "fra", _remote["node1"].Url)).Error);
    }

    [Fact]
    public async Task Incompatible_clusters_are_rejected_without_changes()
    {
        await using var small = await Start("small", 8);
        Assert.Equal("fra has 8 partitions and this cluster 16: the count is fixed when a cluster is created.\n", (await Run("link", "add", "fra", small["node1"].Url)).Error);
        Assert.StartsWith("Both addresses belong to the cluster shop", (await Run("link", "add", "fra", _local["node2"].Url)).Error);
        Assert.Equal("", await _remote["node1"].Port.SetProperties("sessions", BucketProperties.Standard with { LastWriteWins = true }));
        foreach (var name in (string[])[TypedBucket.OfType("kv"), TypedBucket.ActivationOf("kv")])
            Assert.Equal("", await _local["node1"].Port.SetProperties(name, BucketProperties.Standard));
        var run = await Run("link", "add", "fra", _remote["node1"].Url);
        Assert.Equal(
            $"The type kv is not active in fra. Create it in fra with: dynamo --url {_remote["node1"].Url} bucket-type create kv "
            + $"n_val=3 allow_mult=true last_write_wins=false && dynamo --url {_remote["node1"].Url} bucket-type activate kv\n"
            + "The bucket sessions has the properties of its type here and n_val=3, allow_mult=true, last_write_wins=true in fra: make them the same.\n", run.Error);
        Assert.Equal(2, (await Run("link", "add", "a b", _remote["node1"].Url)).ExitCode);
        foreach (var cluster in (EmbeddedCluster[])[_local, _remote])
            Assert.Null((await cluster["node1"].Port.Membership()).Value!.Latest.Link);
    }

    [Fact]
    public async Task Only_the_local_side_is_changed_if_the_remote_cluster_is_unreachable()
    {
        Assert.Equal(0, (await Run("link", "add", "fra", _remote["node1"].Url)).ExitCode);
        var link = (await _local["node1"].Port.Membership()).Value!.Latest.Link!;
        // The link id authorizes replication traffic, so it must never be shown.
        Assert.DoesNotContain(link.Id.ToString("x16"), (await Run("link", "--json")).Text + Encoding.UTF8.GetString(await Page("/admin/cluster")) + Encoding.UTF8.GetString(await Page("/admin/link")));
        await _remote.DisposeAsync();
        ToolRun run = null!;
        await Eventually(async () => (run = await Run("link")).ExitCode == 1);
        Assert.Contains("If fra is permanently lost, run 'dynamo link remove fra'.", run.Text);
        Assert.Contains("! fra could not be queried: No node responded at ", run.Text);
        run = await Run("link", "remove", "fra");
        Assert.Equal((0, "The link with fra has ended on this side.\n"), (run.ExitCode, run.Text));
        Assert.Contains("Run 'dynamo link remove shop' on the remote cluster too", run.Error);
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("fra")]
    public async Task An_unresponsive_node_of_either_cluster_is_reported_with_exit_code_1(string cluster)
    {
        Assert.Equal(0, (await Run("link", "add", "fra", _remote["node1"].Url)).ExitCode);
        Assert.Equal("[]", JsonNode.Parse((await Run("link", "--json")).Text)!["unresponsive"]!.ToJsonString());
        (cluster == "shop" ? _local : _remote).Kill("node2");

        var run = await Run("link");
        Assert.Equal(1, run.ExitCode);
        Assert.Contains($"! {cluster}: node2 is unresponsive", run.Text);
        run = await Run("link", "--json");
        Assert.Equal(1, run.ExitCode);
        Assert.Equal(
            $$"""[{"cluster":"{{cluster}}","node":"node2"}]""", JsonNode.Parse(run.Text)!["unresponsive"]!.ToJsonString());
    }

    [Fact]
    public async Task Wait_succeeds_only_when_the_remote_cluster_has_every_acknowledged_write()
    {
        Assert.Contains("is not linked", (await Run("link", "wait")).Error);
        Assert.Equal(2, (await Run("link", "wait", "--timeout", "0")).ExitCode);
        Assert.Equal(0, (await Run("link", "add", "fra", _remote["node1"].Url)).ExitCode);
        _local.CutLink();
        for (var i = 0; i < 20; i++) Assert.IsType<Stored>(await _local["node1"].Put("notes", $"k{i}", "milk"));
        var run = await Run("link", "wait", "--timeout", "1", "--json");
        Assert.Equal((1, false), (run.ExitCode, (bool)JsonNode.Parse(run.Text)!["verified"]!));

        _local.Heal();
        _local.Kill("node2");
        run = await Run("link", "wait", "--timeout", "1");
        Assert.Equal(1, run.ExitCode);
        Assert.Contains("! node2: ", run.Error);

        _local.Restart("node2");
        run = await Run("link", "wait");
        Assert.Equal((0, "fra has every write that shop acknowledged before this check.\n"), (run.ExitCode, run.Text));
        for (var i = 0; i < 20; i++) Assert.IsType<Found>(await _remote["node1"].Get("notes", $"k{i}"));
    }

    private static Task<EmbeddedCluster> Start(string name, int partitions) =>
        EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 2, Partitions = partitions, HttpPort = 0, ClusterName = name });

    private Task<ToolRun> Run(params string[] args) => ToolRun.Of([.. args, "--url", _local["node1"].Url]);

    private async Task<byte[]> Page(string path)
    {
        using var http = new HttpClient();
        return await http.GetByteArrayAsync(new Uri(_local["node1"].Url + path));
    }
}
