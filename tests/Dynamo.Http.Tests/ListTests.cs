using System.Text;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Buffered and streamed listings, and their failures.</summary>
public sealed class ListTests
{
    private static readonly Unavailable Failure = new(QuorumKind.R, 3, 2);

    [Fact]
    public async Task A_stream_is_one_object_per_chunk()
    {
        await using var service = await Service.Start();
        service.Node.Pages = [Page(false, "a", "b"), Page(false), Page(true, "c+<&")];
        var response = await service.Request("GET", "/buckets/b/keys?keys=stream");
        Assert.Equal((200, "application/json"), (response.Status, response.Header("Content-Type")));
        Assert.Equal(["{\"keys\":[\"a\",\"b\"]}", "{\"keys\":[]}", "{\"keys\":[\"c+<&\"]}"], RawHttp.Chunks(response));
        Assert.Equal("{\"keys\":[\"a\",\"b\",\"c+<&\"]}", (await service.Request("GET", "/buckets/b/keys?keys=true")).Body);
    }

    [Theory]
    [InlineData("/buckets?buckets=true")]
    [InlineData("/buckets?buckets=stream")]
    [InlineData("/buckets/b/keys?keys=true")]
    [InlineData("/buckets/b/keys?keys=stream")]
    [InlineData("/riak/b?keys=stream")]
    public async Task A_failure_before_the_first_page_is_503(string target)
    {
        await using var service = await Service.Start();
        service.Node.Pages = [Failure];
        Assert.Equal(503, (await service.Request("GET", target)).Status);
    }

    [Fact]
    public async Task A_later_failure_is_503_when_buffered_and_a_final_error_object_when_streamed()
    {
        await using var service = await Service.Start();
        service.Node.Pages = [Page(false, "a"), Failure];
        Assert.Equal(503, (await service.Request("GET", "/buckets/b/keys?keys=true")).Status);
        var chunks = RawHttp.Chunks(await service.Request("GET", "/buckets/b/keys?keys=stream")).ToList();
        Assert.Equal(["{\"keys\":[\"a\"]}", $"{{\"error\":\"{Failure.Sentence}\"}}"], chunks);
    }

    [Fact]
    public async Task The_legacy_path_streams_properties_first()
    {
        await using var service = await Service.Start();
        service.Node.Pages = [Page(true, "a")];
        var chunks = RawHttp.Chunks(await service.Request("GET", "/riak/b?keys=stream")).ToList();
        Assert.StartsWith("{\"props\":{\"name\":\"b\"", chunks[0]);
        Assert.Equal("{\"keys\":[\"a\"]}", chunks[1]);
        Assert.Equal("{}", (await service.Request("GET", "/riak/b?props=false")).Body);
    }

    // Clients take the first object for the properties, whatever is in it.
    [Fact]
    public async Task The_legacy_path_without_properties_streams_an_empty_object_first()
    {
        await using var service = await Service.Start();
        service.Node.Pages = [Page(false, "a"), Page(true, "b")];
        var response = await service.Request("GET", "/riak/b?keys=stream&props=false");
        Assert.Equal(["{}", "{\"keys\":[\"a\"]}", "{\"keys\":[\"b\"]}"], RawHttp.Chunks(response));
    }

    [Fact]
    public async Task Invalid_UTF_8_in_listed_keys_is_mapped_to_private_use_characters()
    {
        await using var service = await Service.Start();
        service.Node.Pages =
        [
            new Listing("b", [new byte[] { 0xFF, (byte)'a', 0 }, "é\"\n\u0001"u8.ToArray(), "%FF"u8.ToArray()], true),
        ];
        var keys = (await service.Json("/buckets/b/keys?keys=true")).GetProperty("keys");
        Assert.Equal(["\U0010FEFFa\0", Encoding.Latin1.GetString("é\"\n\u0001"u8), "%FF"], keys.EnumerateArray().Select(static k => k.GetString()));
    }

    [Theory]
    [InlineData("/buckets", 400)]
    [InlineData("/buckets?buckets=yes", 400)]
    [InlineData("/buckets?buckets=true&timeout=x", 400)]
    [InlineData("/buckets/b/keys?keys=true&timeout=-1", 400)]
    [InlineData("/buckets/b/keys?keys=no", 200)]
    public async Task List_parameters_are_validated(string target, int status)
    {
        await using var service = await Service.Start();
        Assert.Equal(status, (await service.Request("GET", target)).Status);
    }

    [Fact]
    public async Task Head_does_not_list()
    {
        await using var service = await Service.Start();
        service.Node.Pages = [Failure];
        var head = await service.Request("HEAD", "/buckets/b/keys?keys=true");
        Assert.Equal((200, "application/json"), (head.Status, head.Header("Content-Type")));
    }

    private static Listing Page(bool last, params string[] names) =>
        new("b", [.. names.Select(static n => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(n))], last);
}
