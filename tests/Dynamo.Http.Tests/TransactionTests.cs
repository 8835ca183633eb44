using System.Text.Json.Nodes;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Dynamo.Riak.Tests;
using Google.Protobuf;

namespace Dynamo.Http.Tests;

/// <summary>Transactions and sorted buckets over HTTP and protocol buffers.</summary>
public sealed class TransactionTests(ConsistentCluster fixture) : IClassFixture<ConsistentCluster>
{
    private const string Commit = "/types/accounts/transaction", Snapshot = "/types/accounts/snapshot";
    private readonly string _bucket = Guid.NewGuid().ToString("N");

    private string Sorted => $"/types/accounts:sorted/buckets/{_bucket}";

    [Fact]
    public async Task A_transfer_applies_once_with_the_contexts_of_a_snapshot()
    {
        await Json(200, Commit, "{'actions':[{'action':'put','bucket':'$','key':'ann','value':'100'}]}");
        const string both = "{'keys':[{'bucket':'$','key':'ann'},{'bucket':'$','key':'bob'}]}";
        var read = (await Json(200, Snapshot, both))["items"]!;
        Assert.Equal(("100", false), ((string)read[0]!["value"]!, (bool)read[1]!["found"]!));
        var actions = $$"""
            'actions':[{'action':'put','bucket':'$','key':'ann','value':'70','context':'{{read[0]!["context"]}}'},
                       {'action':'put','bucket':'$','key':'bob','value':'30','context':'{{read[1]!["context"]}}'}]
            """;

        var first = await Json(200, Commit, $"{{'token':'$',{actions}}}");
        Assert.Equal(first.ToJsonString(), (await Json(200, Commit, $"{{'token':'$',{actions}}}")).ToJsonString());
        var failure = (await Json(412, Commit, $"{{{actions}}}"))["failures"]![0]!;
        Assert.Equal(("condition_failed", _bucket), ((string)failure["reason"]!, (string)failure["bucket"]!));
        Assert.Equal((int)failure["index"]! == 0 ? "ann" : "bob", (string)failure["key"]!);
        var reused = await Send(Commit, "{'token':'$','actions':[{'action':'delete','bucket':'$','key':'ann'}]}");
        Assert.Equal(400, reused.Status);

        var after = (await Json(200, Snapshot, both))["items"]!.AsArray();
        Assert.Equal(["70", "30"], after.Select(static item => (string)item!["value"]!));
        Assert.Equal((string)first["results"]![1]!["version"]!, (string)after[1]!["version"]!);
    }

    [Fact]
    public async Task A_put_stores_every_part_of_a_value_and_replaces_one_only_if_it_says_so()
    {
        const string put = "'action':'put','bucket':'$','key':'k'";
        await Json(200, Commit, $"{{'actions':[{{{put},'value_base64':'/w==','content_type':'image/png','ttl':'1h',"
            + "'metadata':{'Color':'red'},'index':{'size_int':['7']}}]}");
        var item = (await Json(200, Snapshot, "{'keys':[{'bucket':'$','key':'k'}]}"))["items"]![0]!;
        Assert.Equal(("/w==", "image/png"), ((string)item["value_base64"]!, (string)item["content_type"]!));
        Assert.Equal(("red", "7"), ((string)item["metadata"]!["Color"]!, (string)item["index"]!["size_int"]![0]!));
        Assert.InRange((double)item["ttl"]!, 1, 3600);

        await Json(412, Commit, $"{{'actions':[{{{put},'value':''}}]}}");
        await Json(200, Commit, $"{{'actions':[{{{put},'value':'','condition':'exists'}}]}}");
        await Json(200, Commit, $"{{'actions':[{{{put},'value':'last','condition':'none'}}]}}");
        Assert.Equal((200, "last"), await Send($"/types/accounts/buckets/{_bucket}/keys/k"));
    }

    [Theory]
    [InlineData(
        "{'action':'delete','bucket':'$','key':'b','contxt':'AAAA'}", "actions[1] cannot have the field \"contxt\"")]
    [InlineData(
        "{'action':'delete','bucket':'$','key':'b','context':null}", "actions[1] needs a base64 string in context")]
    [InlineData("{'action':'delete','bucket':'$','key':'b','key':'c'}", "has the field key twice")]
    [InlineData("{'action':'delete','bucket':'$','key':'b','value':'v'}", "cannot have the field \"value\"")]
    [InlineData("{'action':'delete','bucket':'$','key':'b','context':'','condition':'none'}", "either a context or")]
    [InlineData("{'action':'delete','bucket':'$','key':'b','context':'AAAA'}", "context")]
    [InlineData("{'action':'delete','bucket':'$','key':'a'}", "occurs twice")]
    [InlineData("{'action':'delete','bucket':'','sorted':true,'key':'a/b'}", "The bucket is empty")]
    [InlineData("{'action':'delete','bucket':'$','sorted':true,'key':'b'}", "has no '/'")]
    [InlineData("{'action':'delete','bucket':'\\udffd','key':'a/b'}", "not valid Unicode")]
    [InlineData("{'action':'check','bucket':'$','key':'b'}", "A check needs a condition")]
    [InlineData("{'action':'put','bucket':'$','key':'b'}", "needs either value or value_base64")]
    [InlineData("{'action':'put','bucket':'$','key':'b','value':1}", "needs a string in value")]
    [InlineData("{'action':'put','bucket':'$','key':'b','value':'','ttl':0}", "is invalid")]
    [InlineData("{'action':'put','bucket':'$','key':'b','value':'','index':{'f':['x']}}", "actions[1] is invalid")]
    [InlineData("{'bucket':'$','key':'b'}", "needs an action")]
    [InlineData("7", "must be a JSON object")]
    [InlineData("{", "is not JSON")]
    public async Task An_invalid_action_rejects_the_whole_transaction(string action, string message)
    {
        var (status, body) = await Send(
            Commit, $"{{'actions':[{{'action':'put','bucket':'$','key':'a','value':''}},{action}]}}");

        Assert.Equal(400, status);
        Assert.Contains(message, body);
        Assert.Equal(404, (await Send($"/types/accounts/buckets/{_bucket}/keys/a")).Status);
    }

    [Fact]
    public async Task Requests_above_the_limits_or_outside_a_consistent_type_are_rejected()
    {
        var keys = string.Join(',', Enumerable.Range(0, 101).Select(static i => $"{{'bucket':'$','key':'{i}'}}"));
        const string one = "{'keys':[{'bucket':'$','key':'k'}]}";
        Assert.Equal(413, (await Send(Snapshot, $"{{'keys':[{keys}]}}")).Status);
        Assert.Equal(400, (await Send(Snapshot, "{'keys':[]}")).Status);
        Assert.Equal(400, (await Send("/types/default/snapshot", one)).Status);
        Assert.Equal(404, (await Send("/types/unknown/snapshot", one)).Status);
        Assert.Equal(404, (await Send("/types/default:sorted/buckets/b/keys/p%2F1")).Status);
        Assert.Equal(400, (await Send("/types/accounts/buckets/b/range/p")).Status);
        string[] queries = ["max_results=0", "max_results=1001", "max_results=x", "descending=x", "continuation=AAAA"];
        foreach (var query in queries) Assert.Equal(400, (await Send($"{Sorted}/range/p?{query}")).Status);
    }

    [Fact]
    public async Task A_range_is_read_by_bounds_prefix_and_direction_a_page_at_a_time()
    {
        await WriteSorted("a%2Fb/1", "a%2Fb/2", "a%2Fb/20", "a%2Fb/3", "a/b/4");

        Assert.Equal("1 2 20 3", await Range(""));
        Assert.Equal("3 20 2 1", await Range("descending=true"));
        Assert.Equal("2 20", await Range("prefix=2"));
        Assert.Equal("2 20 3", await Range("from=2&to=3"));
        Assert.Equal("20", await Range("from=2&to=3&exclude_from=true&exclude_to=true"));

        async Task<string> Range(string query)
        {
            var (found, continuation) = (new List<string>(), "");
            for (var pages = 0; continuation is not null && pages < 10; pages++)
            {
                var page = await Json(200, $"{Sorted}/range/a%2Fb?{query}&max_results=3&continuation={continuation}");
                found.AddRange(page["items"]!.AsArray().Select(static item => (string)item!["sort_key"]!));
                continuation = (string?)page["continuation"];
            }

            return string.Join(' ', found);
        }
    }

    [Fact]
    public async Task Every_interface_addresses_sorted_buckets_through_the_type_with_a_suffix()
    {
        await WriteSorted("ann/1");

        Assert.Equal((200, "ann/1"), await Send($"{Sorted}/keys/ann%2F1"));
        Assert.Equal(404, (await Send($"/types/accounts/buckets/{_bucket}/keys/ann%2F1")).Status);
        Assert.Equal((200, """{"keys":["ann/1"]}"""), await Send($"{Sorted}/keys?keys=true"));
        Assert.Equal((200, """{"keys":["ann/1"]}"""), await Send($"{Sorted}/index/$key/ann/b"));
        Assert.Equal(_bucket, (string)(await Json(200, $"{Sorted}/props"))["props"]!["name"]!);
        var inspected = await Json(200, $"/admin/inspect/{_bucket}/ann%2F1?type=accounts:sorted");
        Assert.Equal((_bucket, (200, "ann/1")), ((string)inspected["bucket"]!, await Send((string)inspected["path"]!)));
        foreach (var listing in (string[])["/types/TYPE/buckets?buckets=true", "/admin/buckets?type=TYPE"])
        {
            var sorted = (await Json(200, listing.Replace("TYPE", "accounts:sorted")))["buckets"]!.AsArray();
            Assert.Contains(_bucket, sorted.GetValues<string>());
            Assert.All(sorted.GetValues<string>(), static name => Assert.Matches("^[0-9a-f]{32}$", name));
            Assert.DoesNotContain(_bucket, (await Send(listing.Replace("TYPE", "accounts"))).Body);
        }

        using var wire = new Wire(fixture.Cluster["node3"].RiakPort);
        var (type, bucket) = (ByteString.CopyFromUtf8("accounts:sorted"), ByteString.CopyFromUtf8(_bucket));
        var buckets = await wire.Request(
            MessageCodes.ListBuckets, new RpbListBucketsReq { Type = type }, RpbListBucketsResp.Parser);
        Assert.Contains(bucket, buckets.Buckets);
        var get = new RpbGetReq { Type = type, Bucket = bucket, Key = ByteString.CopyFromUtf8("ann/1") };
        Assert.Equal(
            "ann/1", (await wire.Request(MessageCodes.Get, get, RpbGetResp.Parser)).Content[0].Value.ToStringUtf8());
        var keys = await wire.Request(
            MessageCodes.ListKeys, new RpbListKeysReq { Type = type, Bucket = bucket }, RpbListKeysResp.Parser);
        Assert.Equal([get.Key], keys.Keys);
    }

    [Fact]
    public async Task An_existing_type_whose_name_ends_with_the_suffix_keeps_its_plain_buckets()
    {
        await fixture.Cluster.CreateBucketType("old:sorted");
        using var put = await fixture.Http.PutAsync(
            $"{fixture.Cluster["node1"].Url}/types/old:sorted/buckets/b/keys/k", new StringContent("v"));

        Assert.IsType<Core.Found>(await fixture.Cluster["node1"].Get(Core.Key.Of("old:sorted", "b", "k")));
    }

    private async Task WriteSorted(params string[] keys)
    {
        var puts = keys.Select(
            static key => $"{{'action':'put','bucket':'$','sorted':true,'key':'{key}','value':'{key}'}}");
        await Json(200, Commit, $"{{'actions':[{string.Join(',', puts)}]}}");
    }

    private async Task<JsonNode> Json(int status, string path, string? body = null)
    {
        var response = await Send(path, body);
        Assert.True(response.Status == status, $"{response}");
        return JsonNode.Parse(response.Body)!;
    }

    // Sends a GET, or a POST of a body in which ' stands for " and $ for this test's bucket.
    private async Task<(int Status, string Body)> Send(string path, string? body = null)
    {
        var url = fixture.Cluster["node2"].Url + path;
        using var response = await (body is null
            ? fixture.Http.GetAsync(url)
            : fixture.Http.PostAsync(url, new StringContent(body.Replace('\'', '"').Replace("$", _bucket))));
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
