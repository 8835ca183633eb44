using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Riak.Messages;
using Google.Protobuf;
using Kind = Dynamo.Riak.Messages.RpbIndexReq.Types.IndexQueryType;

namespace Dynamo.Riak.Tests;

/// <summary>Secondary indexes over Protocol Buffers, where a term may contain any bytes.</summary>
public sealed class IndexTests : IAsyncLifetime
{
    private static readonly ByteString Bucket = Text("b");
    private EmbeddedCluster _cluster = null!;
    private Wire _wire = null!;

    public async Task InitializeAsync()
    {
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0, RiakPort = 0 });
        _wire = new Wire(_cluster["node1"].RiakPort);
    }

    public async Task DisposeAsync()
    {
        _wire.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_field_name_that_is_not_a_header_name_survives_a_round_trip_over_HTTP()
    {
        const string Header = "X-Dynamo-Index-Encoded";
        await Put("k", [("größe_bin", Text("x")), ("read?_bin", ByteString.CopyFrom(0xFF))]);
        using var http = new HttpClient { BaseAddress = new Uri($"{_cluster["node1"].Url}/buckets/b/keys/") };

        using var read = await http.GetAsync(new Uri("k", UriKind.Relative));
        using var body = new StringContent("v") { Headers = { { Header, read.Headers.GetValues(Header) } } };
        using var written = await http.PutAsync(new Uri("copy", UriKind.Relative), body);

        Assert.Equal(["copy", "k"], await Find("größe_bin", Text("x")));
        Assert.Equal(["copy", "k"], await Find("read?_bin", ByteString.CopyFrom(0xFF)));
    }

    [Fact]
    public void A_field_name_that_is_not_UTF8_is_rejected()
    {
        var content = new RpbContent { Indexes = { new RpbPair { Key = ByteString.CopyFrom([0xFF, .. "_bin"u8]) } } };

        Assert.Contains("must be valid UTF-8", RiakContents.Read(content, out _)?.Message);
    }

    [Fact]
    public async Task A_term_may_contain_commas_and_arbitrary_bytes()
    {
        ByteString[] terms = [ByteString.Empty, Text(" \n"), Text("Doe"), Text("Smith, John"), Text("é"), ByteString.CopyFrom(0xFF, 0)];
        await Put("k", [.. terms.Select(static term => ("Name_Bin", term))]);
        var read = await _wire.Request(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Text("k") }, RpbGetResp.Parser);
        var pairs = read.Content[0].Indexes;
        Assert.All(pairs, static pair => Assert.Equal("name_bin", pair.Key.ToStringUtf8()));
        Assert.Equal(terms.Select(Hex).Order(), pairs.Select(static pair => Hex(pair.Value)).Order());
        foreach (var term in terms) Assert.Equal(["k"], await Find("name_bin", term));
        Assert.Empty(await Find("name_bin", Text("Smith")));

        // Writing the fetched content back must not change it.
        await _wire.Request(MessageCodes.Put, new RpbPutReq { Bucket = Bucket, Key = Text("k"), Vclock = read.Vclock, Content = read.Content[0] }, RpbPutResp.Parser);
        Assert.Equal(read.Content[0].Indexes, (await _wire.Request(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Text("k") }, RpbGetResp.Parser)).Content[0].Indexes);
    }

    [Fact]
    public async Task HTTP_and_Protocol_Buffers_queries_return_the_same_results()
    {
        await Put("pb", ("name_bin", Text("Smith, John")), ("age_int", Text("7")));
        using var http = new HttpClient { BaseAddress = new Uri(_cluster["node2"].Url) };
        using var put = new HttpRequestMessage(HttpMethod.Put, "/buckets/b/keys/http") { Content = new StringContent("v") };
        put.Headers.Add("X-Dynamo-Index-name_bin", "Smith%2C%20John,Doe");
        put.Headers.Add("X-Riak-Index-age_int", "7, 8");
        using var stored = await http.SendAsync(put);
        Assert.True(stored.IsSuccessStatusCode);
        Assert.Equal(["http", "pb"], await Find("name_bin", Text("Smith, John")));
        Assert.Equal("""{"keys":["http","pb"]}""", await http.GetStringAsync("/buckets/b/index/name_bin/Smith%2C%20John"));
        Assert.Equal("""{"results":[{"7":"http"},{"7":"pb"},{"8":"http"}]}""", await http.GetStringAsync("/buckets/b/index/age_int/0/9?return_terms=true"));
        using var shown = await http.GetAsync("/buckets/b/keys/pb");
        Assert.Equal("Smith%2C%20John", Assert.Single(shown.Headers.GetValues("X-Dynamo-Index-name_bin")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Paging_continues_on_any_node_and_a_full_result_spans_several_pages(bool isStreamed)
    {
        const int keys = 1100;
        for (var i = 0; i < keys; i++) await _cluster["node1"].Put(Key.Of("b", $"k{i:0000}"), new Value { Body = "v"u8.ToArray() }.WithIndex("n_int", i / 3));
        var request = new RpbIndexReq { Bucket = Bucket, Index = Text("n_int"), Qtype = Kind.Range, RangeMin = Text("0"), RangeMax = Text("999"), Stream = isStreamed };
        var expected = Enumerable.Range(0, keys).Select(static i => $"k{i:0000}").ToList();
        Assert.Equal(expected, Keys(await Query(_wire, request)));
        request.MaxResults = 400;
        var found = new List<string>();
        foreach (var node in (string[])["node1", "node2", "node3"])
        {
            using var wire = new Wire(_cluster[node].RiakPort);
            var response = await Query(wire, request);
            found.AddRange(Keys(response));
            Assert.Equal(node != "node3", response.HasContinuation);
            if (response.HasContinuation) request.Continuation = response.Continuation;
        }

        Assert.Equal(expected, found);
    }

    [Fact]
    public async Task Results_are_filtered_by_regex_and_bucket_type()
    {
        await _cluster.CreateBucketType("other");
        await Put("a", ("name_bin", Text("ann")));
        await Put("b", ("name_bin", Text("bob")));
        var request = new RpbIndexReq { Bucket = Bucket, Index = Text("NAME_bin"), Qtype = Kind.Range, RangeMin = Text("a"), RangeMax = Text("z"), TermRegex = Text("^b+o"), ReturnTerms = true };
        var pair = Assert.Single((await Query(_wire, request)).Results);
        Assert.Equal(("bob", "b"), (pair.Key.ToStringUtf8(), pair.Value.ToStringUtf8()));
        request.Type = Text("other");
        Assert.Empty((await Query(_wire, request)).Results);
        request.Type = Text("none");
        Assert.Equal("No bucket-type named 'none'", await _wire.ExpectError(MessageCodes.Index, request));
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static string Hex(ByteString bytes) => Convert.ToHexString(bytes.Span);

    private static List<string> Keys(RpbIndexResp response) => [.. response.Keys.Select(static key => key.ToStringUtf8())];

    private async Task Put(string key, params (string Field, ByteString Term)[] indexes)
    {
        var content = new RpbContent { Value = Text("v"), Indexes = { indexes.Select(static index => new RpbPair { Key = Text(index.Field), Value = index.Term }) } };
        await _wire.Request(MessageCodes.Put, new RpbPutReq { Bucket = Bucket, Key = Text(key), Content = content }, RpbPutResp.Parser);
    }

    private async Task<List<string>> Find(string field, ByteString term) =>
        Keys(await Query(_wire, new RpbIndexReq { Bucket = Bucket, Index = Text(field), Qtype = Kind.Eq, Key = term }));

    // Merges all messages of a stream into one.
    private static async Task<RpbIndexResp> Query(Wire wire, RpbIndexReq request)
    {
        var all = await wire.Request(MessageCodes.Index, request, RpbIndexResp.Parser);
        while (request.Stream && !all.Done) all.MergeFrom((await wire.Read())!.Value.Message);
        return all;
    }
}
