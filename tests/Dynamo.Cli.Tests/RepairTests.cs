using System.Text.Json;
using Dynamo.Testing;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo repair</c>: starting a repair on each node, waiting for it, and reporting failures.</summary>
public sealed class RepairTests : IAsyncLifetime
{
    private FakeNode _one = null!;
    private FakeNode _two = null!;

    public async Task InitializeAsync()
    {
        (_one, _two) = (await FakeNode.Start(), await FakeNode.Start());
        OnCluster(_two.Url);
        // Counts from before the repair must not be attributed to it.
        _one.On("POST /admin/repair", 202, Progress("node1", 32, left: 32, exchanges: 100, failed: 7, repaired: 50));
        _one.OnEach(
            "GET /admin/repair",
            Progress("node1", 32, left: 20, exchanges: 112, failed: 7, repaired: 60),
            Progress("node1", 32, left: 0, exchanges: 132, failed: 7, repaired: 99));
        _two.On("GET /admin/cluster", 200, """{"name":"demo","id":"abc","self":"node2","members":[]}""");
        _two.On("POST /admin/repair", 202, Progress("node2", 8, left: 8));
        _two.OnEach("GET /admin/repair", Progress("node2", 8, left: 0, exchanges: 8, repaired: 3));
    }

    public async Task DisposeAsync()
    {
        await _one.DisposeAsync();
        await _two.DisposeAsync();
    }

    [Fact]
    public async Task All_nodes_repair_and_are_waited_for()
    {
        var run = await _one.Run("repair");

        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.Matches(@"node1 +│ 32 +│ 0 +│ 49 +│ 0 +│ 0 ", run.Text);
        Assert.Matches(@"node2 +│ 8 +│ 0 +│ 3 +│ 0 +│ 0 ", run.Text);
        Assert.Equal(
            ["GET /admin/cluster", "GET /admin/cluster", "POST /admin/repair", "GET /admin/repair", "GET /admin/repair",
                "GET /admin/safety"],
            _one.Requests.Select(static r => $"{r.Method} {r.Target}"));
    }

    [Fact]
    public async Task As_JSON_there_is_one_object_per_node()
    {
        var run = await _one.Run("repair", "--json");

        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        var lines = run.Text.TrimEnd('\n').Split('\n');
        Assert.Equal(2, lines.Length);
        Assert.Equal(
            """{"name":"node1","finished":true,"pairs":32,"pairs_left":0,"keys_repaired":49,"failed":0,"left_out":0,"error":null}""",
            lines[0]);
        Assert.Equal("node2", JsonDocument.Parse(lines[1]).RootElement.GetProperty("name").GetString());
    }

    [Fact]
    public async Task Only_the_specified_node_repairs()
    {
        Assert.Equal(0, (await _one.Run("repair", "node2")).ExitCode);
        Assert.DoesNotContain(_one.Requests, static r => r.Target == "/admin/repair");
        Assert.Contains(_two.Requests, static r => r is { Method: "POST", Target: "/admin/repair" });
    }

    [Fact]
    public async Task An_unknown_node_is_reported_and_no_repair_starts()
    {
        var run = await _one.Run("repair", "node2", "node9");
        Assert.Equal((2, "", "There is no node node9 in the cluster. Its members are node1, node2.\n"), (run.ExitCode, run.Text, run.Error));
        Assert.Empty(_two.Requests);
    }

    [Fact]
    public async Task No_wait_starts_the_repair_without_polling()
    {
        var run = await _one.Run("repair", "--no-wait");
        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.Contains("The repair continues in the background.", run.Text);
        Assert.DoesNotContain(_one.Requests, static r => r is { Method: "GET", Target: "/admin/repair" });
    }

    [Fact]
    public async Task A_failed_comparison_fails_the_repair()
    {
        _two.OnEach("GET /admin/repair", Progress("node2", 8, left: 0, exchanges: 7, failed: 1));
        var run = await _one.Run("repair");
        Assert.Equal((1, "node2: 1 comparisons failed; check the storage of this node and the other replicas.\n"), (run.ExitCode, run.Error));
    }

    [Fact]
    public async Task Pairs_skipped_for_an_unreachable_replica_fail_the_repair()
    {
        _two.OnEach("GET /admin/repair", Progress("node2", 8, left: 0, exchanges: 6));
        var run = await _one.Run("repair");
        Assert.Equal(
            (1, "node2: 2 or more pairs were skipped because the other replica was unreachable.\n"), (run.ExitCode, run.Error));
    }

    [Fact]
    public void A_node_that_has_not_responded_has_made_no_progress() =>
        Assert.Equal(0, new Http.NodeRepair(null!, null!).Fraction);

    [Fact]
    public async Task An_unresponsive_node_does_not_block_the_others()
    {
        var closedUrl = $"http://127.0.0.1:{FreePorts.NextRow(1)}";
        OnCluster(closedUrl);
        var run = await _one.Run("repair", "--json");
        Assert.Equal(3, run.ExitCode);
        var lines = run.Text.TrimEnd('\n').Split('\n');
        Assert.True(JsonDocument.Parse(lines[0]).RootElement.GetProperty("finished").GetBoolean());
        var second = JsonDocument.Parse(lines[1]).RootElement;
        Assert.False(second.GetProperty("finished").GetBoolean());
        Assert.StartsWith($"No node responded at {closedUrl}", second.GetProperty("error").GetString());
    }

    [Fact]
    public async Task A_node_without_an_address_is_reported()
    {
        OnCluster("");
        var run = await _one.Run("repair", "node2");
        Assert.Equal((3, "node2: Its HTTP address is unknown.\n"), (run.ExitCode, run.Error));
    }

    [Theory]
    [InlineData("node1", "abc", "node1, not node2")]
    [InlineData("node2", "xyz", "a node2 of another cluster")]
    public async Task No_repair_starts_if_the_URL_reaches_the_wrong_node(string self, string cluster, string actual)
    {
        _two.On("GET /admin/cluster", 200, $$"""{"name":"demo","id":"{{cluster}}","self":"{{self}}","members":[]}""");
        var run = await _one.Run("repair", "node2");
        Assert.Equal((3, $"node2: The node at {_two.Url} is {actual}. Set dynamo.http.url on node2 to an address that reaches it.\n"), (run.ExitCode, run.Error));
        Assert.DoesNotContain(_two.Requests, static r => r.Method == "POST");
    }

    [Fact]
    public async Task A_misdirected_request_is_reported_even_after_the_identity_check_passed()
    {
        _two.On("POST /admin/repair", 421, "This is node3, and the request is meant for node2. Nothing was done.\n", ("X-Dynamo-Node", "node3"));
        var run = await _one.Run("repair", "node2");
        Assert.Contains($"The node at {_two.Url} is node3, not node2.", run.Error);
        var headers = _two.Requests.Single(static r => r.Method == "POST").Headers;
        Assert.Equal(("node2", "abc"), (headers["X-Dynamo-Node"].ToString(), headers["X-Dynamo-Cluster"].ToString()));
    }

    [Fact]
    public async Task A_restart_during_the_repair_is_reported()
    {
        _two.OnEach("GET /admin/repair", Progress("node2", 8, left: 5, exchanges: 3), Progress("node2", 0, left: 8));
        var run = await _one.Run("repair");
        Assert.Equal((1, "node2: The node restarted during the repair. Run the repair again.\n"), (run.ExitCode, run.Error));
    }

    [Fact]
    public async Task A_failed_poll_does_not_end_the_wait()
    {
        _two.FailOnce("GET /admin/repair");
        Assert.Equal(0, (await _one.Run("repair")).ExitCode);
    }

    [Fact]
    public async Task A_node_that_is_down_is_exit_code_4()
    {
        _two.On("POST /admin/repair", 503, "node2 is down.\n");
        var run = await _one.Run("repair");
        Assert.Equal((4, "node2: node2 is down.\n"), (run.ExitCode, run.Error));
    }

    private static string Progress(
        string name, int ofRepair, int left, long exchanges = 0, long failed = 0, long repaired = 0) => $$"""
        {"name":"{{name}}","pairs":32,"pairs_of_repair":{{ofRepair}},"pairs_left":{{left}},
        "exchanges":{{exchanges}},"failed":{{failed}},"keys_repaired":{{repaired}}}
        """;

    private void OnCluster(string urlOfNode2) => _one.On("GET /admin/cluster", 200, $$"""
        {"name":"demo","id":"abc","self":"node1","partitions":256,"target_n_val":3,"members":[
        {"name":"node1","weight":1,"zone":"","share":128,"reachable":true,"url":"{{_one.Url}}"},
        {"name":"node2","weight":1,"zone":"","share":128,"reachable":true,"url":"{{urlOfNode2}}"}]}
        """);
}
