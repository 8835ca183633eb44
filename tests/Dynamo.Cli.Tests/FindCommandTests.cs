using System.Text.Json;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo find</c>, and secondary index terms in <c>put</c> and <c>get</c>.</summary>
public sealed class FindCommandTests : IAsyncLifetime
{
    private FakeNode _node = null!;

    public async Task InitializeAsync() => _node = await FakeNode.Start();

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Continuations_are_followed_to_the_last_page()
    {
        const string path = "GET /buckets/people/index/age_int/-5/40?max_results=1000";
        _node.On(path, 200, """{"keys":["bob","ann"],"continuation":"g2g+/=="}""", Json)
            .On($"{path}&continuation=g2g%2B%2F%3D%3D", 200, """{"keys":["ann"]}""", Json);

        var run = await _node.Run("find", "people", "AGE_int", "-5", "40");

        Assert.Equal((0, "bob\nann\nann\n", ""), (run.ExitCode, run.Text, run.Error));
    }

    [Fact]
    public async Task The_limit_caps_the_page_size()
    {
        const string path = "GET /buckets/b/index/$key/a/z?max_results=";
        _node.On(path.Replace("$", "%24") + "2", 200, """{"keys":["a","b"],"continuation":"x"}""", Json);

        var run = await _node.Run("find", "b", "$key", "a", "z", "--limit", "2");

        Assert.Equal((0, "a\nb\n", ""), (run.ExitCode, run.Text, run.Error));
        Assert.Single(_node.Requests);
    }

    [Fact]
    public async Task Terms_and_a_regular_expression_work_in_a_typed_bucket()
    {
        _node.On(
            "GET /types/t%2Fu/buckets/b/index/name_bin/A%2FB/%C3%A4?max_results=1000&return_terms=true&term_regex=%5ES.%2Bn%24", 200,
            """{"results":[{"Simon":"k1"},{"Son":"k2"}]}""", Json);
        string[] args = ["find", "b", "name_bin", "A/B", "ä", "--terms", "--regex", "^S.+n$", "--type", "t/u"];

        Assert.Equal("Simon\tk1\nSon\tk2\n", (await _node.Run(args)).Text);
        Assert.Equal(
            """{"bucket":"b","field":"name_bin","matches":[{"term":"Simon","key":"k1"},{"term":"Son","key":"k2"}]}""" + "\n",
            (await _node.Run([.. args, "--json"])).Text);
    }

    [Theory]
    [InlineData("name_bin", "ann", "ann\tk\n")]
    [InlineData("$key", "a", "k\tk\n")]
    public async Task Terms_are_printed_even_if_the_response_omits_them(string field, string term, string printed)
    {
        _node.On($"GET /buckets/b/index/{Uri.EscapeDataString(field)}/{term}?max_results=1000&return_terms=true", 200, """{"keys":["k"]}""", Json);

        Assert.Equal(printed, (await _node.Run("find", "b", field, term, "--terms")).Text);
        _node.On($"GET /buckets/b/index/{Uri.EscapeDataString(field)}/{term}?max_results=1000", 200, """{"keys":["k"]}""", Json);
        Assert.Equal($$"""{"bucket":"b","field":"{{field}}","keys":["k"]}""" + "\n", (await _node.Run("find", "b", field, term, "--json")).Text);
    }

    [Fact]
    public async Task A_failed_page_is_an_error_after_the_earlier_results()
    {
        const string path = "GET /buckets/b/index/name_bin/a/z?max_results=1000";
        _node.On(path, 200, """{"keys":["a"],"continuation":"x"}""", Json).On($"{path}&continuation=x", 503, "No owner of 3 partitions can be asked.");

        var run = await _node.Run("find", "b", "name_bin", "a", "z");

        Assert.Equal((4, "a\n", "No owner of 3 partitions can be asked.\n"), (run.ExitCode, run.Text, run.Error));
    }

    [Fact]
    public async Task Put_sends_one_header_per_field_and_escapes_terms_with_commas()
    {
        _node.On("PUT /buckets/b/keys/k", 204);

        var run = await _node.Run(
            "put", "b", "k", "v", "--index", "age_int=30", "--index", "name_bin=Zoë", "--index", "name_bin=Smith, John", "--index", "Name_bin=a=b");

        Assert.Equal((0, "", ""), (run.ExitCode, run.Text, run.Error));
        var headers = _node.Requests.Single().Headers;
        Assert.Equal(
            ("30", "Zoë, a=b", "Smith%2C%20John"),
            (headers["X-Riak-Index-age_int"].ToString(), headers["X-Riak-Index-name_bin"].ToString(), headers["X-Dynamo-Index-name_bin"].ToString()));
    }

    [Fact]
    public async Task Get_shows_the_terms_as_JSON()
    {
        _node.On(
            "GET /buckets/b/keys/k", 200, "v", ("Content-Type", "text/plain"), ("x-riak-index-name_bin", "ann, bob"), ("x-dynamo-index-name_bin", "Smith%2C%20John"),
            ("x-riak-index-age_int", "30"), ("X-Riak-Meta-Owner", "x"));

        var sibling = JsonDocument.Parse((await _node.Run("get", "b", "k", "--json")).Text).RootElement.GetProperty("siblings")[0];

        Assert.Equal("""{"age_int":["30"],"name_bin":["ann","bob","Smith, John"]}""", sibling.GetProperty("index").GetRawText());
        Assert.Equal("""{"Owner":"x"}""", sibling.GetProperty("metadata").GetRawText());
    }

    [Fact]
    public async Task Find_returns_the_keys_that_put_indexed()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0 });
        for (var i = 0; i < 12; i++)
            Assert.Equal((0, "", ""), await Run("put", "orders", $"o{i:00}", "v", "--index", $"total_int={(i - 6) * 100}", "--index", i % 2 == 0 ? "name_bin=Smith, John" : "name_bin=a/b+c %"));

        Assert.Equal((0, "o00\no02\no04\no06\no08\no10\n", ""), await Run("find", "orders", "name_bin", "Smith, John"));
        Assert.Equal((0, "o01\no03\n", ""), await Run("find", "orders", "name_bin", "a/b+c %", "--limit", "2"));
        Assert.Equal((0, "-100\to05\n0\to06\n100\to07\n", ""), await Run("find", "orders", "total_int", "-100", "100", "--terms"));
        Assert.Equal((0, "o11\n", ""), await Run("find", "orders", "$key", "o11", "p"));
        Assert.Equal((0, "a/b+c %\to01\n", ""), await Run("find", "orders", "name_bin", "", "b", "--regex", "b.c", "--terms", "--limit", "1"));
        Assert.Equal((0, "", ""), await Run("find", "orders", "name_bin", "nobody"));
        var (code, text, error) = await Run("find", "orders", "name_bin", "a", "b", "--regex", "(?=a)");
        Assert.Equal((2, ""), (code, text));
        Assert.Contains("lookaround", error, StringComparison.Ordinal);

        async Task<(int, string, string)> Run(params string[] args)
        {
            var run = await ToolRun.Of([.. args, "--url", cluster["node2"].Url!]);
            return (run.ExitCode, run.Text, run.Error);
        }
    }

    private static (string, string) Json => ("Content-Type", "application/json");
}
