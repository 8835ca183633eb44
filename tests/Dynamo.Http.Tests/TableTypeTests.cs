using Dynamo.Core;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Dynamo.Riak.Tests;
using Google.Protobuf;

namespace Dynamo.Http.Tests;

/// <summary>HTTP, the console's editor and protocol buffers can only read the tables' bucket type.</summary>
public sealed class TableTypeTests(ConsistentCluster fixture) : IClassFixture<ConsistentCluster>, IAsyncLifetime
{
    private const string Type = TableType.Name, Sorted = Type + ":sorted";
    private const string ReadOnly = "read-only in other APIs", Fixed = "cannot be changed";
    private static readonly Key Stored = Key.OfSorted(Type, "b", "k", "1");

    public async Task InitializeAsync()
    {
        var node = fixture.Cluster["node1"].Port;
        Assert.IsType<CurrentProperties>(await node.Execute(TableType.Creation));
        var write = new ConsistentWriteRequest(Stored, new() { Body = "item"u8.ToArray() }, default, PutOptions.None);
        await Eventually("the key is written", async () =>
            await node.Execute(write with { MayWriteTables = true }) is Core.Stored);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData("PUT", $"/types/{Sorted}/buckets/b/keys/k%2F2", "{}", ReadOnly)]
    [InlineData("POST", $"/types/{Type}/buckets/b/keys", "{}", ReadOnly)]
    [InlineData("DELETE", $"/types/{Sorted}/buckets/b/keys/k%2F1", "", ReadOnly)]
    [InlineData("POST", $"/admin/edit/b/k%2F2?type={Sorted}", "{'value':'eA=='}", ReadOnly)]
    [InlineData(
        "POST", $"/types/{Type}/transaction",
        "{'actions':[{'action':'delete','bucket':'b','sorted':true,'key':'k/1','condition':'none'}]}", ReadOnly)]
    [InlineData("PUT", $"/types/{Sorted}/buckets/b/props", "{'props':{'ttl':60}}", Fixed)]
    [InlineData("PUT", $"/types/{Type}/props", "{'props':{'ttl':60}}", Fixed)]
    [InlineData("POST", "/admin/types/update", $"{{'type':'{Type}','props':{{'ttl':60}}}}", Fixed)]
    public async Task Http_cannot_change_the_type(string method, string path, string body, string message)
    {
        var url = fixture.Cluster["node2"].Url;
        using var request = new HttpRequestMessage(new HttpMethod(method), url + path);
        request.Content = new StringContent(body.Replace('\'', '"'), null, "application/json");
        using var response = await fixture.Http.SendAsync(request);

        Assert.Contains(message, await response.Content.ReadAsStringAsync());
        Assert.InRange((int)response.StatusCode, 400, 409);
        Assert.Equal("item", await fixture.Http.GetStringAsync($"{url}/types/{Sorted}/buckets/b/keys/k%2F1"));
    }

    [Fact]
    public async Task Protocol_buffers_cannot_change_the_type()
    {
        using var wire = new Wire(fixture.Cluster["node3"].RiakPort);
        var (type, bucket, key) = (Utf8(Sorted), Utf8("b"), Utf8("k/1"));
        var read = await wire.Request(
            MessageCodes.Get, new RpbGetReq { Type = type, Bucket = bucket, Key = key }, RpbGetResp.Parser);

        var put = new RpbPutReq { Type = type, Bucket = bucket, Key = key, Vclock = read.Vclock };
        put.Content = read.Content[0];
        Assert.Contains(ReadOnly, await wire.ExpectError(MessageCodes.Put, put));
        var delete = new RpbDelReq { Type = type, Bucket = bucket, Key = key, Vclock = read.Vclock };
        Assert.Contains(ReadOnly, await wire.ExpectError(MessageCodes.Delete, delete));
    }

    private static ByteString Utf8(string text) => ByteString.CopyFromUtf8(text);
}
