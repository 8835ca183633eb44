using Dynamo.Core;
using Dynamo.Embedded;
using SQLitePCL;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>Migration from a Riak cluster that changes, has lost replicas, or holds unusual objects.</summary>
[Trait("Speed", "Slow")]
public sealed class RiakMigrationTests : CopyFixture
{
    private readonly MockRiak _riak = new();
    private EmbeddedCluster _target = null!;

    public override async Task InitializeAsync() => _target = await Start("target");

    public override async Task DisposeAsync()
    {
        await _riak.DisposeAsync();
        await base.DisposeAsync();
    }

    [Theory]
    [InlineData("notes")]
    [InlineData("new-notes")]
    public async Task Counters_do_not_double_when_a_node_joins_Riak(string checkpoint)
    {
        _riak["c"] = RiakObject.Counter(100);
        await Migrate(0);
        _riak.Members = ["riak@10.0.0.1", .. _riak.Members];
        await Migrate(0, "--notes", PathOf(checkpoint));
        Assert.Equal(100, await Count("c"));
    }

    [Fact]
    public async Task Counters_do_not_double_when_the_first_node_leaves_Riak()
    {
        _riak["c"] = RiakObject.Counter(100);
        await Migrate(0);
        _riak.Members = _riak.Members[1..];
        _riak["c"] = RiakObject.Counter(101);
        await Migrate(0);
        Assert.Contains("--source-id", (await Migrate(1, "--notes", PathOf("lost"))).Error);
        await Migrate(0, "--notes", PathOf("named"), "--source-id", "riak@10.0.0.5");
        Assert.Equal(101, await Count("c"));
        await Migrate(0, "--notes", PathOf("other"), "--source-id", "another-cluster");
        Assert.Equal(202, await Count("c"));
    }

    [Fact]
    public async Task Keys_that_only_one_replica_has_are_copied()
    {
        _riak["k"] = RiakObject.Text("rare") with { Replicas = 1 };
        _riak["c"] = RiakObject.Counter(7) with { Replicas = 1 };
        _riak.Objects[("sets", "b", "s")] = RiakObject.Set("x") with { Replicas = 1 };
        await Migrate(0, "--type", "default", "--type", "sets");
        Assert.Equal(("rare", 7), (await Read(_target, "b", "k"), await Count("c")));
        Assert.Equal(["x"], await _target["node1"].Set("sets", "b", "s").Get());
    }

    [Fact]
    public async Task A_listed_key_that_cannot_be_found_is_an_error_and_is_not_deleted()
    {
        _riak["k"] = RiakObject.Text("v");
        await Migrate(0);
        _riak["k"] = _riak["k"] with { Replicas = 0 };
        Assert.Contains("b/k: ", (await Migrate(1, "--deletes")).Error);
        Assert.Equal("v", await Read(_target, "b", "k"));
    }

    [Fact]
    public async Task Keys_deleted_during_the_run_are_not_errors_and_not_unchanged()
    {
        _riak["tombstone"] = RiakObject.Text("v") with { IsDeleted = true };
        _riak["reaped"] = RiakObject.Text("v");
        _riak.AfterListing = () => _riak.Objects.TryRemove(("default", "b", "reaped"), out _);
        Assert.Contains("2 keys, 0 copied, 0 unchanged; 2 deleted or expired", (await Migrate(0)).Text);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Metadata_written_over_protocol_buffers_is_copied_but_proxy_headers_are_not(bool isHttpOnly)
    {
        _riak.ProxyHeader = "X-Request-Id: 17";
        _riak["k"] = RiakObject.Text("v", "color: blue", "X-Riak-Meta-Owner: ann");
        _riak["s"] = new RiakObject(new RiakSibling("1", "a", "color: red", "Date: today"), new RiakSibling("2", "b"));
        await Migrate(0, isHttpOnly ? ["--from-pb", "none"] : []);
        Assert.Equal(["Owner=ann", "color=blue"], Metadata(Assert.Single(await Values(_target, "b", "k"))));
        Assert.Equal(["Date=today", "color=red"], (await Values(_target, "b", "s")).SelectMany(Metadata));
    }

    [Fact]
    public async Task A_single_value_keeps_the_metadata_and_index_terms_that_HTTP_headers_garble()
    {
        _riak["k"] = RiakObject.Text(
            "v", "Server: web1", "Date: today", "Link: home", "age: 7", "X-Riak-Meta-Owner: ann",
            "x-riak-index-name_bin: Doe, J", "x-riak-index-name_bin: Roe");

        await Migrate(0);

        var value = Assert.Single(await Values(_target, "b", "k"));
        Assert.Equal(
            ["Date=today", "Link=home", "Owner=ann", "Server=web1", "age=7"],
            Metadata(value).Where(static entry => !entry.StartsWith("header:", StringComparison.Ordinal)));
        Assert.Equal((true, true, false), (await IsIndexed("Doe, J"), await IsIndexed("Roe"), await IsIndexed("Doe")));
        await Migrate(0, "--verify");
    }

    [Fact]
    public async Task A_term_that_a_copy_over_HTTP_has_split_is_reported_and_corrected()
    {
        _riak["k"] = RiakObject.Text("v", "x-riak-index-name_bin: Doe, J");
        await Migrate(0, "--from-pb", "none");

        Assert.Equal("b/k: index terms differ.\n", (await Migrate(1, "--verify")).Error);
        await Migrate(0);

        Assert.Equal((true, false), (await IsIndexed("Doe, J"), await IsIndexed("Doe")));
    }

    [Fact]
    public async Task A_copy_fails_and_names_the_remedy_unless_the_Protocol_Buffers_port_has_the_value()
    {
        _riak["k"] = RiakObject.Text("v");
        await using var other = new MockRiak();
        other["k"] = RiakObject.Text("another");

        Assert.Contains("--from-pb", (await Migrate(1, "--from-pb", other.ProtocolBuffers.Address)).Error);
        other.ProtocolBuffers.ClosesConnections = true;
        Assert.Contains("--from-pb none", (await Migrate(1, "--from-pb", other.ProtocolBuffers.Address)).Error);
        Assert.Equal("", await Read(_target, "b", "k"));
    }

    [Fact]
    public async Task Siblings_keep_their_index_terms_and_header_bytes()
    {
        string[] headers =
        [
            "x-riak-index-color_bin: blue", "x-riak-index-color_bin: red", "x-riak-index-color_bin: Doe, J",
            "X-Riak-Meta-City: K\u00f6ln",
        ];
        _riak["s"] = new RiakObject(new RiakSibling("1", "a", headers), new RiakSibling("2", "b"));
        await Migrate(0);
        using var http = new HttpClient();
        var bucket = $"{_target["node1"].Url}/buckets/b";
        foreach (var term in (string[])["blue", "red", "Doe%2C%20J"])
            Assert.Equal("""{"keys":["s"]}""", await http.GetStringAsync(new Uri($"{bucket}/index/color_bin/{term}")));
        http.DefaultRequestHeaders.Add("Accept", "multipart/mixed");
        using var response = await http.GetAsync(new Uri($"{bucket}/keys/s"));
        var body = await response.Content.ReadAsByteArrayAsync();
        Assert.Contains("City: K\u00f6ln", System.Text.Encoding.Latin1.GetString(body));
    }

    [Fact]
    public async Task A_plain_sibling_beside_a_counter_is_copied_and_one_beside_a_set_is_reported()
    {
        var (counter, set, plain) = (RiakObject.Counter(3), RiakObject.Set("x"), new RiakSibling("p", "plain"));
        _riak["c"] = counter with { Siblings = [counter.Siblings[0], plain] };
        await Migrate(0);
        Assert.Equal(3, await Count("c"));
        Assert.Contains("plain", await Read(_target, "b", "c"));
        _riak.Objects[("sets", "b", "s")] = set with { Siblings = [set.Siblings[0], plain] };
        Assert.Contains("sets/b/s: ", (await Migrate(1, "--type", "sets")).Error);
    }

    [Fact]
    public async Task Data_types_are_copied_again_although_their_ETag_is_unchanged()
    {
        foreach (var value in (int[])[1, 2])
        {
            _riak["c"] = RiakObject.Counter(value);
            _riak.Objects[("sets", "b", "s")] = RiakObject.Set($"e{value}");
            await Migrate(0, "--type", "default", "--type", "sets");
        }

        Assert.Equal(2, await Count("c"));
        Assert.Equal(["e2"], await _target["node1"].Set("sets", "b", "s").Get());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_listing_does_not_time_out(bool becauseOfTheClient)
    {
        for (var i = 0; i < 130; i++) _riak[$"k{i}"] = RiakObject.Text($"{i}");
        (_riak.ListingExpires, _riak.ListingIsSlow) = (becauseOfTheClient, !becauseOfTheClient);
        Assert.Contains("130 keys, 130 copied", (await Migrate(0)).Text);
    }

    [Fact]
    public async Task Unchanged_keys_do_not_count_against_the_rate()
    {
        for (var i = 0; i < 130; i++) _riak[$"k{i}"] = RiakObject.Text($"{i}");
        await Migrate(0);
        Assert.Contains("130 unchanged", (await Migrate(0, "--rate", "1")).Text);
    }

    [Fact]
    public async Task Unreadable_keys_are_named_and_the_others_are_copied()
    {
        _riak["error"] = RiakObject.DataType("counter", null);
        _riak["garbled"] = RiakObject.DataType("counter", "<html>");
        _riak["crash"] = RiakObject.Text("v") with { Crashes = true };
        _riak["headers"] = RiakObject.Text("v", $"X-Riak-Meta-Big: {new string('x', 70_000)}");
        _riak["malformed"] = RiakObject.Text("v", "not a token: v");
        _riak["good"] = RiakObject.Text("v");
        var run = await Migrate(1);
        foreach (var key in (string[])["error", "garbled", "crash", "headers", "malformed"])
            Assert.Contains($"b/{key}: not copied.", run.Error);
        Assert.DoesNotContain("No node responded", run.Error);
        Assert.Equal("v", await Read(_target, "b", "good"));
    }

    [Theory]
    [InlineData(200)]
    [InlineData(401)]
    [InlineData(303)]
    public async Task Riak_with_riak_control_is_recognized(int status)
    {
        _riak.ControlStatus = status;
        _riak["k"] = RiakObject.Text("v");
        await Migrate(0);
        Assert.Equal("v", await Read(_target, "b", "k"));
    }

    [Fact]
    public async Task An_unknown_bucket_is_an_error()
    {
        _riak["k"] = RiakObject.Text("v");
        Assert.Contains("cartz", (await Migrate(1, "--bucket", "b", "--bucket", "cartz")).Error);
    }

    [Fact]
    public async Task A_stale_read_does_not_destroy_the_newer_value()
    {
        foreach (var version in (string[])["old", "new", "old"])
        {
            _riak["k"] = RiakObject.Text(version);
            await Migrate(0);
        }

        Assert.Equal("new", await Read(_target, "b", "k"));
    }

    [Fact]
    public async Task A_key_whose_write_was_interrupted_is_sent_again()
    {
        _riak["k"] = RiakObject.Text("v");
        await Migrate(0);

        // Before a write, the checkpoint records its versions without a tag. Here the write never arrived.
        EditCheckpoint("INSERT INTO brought SELECT b, CAST('lost' AS BLOB), run, '', versions FROM brought");
        _riak["lost"] = RiakObject.Text("v");
        await Migrate(0);
        Assert.Equal("v", await Read(_target, "b", "lost"));
    }

    [Fact]
    public async Task A_checkpoint_of_release_96993ad_is_resumed_and_dropped_metadata_is_repaired()
    {
        // That release recorded bare ETags and no member list, and it dropped the header "color".
        _riak["k"] = _riak["deleted"] = RiakObject.Text("v");
        _riak["c"] = RiakObject.Counter(100);
        await Migrate(0);
        EditCheckpoint("""
            UPDATE brought SET tag = CASE WHEN n = CAST('c' AS BLOB) THEN 'crdt' ELSE 'vv' END;
            DELETE FROM said WHERE name NOT IN ('copy', 'run');
            """);

        await Delete(_target, "b", "deleted");
        _riak.Members = ["riak@10.0.0.1", .. _riak.Members];
        _riak["k"] = _riak["deleted"] = RiakObject.Text("v", "color: blue");
        _riak["c"] = RiakObject.Counter(101);
        await Migrate(0);
        Assert.Equal(["color=blue"], Metadata(Assert.Single(await Values(_target, "b", "k"))));
        Assert.Equal(("", 101), (await Read(_target, "b", "deleted"), await Count("c")));
        _riak["k"] = RiakObject.Text("next");
        await Migrate(0);
        Assert.Equal("next", await Read(_target, "b", "k"));
    }

    [Fact]
    public async Task Verify_compares_Riak_with_the_target()
    {
        string[] types = ["--type", "default", "--type", "sets"];
        _riak["k"] = RiakObject.Text("v", "color: blue", "x-riak-index-n_int: 1", "x-riak-index-n_int: 2");
        _riak["c"] = RiakObject.Counter(-4);
        _riak.Objects[("sets", "b", "s")] = RiakObject.Set("x", "y");
        await Migrate(0, types);
        await Migrate(0, [.. types, "--verify"]);
        _riak["k"] = RiakObject.Text("v", "color: blue", "x-riak-index-n_int: 1");
        _riak.Objects[("sets", "b", "s")] = RiakObject.Set("x");
        var run = await Migrate(1, [.. types, "--verify"]);
        Assert.Equal("b/k: index terms differ.\nsets/b/s: set values differ.\n", run.Error);
    }

    private static IEnumerable<string> Metadata(Value value) =>
        value.Metadata.Select(static entry => $"{entry.Key}={entry.Value}");

    private void EditCheckpoint(string sql)
    {
        Assert.Equal(raw.SQLITE_OK, raw.sqlite3_open(PathOf("notes"), out var checkpoint));
        using (checkpoint) Assert.Equal(raw.SQLITE_OK, raw.sqlite3_exec(checkpoint, sql));
    }

    private async Task<ToolRun> Migrate(int exitCode, params string[] options)
    {
        if (!options.Contains("--from-pb")) options = [.. options, "--from-pb", _riak.ProtocolBuffers.Address];
        return Exits(exitCode, await Copy(_riak.Url, _target, options));
    }

    private async Task<bool> IsIndexed(string name)
    {
        using var http = new HttpClient();
        var query = new Uri($"{_target["node1"].Url}/buckets/b/index/name_bin/{Uri.EscapeDataString(name)}");
        return await http.GetStringAsync(query) == """{"keys":["k"]}""";
    }

    private async Task<int> Count(string key) => (int)await _target["node1"].Counter("b", key).Get();
}
