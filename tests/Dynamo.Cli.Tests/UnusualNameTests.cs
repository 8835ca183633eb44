using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary>Keys, terms and index fields that do not fit on a line or in an HTTP header name.</summary>
public sealed class UnusualNameTests : IAsyncLifetime
{
    private static readonly string[] Fields = ["größe_bin", "first name_bin", "read?_state_bin", "a,b:c%20\n_bin"];

    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync() =>
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0 });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Index_fields_with_any_name_are_stored_returned_and_queried()
    {
        var terms = Fields.SelectMany(static field => (string[])["--index", $"{field}=x", "--index", $"{field}=a=b, é"]);
        var value = Fields.Aggregate(new Value(), static (value, field) => value.WithIndex(field, "x", "a=b, é"));

        Assert.Equal("", (await Run(["put", "b", "cli", "v", .. terms])).Error);
        // Two writes without a context make siblings, which are returned as multipart.
        for (var i = 0; i < 2; i++) Assert.IsType<Stored>(await _cluster["node1"].Put(Key.Of("b", "net"), value));

        var stored = Assert.IsType<Found>(await _cluster["node1"].Get("b", "cli"));
        Assert.Equal(value.Metadata, stored.Siblings.Single().Value!.Metadata);
        foreach (var field in Fields)
        {
            Assert.Equal("cli\nnet\n", (await Run("find", "b", field, "x")).Text);
            foreach (var key in (string[])["cli", "net"])
            {
                var index = JsonNode.Parse((await Run("get", "b", key, "--json")).Text)!["siblings"]![0]!["index"]!;
                Assert.Equal(["a=b, é", "x"], index[field]!.AsArray().Select(static term => (string)term!).Order());
            }
        }
    }

    [Theory]
    [InlineData("name_bin")]
    [InlineData("%FF_bin=x")]
    [InlineData("name_bin=%")]
    [InlineData("first%20name=x")]
    [InlineData("first%20age_int=old")]
    public async Task A_malformed_encoded_index_header_is_rejected(string header)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { { EncodedIndexHeader.Name, header } } };
        using var body = new StringContent("v");

        using var response = await http.PutAsync(new Uri($"{_cluster["node1"].Url}/buckets/b/keys/k"), body);

        Assert.Equal(400, (int)response.StatusCode);
    }

    [Fact]
    public async Task Listings_escape_control_characters_or_end_items_with_NUL()
    {
        Assert.Equal("", (await Run("put", "b\n", "a\nb\\\e", "v", "--index", "t_bin=x\ty")).Error);
        Assert.Equal("b\\n\n", (await Run("buckets")).Text);
        Assert.Equal("b\n\0", (await Run("buckets", "-0")).Text);
        Assert.Equal(@"a\nb\\\x1b" + "\n", (await Run("keys", "b\n")).Text);
        Assert.Equal("a\nb\\\e\0", (await Run("keys", "b\n", "-0")).Text);
        Assert.Equal("x\\ty\t" + @"a\nb\\\x1b" + "\n", (await Run("find", "b\n", "t_bin", "a", "z", "--terms")).Text);
        Assert.Equal("x\ty\0a\nb\\\e\0", (await Run("find", "b\n", "t_bin", "a", "z", "--terms", "--null")).Text);
        Assert.Equal(2, (await Run("keys", "b\n", "-0", "--json")).ExitCode);

        Assert.Equal("", (await Run("set", "add", "s", "k", "a\r\n", @"C:\temp", "z\0")).Error);
        Assert.Equal("C:\\\\temp\na\\r\\n\nz\\x00\n", (await Run("set", "get", "s", "k")).Text);
        var ambiguous = await Run("set", "get", "s", "k", "-0");
        Assert.Equal((1, "C:\\temp\0a\r\n\0"), (ambiguous.ExitCode, ambiguous.Text));
        Assert.Equal("", (await Run("map", "update", "m", "k", "note_register=a\nb")).Error);
        Assert.Equal("note_register: a\\nb\n", (await Run("map", "get", "m", "k")).Text);
    }

    private Task<ToolRun> Run(params string[] args) => ToolRun.Of(["--url", _cluster["node1"].Url, .. args]);
}
