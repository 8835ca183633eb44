using System.Text.Json;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Http.Tests;

/// <summary>CRDTs over HTTP, against an embedded cluster.</summary>
public sealed class DataTypeTests : IAsyncLifetime
{
    private const string Json = "Content-Type: application/json", Bare = "?include_context=false";
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0 });
        foreach (var kind in (string[])["counter", "set", "map"])
        {
            var type = $"{{\"type\":\"{kind}s\",\"props\":{{\"datatype\":\"{kind}\"}}}}";
            Assert.Equal((204, ""), await Ask("POST", "/admin/types/create", type));
            Assert.Equal((204, ""), await Ask("POST", "/admin/types/activate", $"{{\"type\":\"{kind}s\"}}"));
        }
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task An_untyped_bucket_infers_the_data_type_from_the_update()
    {
        const string prefix = "/buckets/carts/datatypes/";
        Assert.Equal((404, "{\"error\":\"notfound\"}"), await Ask("GET", prefix + "a"));
        Assert.Equal((204, ""), await Ask("POST", prefix + "a", "{\"add_all\":[\"milk\",\"bread\"]}"));
        Assert.Equal((204, ""), await Ask("POST", prefix + "a", "{\"remove\":\"milk\"}"));
        Assert.Equal((200, "{\"type\":\"set\",\"value\":[\"bread\"]}"), await Ask("GET", prefix + "a" + Bare));
        Assert.Equal((204, ""), await Ask("POST", prefix + "a", "{\"add\":\"a b+%\"}"));
        Assert.Equal((200, "{\"type\":\"set\",\"value\":[\"a b+%\"]}"),
            await Ask("GET", prefix + "a?element=a%20b%2B%25"));
        Assert.Equal(404, (await Ask("GET", prefix + "a?element=milk")).Status);
        Assert.Equal(400, (await Ask("GET", prefix + "a?element=milk&type=map")).Status);
        Assert.Equal((204, ""), await Ask("POST", prefix + "a", "{\"remove\":\"a b+%\"}"));
        Assert.Equal((204, ""), await Ask("POST", prefix + "b", "{\"update\":{\"n_counter\":2,\"gone_flag\":true}}"));
        Assert.Equal((204, ""), await Ask("POST", prefix + "b", "{\"remove\":\"gone_flag\"}"));
        Assert.Equal((200, "{\"type\":\"map\",\"value\":{\"n_counter\":2}}"), await Ask("GET", prefix + "b" + Bare));
        const string shown = "?returnbody=true";
        const string minus = "{\"type\":\"counter\",\"value\":-3}";
        Assert.Equal((200, minus), await Ask("POST", prefix + "c" + shown, "{\"decrement\":3}"));
        Assert.Equal((200, minus), await Ask("GET", prefix + "c"));
        Assert.Equal((200, "-3"), await Ask("GET", "/buckets/carts/counters/c"));
        var grown = await Ask("POST", prefix + "d" + shown, "{\"type\":\"gset\",\"add\":\"x\"}");
        Assert.Equal((200, "{\"type\":\"gset\",\"value\":[\"x\"]}"), grown);
        foreach (var key in "abcd")
        {
            Assert.Equal((204, ""), await Ask("DELETE", prefix + key));
            Assert.Equal((404, "{\"error\":\"notfound\"}"), await Ask("GET", prefix + key));
            Assert.Equal(404, (await Ask("DELETE", prefix + key)).Status);
        }
    }

    [Theory]
    [InlineData("set", "{\"add\":\"x\"}")]
    [InlineData("map", "{\"update\":{}}")]
    [InlineData("counter", "1")]
    public async Task A_data_type_can_be_deleted_through_the_object_path(string kind, string update)
    {
        var (value, data) = ($"/types/{kind}s/buckets/b/keys/k", $"/types/{kind}s/buckets/b/datatypes/k");
        Assert.Equal((204, ""), await Ask("POST", data, update));
        Assert.Equal(200, (await Ask("GET", data)).Status);
        Assert.Equal((204, ""), await Ask("DELETE", value));
        Assert.Equal((404, $"{{\"type\":\"{kind}\",\"error\":\"notfound\"}}"), await Ask("GET", data));
        Assert.Equal(404, (await Ask("DELETE", value)).Status);
    }

    [Theory]
    [InlineData("set", "{\"add\":\"x\"}")]
    [InlineData("map", "{\"update\":{\"n_counter\":1}}")]
    [InlineData("counter", "1")]
    public async Task A_plain_value_coexists_with_a_data_type_as_a_sibling(string kind, string update)
    {
        var (value, data) = ($"/types/{kind}s/buckets/b/keys/p", $"/types/{kind}s/buckets/b/datatypes/p");
        Assert.Equal((204, ""), await Ask("PUT", value, "\"plain\""));
        Assert.Equal((200, "\"plain\""), await Ask("GET", value));
        Assert.Equal(404, (await Ask("GET", data)).Status);
        Assert.Equal((204, ""), await Ask("POST", data, update));
        var both = await RawHttp.Request(Port, "GET", value, "", "Accept: multipart/mixed");
        Assert.Equal(300, both.Status);
        Assert.Contains("\"plain\"", both.Body, StringComparison.Ordinal);
        var alone = await Ask("GET", data);
        Assert.Equal(200, alone.Status);
        Assert.DoesNotContain("plain", alone.Body, StringComparison.Ordinal);
        Assert.Equal((204, ""), await Ask("DELETE", value));
        Assert.Equal(404, (await Ask("GET", value)).Status);
        Assert.Equal(404, (await Ask("GET", data)).Status);
        Assert.Equal(404, (await Ask("DELETE", value)).Status);
    }

    [Theory]
    [InlineData("{\"add\":\"a\",\"remove\":\"a\"}", "[]")]
    [InlineData("{\"add_all\":[\"a\",\"b\"],\"remove_all\":[\"b\",\"c\"]}", "[\"a\"]")]
    [InlineData("{\"remove\":\"a\",\"add\":\"a\"}", "[\"a\"]")]
    public async Task Adds_and_removes_in_one_update_are_applied_in_order(string update, string elements)
    {
        var set = $"/types/sets/buckets/order/datatypes/{Guid.NewGuid()}";
        Assert.Equal((204, ""), await Ask("POST", set, update));
        Assert.Equal((200, $"{{\"type\":\"set\",\"value\":{elements}}}"), await Ask("GET", set + Bare));
        var map = $"/types/maps/buckets/order/datatypes/{Guid.NewGuid()}";
        Assert.Equal((204, ""), await Ask("POST", map, $"{{\"update\":{{\"s_set\":{update}}}}}"));
        Assert.Equal((200, $"{{\"type\":\"map\",\"value\":{{\"s_set\":{elements}}}}}"), await Ask("GET", map + Bare));

        // The context does not cover an add in the same update, so that add survives.
        Assert.Equal((204, ""), await Ask("POST", set, "{\"add\":\"a\"}"));
        var seen = JsonDocument.Parse((await Ask("GET", set)).Body).RootElement.GetProperty("context").GetString();
        var again = $"{{\"add\":\"a\",\"remove\":\"a\",\"context\":\"{seen}\"}}";
        Assert.Equal((204, ""), await Ask("POST", set, again));
        Assert.Equal((200, "{\"type\":\"set\",\"value\":[\"a\"]}"), await Ask("GET", set + Bare));
    }

    [Theory]
    [InlineData("/buckets/d", "", "{\"add\":\"x\"}", "{\"add\":\"y\"}", "[\"y\"]")]
    [InlineData("/types/sets/buckets/d", "", "{\"add\":\"x\"}", "{\"add\":\"y\"}", "[\"y\"]")]
    [InlineData("/types/maps/buckets/d", "", "{\"update\":{\"a_flag\":true}}", "{\"update\":{\"b_flag\":true}}", "{\"b_flag\":true}")]
    public async Task A_delete_with_a_context_preserves_later_updates(string bucket, string query, string first, string second, string left)
    {
        foreach (var isHeader in (bool[])[true, false])
        {
            var data = $"{bucket}/datatypes/{Guid.NewGuid()}{query}";
            Assert.Equal((204, ""), await Ask("POST", data, first));
            var seen = JsonDocument.Parse((await Ask("GET", data)).Body).RootElement.GetProperty("context").GetString();
            Assert.Equal((204, ""), await Ask("POST", data, second));
            var deleted = isHeader
                ? await RawHttp.Request(Port, "DELETE", data, "{}", $"X-Riak-Vclock: {seen}", Json)
                : await RawHttp.Request(Port, "DELETE", data, $"{{\"context\":\"{seen}\"}}", Json);
            Assert.Equal((204, ""), (deleted.Status, deleted.Body));
            Assert.Contains($"\"value\":{left}", (await Ask("GET", data)).Body, StringComparison.Ordinal);
            Assert.Equal(400, (await Ask("DELETE", data, "{\"context\":\"no\"}")).Status);
            Assert.Equal(400, (await Ask("DELETE", data, "no")).Status);
            Assert.Equal((204, ""), await Ask("DELETE", data, "{}"));
            Assert.Equal(404, (await Ask("GET", data)).Status);
        }
    }

    [Fact]
    public async Task A_delete_through_the_object_path_preserves_later_updates()
    {
        const string value = "/types/sets/buckets/b/keys/w", data = "/types/sets/buckets/b/datatypes/w";
        await Ask("POST", data, "{\"add\":\"x\"}");
        var seen = await RawHttp.Request(Port, "GET", value);
        await Ask("POST", data, "{\"add\":\"y\"}");
        Assert.Equal(412, (await RawHttp.Request(Port, "DELETE", value, "", $"If-Match: {seen.Header("ETag")}")).Status);
        Assert.Equal(204, (await RawHttp.Request(Port, "DELETE", value, "", $"X-Riak-Vclock: {seen.Header("X-Riak-Vclock")}")).Status);
        Assert.Equal((200, "{\"type\":\"set\",\"value\":[\"y\"]}"), await Ask("GET", data + Bare));
    }

    [Fact]
    public async Task A_large_context_does_not_count_towards_the_update_size_limit()
    {
        var set = _cluster["node1"].Set("carts", "many");
        await set.Add(Enumerable.Range(0, 25_000).Select(static i => $"{i:x8}-{i * 7919L:x16}-{i * 104729L:x16}"));
        var seen = JsonDocument.Parse((await Ask("GET", "/buckets/carts/datatypes/many")).Body).RootElement;
        var context = seen.GetProperty("context").GetString()!;
        Assert.InRange(context.Length, (1 << 20) + 1, int.MaxValue);
        var first = seen.GetProperty("value")[0].GetString()!;
        var remove = $"{{\"remove\":\"{first}\",\"context\":\"{context}\"}}";
        Assert.Equal((204, ""), await Ask("POST", "/buckets/carts/datatypes/many", remove));
        Assert.False(await set.Contains(first));
        var large = $"{{\"add\":\"{new string('x', 1 << 20)}\"}}";
        Assert.Equal(413, (await Ask("POST", "/buckets/carts/datatypes/many", large)).Status);
    }

    [Fact]
    public async Task Keys_are_generated_and_binary_field_names_round_trip()
    {
        var made = await RawHttp.Request(Port, "POST", "/types/sets/buckets/b/datatypes", "{\"add\":\"x\"}");
        Assert.Equal(201, made.Status);
        Assert.Contains("[\"x\"]", (await Ask("GET", made.Header("Location")!)).Body, StringComparison.Ordinal);

        var root = DataPath.Root(DataKind.Map);
        var key = Key.OfData("maps", "b", "bytes");
        await _cluster["node1"].Port.Execute(
            new DataUpdate(DataKind.Map).Assign(root.Field(DataKind.Register, [0xFF]), [0x80, 0x41]).ToRequest(key));
        using var shown = JsonDocument.Parse((await Ask("GET", "/types/maps/buckets/b/datatypes/bytes")).Body);
        var field = shown.RootElement.GetProperty("value").EnumerateObject().Single();
        var changed = new Dictionary<string, string> { [field.Name] = field.Value.GetString() + "!" };
        var update = JsonSerializer.Serialize(new { update = changed });
        Assert.Equal((204, ""), await Ask("POST", "/types/maps/buckets/b/datatypes/bytes", update));
        var found = (Found)await _cluster["node1"].Port.Execute(new GetRequest(key, GetOptions.None));
        var register = Assert.Single(DataValue.Of(found.Siblings, DataKind.Map)!.Fields);
        Assert.Equal((byte[])[0xFF], register.Name.ToArray());
        Assert.Equal((byte[])[0x80, 0x41, 0x21], register.Value.Bytes.ToArray());
    }

    [Fact]
    public async Task The_object_path_returns_a_data_type_as_JSON()
    {
        const string value = "/types/sets/buckets/b/keys/v";
        Assert.Equal(404, (await Ask("GET", value)).Status);
        await Ask("POST", "/types/sets/buckets/b/datatypes/v", "{\"add_all\":[\"a\",\"b\"]}");
        var before = await RawHttp.Request(Port, "GET", value);
        Assert.Equal((200, "{\"type\":\"set\",\"value\":[\"a\",\"b\"]}"), (before.Status, before.Body));
        Assert.Equal("application/json", before.Header("Content-Type"));
        var tag = $"If-None-Match: {before.Header("ETag")}";
        Assert.Equal(304, (await RawHttp.Request(Port, "GET", value, "", tag)).Status);
        await Ask("POST", "/types/sets/buckets/b/datatypes/v", "{\"remove\":\"a\"}");
        Assert.Equal(200, (await RawHttp.Request(Port, "GET", value, "", tag)).Status);
    }

    [Fact]
    public async Task A_field_whose_path_is_too_long_is_rejected()
    {
        var deep = "{\"a_register\":\"x\"}";
        for (var i = 0; i < 12; i++) deep = $"{{\"{new string('m', 200)}_map\":{{\"update\":{deep}}}}}";
        var update = $"{{\"update\":{deep}}}";
        const string bare = "/types/maps/buckets/b/datatypes/k";
        var far = "/types/maps/buckets/b/datatypes/" + new string('k', 2048);
        Assert.Equal(204, (await Ask("POST", bare, update)).Status);
        Assert.Equal(200, (await Ask("GET", bare)).Status);
        Assert.Contains("4096 are allowed", (await Ask("POST", far, update)).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("sets", "{\"add\":5}", 400, "An element must be a JSON string, but got 5.")]
    [InlineData("sets", "5", 400, "Invalid operation on datatype 'set': 5")]
    [InlineData("sets", "{\"add\":\"a\",\"context\":\"no\"}", 400, "The context is not base64")]
    [InlineData("sets", "{\"add\":\"\\ud800\"}", 400, "unpaired UTF-16 surrogate")]
    [InlineData("sets", "{\"remove\":\"a\",\"context\":\"bm8h\"}", 400, "context")]
    [InlineData("counters", "1.5", 400, "Invalid operation on datatype 'counter': 1.5")]
    [InlineData("counters", "99999999999999999999", 400, "Invalid operation on datatype 'counter'")]
    [InlineData("counters", "", 400, "The body is empty.")]
    [InlineData("maps", "{\"update\":{\"name\":\"Ann\"}}", 400, "\"name\" is not a valid field name")]
    [InlineData("maps", "{\"update\":{\"name_register\":5}}", 400, "Invalid operation on datatype 'register': 5")]
    [InlineData("maps", "{\"update\":{\"vip_flag\":\"on\"}}", 400, "Invalid operation on datatype 'flag': \"on\"")]
    [InlineData("maps", """{"update":{"vip_flag":"ENABLE"}}""", 400,
        """Invalid operation on datatype 'flag': "ENABLE". The field vip_flag takes "enable", "disable", true""")]
    [InlineData("maps", """{"update":{"a_map":{"update":{"n_counter":"1200"}}}}""", 400,
        """Invalid operation on datatype 'counter': "1200". The field a_map/n_counter takes a 64-bit integer""")]
    [InlineData("maps", """{"update":{"tags_set":{"add":5}}}""", 400, "An element of the field tags_set must be")]
    [InlineData("maps", "{\"remove\":7}", 400, "7 is not a valid field name")]
    [InlineData("nope", "1", 404, "Unknown bucket type: nope")]
    public async Task An_invalid_update_is_rejected_with_a_message(string type, string body, int status, string expectedError)
    {
        var response = await Ask("POST", $"/types/{type}/buckets/b/datatypes/k", body);
        Assert.Equal(status, response.Status);
        Assert.Contains(expectedError, response.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_datatype_is_fixed_when_the_bucket_type_is_created()
    {
        const string own = "/types/sets/buckets/b/props";
        Assert.Contains("\"datatype\":\"set\"", (await Ask("GET", own)).Body, StringComparison.Ordinal);
        Assert.Equal(400, (await Ask("PUT", "/buckets/b/props", "{\"props\":{\"datatype\":\"set\"}}")).Status);
        Assert.Equal(400, (await Ask("PUT", own, "{\"props\":{\"datatype\":\"map\"}}")).Status);
        Assert.Equal(204, (await Ask("PUT", own, "{\"props\":{\"datatype\":\"set\",\"n_val\":2}}")).Status);
        Assert.Equal(400, (await Ask("PUT", own, "{\"props\":{\"allow_mult\":false}}")).Status);
        var (_, rejected) = await Ask("PUT", "/types/sets/props", "{\"props\":{\"datatype\":\"map\"}}");
        Assert.Contains("cannot be changed after activation", rejected, StringComparison.Ordinal);
    }

    private int Port => new Uri(_cluster["node1"].Url).Port;

    private async Task<(int Status, string Body)> Ask(string method, string target, string body = "")
    {
        var response = await RawHttp.Request(Port, method, target, body, Json);
        return (response.Status, response.Body);
    }
}
