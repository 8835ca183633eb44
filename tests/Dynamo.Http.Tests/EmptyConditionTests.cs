using System.Text;
using Dynamo.Core;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Dynamo.Riak.Tests;
using Google.Protobuf;

namespace Dynamo.Http.Tests;

/// <summary>An empty or malformed condition never makes a write unconditional.</summary>
public sealed class EmptyConditionTests(ConsistentCluster fixture) : IClassFixture<ConsistentCluster>
{
    private const string Consistent = "/types/accounts/buckets/users", Ordinary = "/buckets/users";

    private readonly string _key = Guid.NewGuid().ToString("N");

    [Theory]
    [InlineData("PUT DELETE", "If-Match:")]
    [InlineData("PUT DELETE", "If-None-Match:")]
    [InlineData("PUT DELETE", "If-None-Match:,")]
    [InlineData("PUT DELETE", "If-None-Match:\"\"")]
    [InlineData("PUT DELETE", "If-None-Match:\"*\"")]
    [InlineData("PUT DELETE", "If-None-Match:\"abc")]
    [InlineData("PUT DELETE", "If-Unmodified-Since:")]
    [InlineData("PUT DELETE", "If-Unmodified-Since:yesterday")]
    [InlineData("PUT DELETE", "X-Riak-Vclock:?")]
    [InlineData("DELETE", "X-Riak-Vclock:")]
    public async Task A_write_with_such_a_header_is_rejected_in_any_bucket(string methods, string header)
    {
        foreach (var path in (string[])[$"{Consistent}/keys/{_key}", $"{Ordinary}/keys/{_key}"])
        {
            Assert.Equal(204, await Send("PUT", path, "kept"));
            foreach (var method in methods.Split(' '))
                Assert.Equal(400, await Send(method, path, "new", header, "X-Dynamo-Overwrite:true"));
            Assert.Equal("kept", await Read(path));
        }
    }

    [Fact]
    public async Task An_empty_context_on_a_consistent_put_creates_and_never_overwrites()
    {
        var path = $"{Consistent}/keys/{_key}";
        Assert.Equal(204, await Send("PUT", path, "kept", "X-Riak-Vclock:"));
        Assert.Equal(412, await Send("PUT", path, "new", "X-Riak-Vclock:"));
        Assert.Equal(400, await Send("PUT", path, "new", "X-Riak-Vclock:", "X-Dynamo-Overwrite:true"));
        Assert.Equal(400, await Send("PUT", path, "new", "X-Riak-Vclock:", "If-Match:*"));
        Assert.Equal(412, await Send("DELETE", path, "", "If-Match:\"\""));
        Assert.Equal(409, await Send("DELETE", path, "", "X-Riak-If-Not-Modified:"));
        Assert.Equal("kept", await Read(path));
    }

    [Theory]
    [InlineData("""{"context":"","value":"bmV3"}""", 412)]
    [InlineData("""{"context":null,"value":"bmV3"}""", 412)]
    [InlineData("""{"base":"","value":"bmV3"}""", 412)]
    [InlineData("""{"context":"?","value":"bmV3"}""", 400)]
    public async Task An_edit_without_a_valid_context_does_not_replace_a_consistent_value(string edit, int status)
    {
        var path = $"{Consistent}/keys/{_key}";
        Assert.Equal(204, await Send("PUT", path, "kept"));
        Assert.Equal(status, await Send("POST", $"/admin/edit/users/{_key}?type=accounts", edit));
        Assert.Equal("kept", await Read(path));
    }

    [Fact]
    public async Task A_data_type_is_not_deleted_with_an_empty_context()
    {
        var path = $"{Ordinary}/datatypes/{_key}";
        Assert.Equal(204, await Send("POST", path, """{"add":"kept"}"""));
        Assert.Equal(400, await Send("DELETE", path, "", "X-Riak-Vclock:"));
        foreach (var body in (string[])["""{"context":""}""", """{"context":null}""", """{"ctx":"YQ=="}""", "\"YQ==\""])
            Assert.Equal(400, await Send("DELETE", path, body));
        Assert.Contains("kept", await Read(path));
        Assert.Equal(204, await Send("DELETE", path, "{}"));
    }

    [Theory]
    [InlineData("accounts", Consistent)]
    [InlineData("default", Ordinary)]
    public async Task Protocol_buffers_reject_a_delete_with_an_empty_vclock(string type, string bucket)
    {
        var path = $"{bucket}/keys/{_key}";
        Assert.Equal(204, await Send("PUT", path, "kept"));
        using var wire = new Wire(fixture.Cluster["node1"].RiakPort);
        var delete = new RpbDelReq
        {
            Type = ByteString.CopyFromUtf8(type),
            Bucket = ByteString.CopyFromUtf8("users"),
            Key = ByteString.CopyFromUtf8(_key),
            Vclock = ByteString.Empty,
        };
        Assert.Contains("vclock is empty", await wire.ExpectError(MessageCodes.Delete, delete));
        Assert.Equal("kept", await Read(path));
    }

    // The .NET client and the actor messages send this request as it is.
    [Fact]
    public async Task A_request_for_an_unchanged_key_without_a_valid_context_changes_nothing()
    {
        var path = $"{Consistent}/keys/{_key}";
        Assert.Equal(204, await Send("PUT", path, "kept"));
        var (node, key) = (fixture.Cluster["node1"].Port, Key.Of("accounts", "users", _key));
        foreach (var value in (Value?[])[null, new Value()])
        {
            var write = new ConsistentWriteRequest(key, value, WriteCondition.Unchanged, PutOptions.None);
            Assert.IsType<ConditionFailed>(await node.Execute(write));
            Assert.IsType<BadContext>(await node.Execute(write with { Context = new byte[1] }));
        }

        Assert.IsType<BadRequest>(await node.Execute(new DeleteRequest(key, default, PutOptions.None, GetOptions.None)));
        Assert.Equal("kept", await Read(path));
    }

    private Task<string> Read(string path) => fixture.Http.GetStringAsync(new Uri(fixture.Cluster["node1"].Url + path));

    private async Task<int> Send(string method, string path, string body, params string[] headers)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), fixture.Cluster["node1"].Url + path);
        request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        foreach (var parts in headers.Select(static header => header.Split(':', 2)))
            Assert.True(request.Headers.TryAddWithoutValidation(parts[0], parts[1]));
        using var response = await fixture.Http.SendAsync(request);
        return (int)response.StatusCode;
    }
}
