using Dynamo.Core;
using Dynamo.Riak;
using Google.Protobuf;

namespace Dynamo.Http.Tests;

/// <summary>Creating, activating and using bucket types over HTTP.</summary>
public sealed class TypeTests
{
    private const string Json = "Content-Type: application/json";

    [Fact]
    public async Task A_node_that_is_behind_does_not_report_a_key_of_an_unknown_type_as_absent()
    {
        const string path = "/types/accounts/buckets/b/keys/k";
        await using var service = await Service.Start();
        service.Node.IsBehind = true;
        var (status, body) = Of(await service.Request("GET", path));
        Assert.Equal(503, status);
        Assert.StartsWith("node1 does not know the bucket type accounts yet.", body);
        var overProtobuf = RiakNames.Bucket(
            service.Node, ByteString.CopyFromUtf8("accounts"), ByteString.CopyFromUtf8("b"), out _);
        Assert.Equal(body.TrimEnd(), overProtobuf?.Message);

        service.Node.IsBehind = false;
        Assert.Equal((404, "Unknown bucket type: accounts\n"), Of(await service.Request("GET", path)));
    }

    [Fact]
    public async Task A_type_is_created_activated_used_and_changed()
    {
        await using var service = await Service.Start();
        Assert.Equal(204, (await service.Request("POST", "/admin/types/create", "{\"type\":\"a b\",\"props\":{\"n_val\":2}}", Json)).Status);
        Assert.Equal((404, "Unknown bucket type: a b\n"), await Put(service, "/types/a%20b/buckets/b/keys/k"));
        Assert.Equal((404, "Unknown bucket type: a b\n"), Of(await service.Request("GET", "/types/a%20b/props")));
        Assert.Equal(204, (await service.Request("POST", "/admin/types/activate", "{\"type\":\"a b\"}", Json)).Status);
        Assert.Equal((204, ""), await Put(service, "/types/a%20b/buckets/b/keys/k"));
        Assert.Equal((200, "v"), Of(await service.Request("GET", "/types/a%20b/buckets/b/keys/k")));
        Assert.Equal(404, (await service.Request("GET", "/buckets/b/keys/k")).Status);
        Assert.Equal((204, ""), await Put(service, "/buckets/b/keys/plain"));
        Assert.Equal((200, "{\"buckets\":[\"b\"]}"), Of(await service.Request("GET", "/types/a%20b/buckets?buckets=true")));
        Assert.Equal((200, "{\"keys\":[\"k\"]}"), Of(await service.Request("GET", "/types/a%20b/buckets/b/keys?keys=true")));
        Assert.Equal((200, "{\"keys\":[\"plain\"]}"), Of(await service.Request("GET", "/types/default/buckets/b/keys?keys=true")));
        Assert.Equal(204, (await service.Request("POST", "/types/a%20b/buckets/b/counters/c", "5")).Status);
        Assert.Equal((200, "5"), Of(await service.Request("GET", "/types/a%20b/buckets/b/counters/c")));
        Assert.StartsWith("/types/a%20b/buckets/b/keys/", (await service.Request("POST", "/types/a%20b/buckets/b/keys", "v", "Content-Type: a/b")).Header("Location"));

        Assert.Equal(204, (await service.Request("PUT", "/types/a%20b/props", "{\"props\":{\"allow_mult\":false}}", Json)).Status);
        var props = (await service.Json("/types/a%20b/buckets/b/props")).GetProperty("props");
        Assert.Equal(("b", true, 2, false), (props.GetProperty("name").GetString(), props.GetProperty("active").GetBoolean(),
            props.GetProperty("n_val").GetInt32(), props.GetProperty("allow_mult").GetBoolean()));
        Assert.Equal(204, (await service.Request("PUT", "/types/a%20b/buckets/b/props", "{\"props\":{\"r\":1}}", Json)).Status);
        Assert.Equal(204, (await service.Request("POST", "/admin/types/update", "{\"type\":\"a b\",\"props\":{\"n_val\":4}}", Json)).Status);
        Assert.Equal(
            new BucketProperties { NVal = 4, R = QuorumSize.One, AllowMult = false }, service.Node.Properties(TypedBucket.Name("a b", "b")));
        Assert.Equal(204, (await service.Request("DELETE", "/types/a%20b/buckets/b/props")).Status);
        Assert.Equal(new BucketProperties { NVal = 4, AllowMult = false }, service.Node.Properties(TypedBucket.Name("a b", "b")));
        Assert.Equal(BucketProperties.Standard, service.Node.Properties("b"));
        var types = (await service.Json("/admin/types")).GetProperty("types").EnumerateArray().ToList();
        Assert.Equal(["default", "a b"], types.Select(static t => t.GetProperty("name").GetString()));
    }

    [Theory]
    [InlineData("create", "{\"type\":\"kv\"}", 409, "kv is already an active bucket type.")]
    [InlineData("create", "{\"type\":\"default\"}", 409, "default is already an active bucket type.")]
    [InlineData("create", "{\"type\":\"x\",\"props\":{\"n_val\":0}}", 400, "n_val is 0")]
    [InlineData("create", "{\"type\":\"x\",\"props\":{\"datatype\":\"flag\"}}", 400, "datatype must be one of counter, set, map, hll and gset.")]
    [InlineData("create", "{\"type\":\"x\",\"props\":{\"write_once\":true}}", 400, "Bucket types with write_once are not supported.")]
    [InlineData("create", "{\"type\":\"x\",\"props\":{\"consistent\":true,\"n_val\":8}}", 400, "n_val is 8; for a consistent bucket type it must be 1 to 7.")]
    [InlineData("create", "{\"type\":\"x\",\"properties\":{}}", 400, "The body must be")]
    [InlineData("create", "{\"type\":\"\"}", 400, "The body must be")]
    [InlineData("create", "{\"type\":\"\\udfffkv\\udfffb\"}", 400, "The body must be")]
    [InlineData("create", "kv", 400, "Line 1, column 1 is not JSON")]
    [InlineData("activate", "{\"type\":\"x\"}", 404, "x is not an existing bucket type.")]
    [InlineData("update", "{\"type\":\"default\",\"props\":{\"datatype\":\"set\"}}", 400, "Create a new type")]
    public async Task An_invalid_type_operation_is_rejected_with_a_message(string verb, string body, int status, string expectedError)
    {
        await using var service = await Service.Start();
        service.Node.Create("kv", BucketProperties.Standard);
        var response = await service.Request("POST", $"/admin/types/{verb}", body, Json);
        Assert.Equal(status, response.Status);
        Assert.Contains(expectedError, response.Body, StringComparison.Ordinal);
        Assert.Single(service.Node.BucketTypes);
    }

    [Fact]
    public async Task The_default_type_applies_to_unconfigured_buckets()
    {
        await using var service = await Service.Start();
        await service.Request("PUT", "/buckets/own/props", "{\"props\":{\"n_val\":2}}", Json);
        var change = "{\"type\":\"default\",\"props\":{\"allow_mult\":false,\"r\":\"one\",\"w\":1}}";
        Assert.Equal(204, (await service.Request("POST", "/admin/types/update", change, Json)).Status);
        foreach (var path in (string[])["/types/default/props", "/buckets/b/props"])
        {
            var props = (await service.Json(path)).GetProperty("props");
            Assert.False(props.GetProperty("allow_mult").GetBoolean());
            Assert.Equal("one", props.GetProperty("r").GetString());
            Assert.Equal(1, props.GetProperty("w").GetInt32());
        }

        Assert.True(service.Node.Properties("own").AllowMult);
        Assert.Equal(204, (await service.Request("DELETE", "/buckets/own/props")).Status);
        Assert.False(service.Node.Properties("own").AllowMult);
        Assert.Equal("literal", (await service.Json("/admin/settings")).GetProperty("plus_in_keys").GetString());
        Assert.Single((await service.Json("/admin/types")).GetProperty("types").EnumerateArray());
    }

    [Fact]
    public async Task A_preference_list_has_a_fallback_for_an_unreachable_owner()
    {
        await using var service = await Service.Start();
        await service.Request("PUT", "/buckets/b/props", "{\"props\":{\"n_val\":2}}", Json);
        var seen = new HashSet<string>();
        for (var i = 0; i < 20; i++)
        {
            var nodes = (await service.Json($"/buckets/b/keys/k{i}/preflist")).GetProperty("preflist").EnumerateArray().ToList();
            Assert.Equal(["node1", "node3"], nodes.Select(static n => n.GetProperty("node").GetString()).Order());
            seen.Add(string.Join(' ', nodes.Select(static n => n.GetProperty("primary").GetBoolean())));
        }

        Assert.Equal(["True False", "True True"], seen.Order());
    }

    // The internal encoding of typed bucket names, and paths that could be confused with it.
    [Theory]
    [InlineData("/buckets/%FFkv%FFb/keys/k", 400)]
    [InlineData("/buckets/%ED%BF%BFkv%ED%BF%BFb/keys/k", 400)]
    [InlineData("/riak/%FFkv%FFb/k", 400)]
    [InlineData("/types/kv%FFb/buckets/b/keys/k", 404)]
    [InlineData("/types/%FFkv%FF/buckets/b/keys/k", 404)]
    [InlineData("/types/kv/buckets/%FFkv%FFb/keys/k", 400)]
    [InlineData("/types/kv/buckets/%FF/keys/k", 400)]
    [InlineData("/types//buckets/b/keys/k", 404)]
    public async Task A_typed_bucket_is_accessible_only_through_its_type(string path, int status)
    {
        await using var service = await Service.Start();
        service.Node.Create("kv", BucketProperties.Standard);
        service.Node.Seed(Key.Of("kv", "b", "k"), Service.Text("typed"));
        Assert.Equal(status, (await service.Request("GET", path)).Status);
        Assert.Equal(status, (await Put(service, path)).Status);
        Assert.Equal(200, (await service.Request("GET", "/types/kv/buckets/b/keys/k")).Status);
    }

    private static async Task<(int Status, string Body)> Put(Service service, string path) => Of(await service.Put(path, "v"));

    private static (int Status, string Body) Of(RawResponse response) => (response.Status, response.Body);
}
