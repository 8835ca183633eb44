using System.Text;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Keys and buckets are parsed from the raw request target, byte for byte.</summary>
public sealed class KeyBytesTests
{
    [Fact]
    public async Task Every_byte_can_be_in_a_key()
    {
        await using var service = await Service.Start();
        var name = Enumerable.Range(0, 256).Select(static b => (byte)b).ToArray();
        var encoded = string.Concat(name.Select(static b => $"%{b:x2}"));
        Assert.Equal(204, (await service.Put($"/buckets/b/keys/{encoded}", "all bytes")).Status);
        Assert.Equal("all bytes", (await service.Request("GET", $"/buckets/b/keys/{encoded}")).Body);
        Assert.Equal(name, ((PutRequest)service.Node.Requests[0]).Key.Name.ToArray());

        var listed = await ListedKey(service, "/buckets/b/keys?keys=true");
        Assert.Equal("all bytes", (await service.Request("GET", $"/buckets/b/keys/{Uri.EscapeDataString(listed)}")).Body);
    }

    // Raw UUIDs, truncated and invalid UTF-8, Latin-1, and the private-use characters that escape bytes.
    [Theory]
    [InlineData("8F00")]
    [InlineData("00")]
    [InlineData("550E8400E29B41D4A716446655440000")]
    [InlineData("636166E9")]
    [InlineData("E282AC")]
    [InlineData("E282")]
    [InlineData("C080EDA080F5")]
    [InlineData("F48FBA80")]
    [InlineData("F48FBBBF61F48FBA")]
    [InlineData("F48FBFBF")]
    [InlineData("25384625303061")]
    public async Task A_binary_key_can_be_fetched_by_its_listed_name(string hex)
    {
        await using var service = await Service.Start();
        var name = Convert.FromHexString(hex);
        var made = await service.Request("PUT", $"/buckets/u/keys/{PercentEncoding.Encode(Encoding.UTF8.GetBytes(KeyText.Of(name)))}", "v", "Content-Type: a/b");
        Assert.Equal(204, made.Status);
        Assert.Equal(name, ((PutRequest)service.Node.Requests[0]).Key.Name.ToArray());
        var listed = await ListedKey(service, "/buckets/u/keys?keys=true");
        Assert.Equal(KeyText.Of(name), listed);
        foreach (var path in (string[])["/buckets/u/keys/", "/riak/u/", "/admin/preflist/u/", "/admin/inspect/u/"])
            Assert.Equal(200, (await service.Request("GET", path + Uri.EscapeDataString(listed))).Status);
        if (!hex.StartsWith("F48FB", StringComparison.Ordinal))
            Assert.Equal("v", (await service.Request("GET", $"/buckets/u/keys/{PercentEncoding.Encode(name)}")).Body);
    }

    // RawHttp decodes response bodies as Latin-1.
    private static async Task<string> ListedKey(Service service, string target)
    {
        using var list = JsonDocument.Parse(Encoding.Latin1.GetBytes((await service.Request("GET", target)).Body));
        return list.RootElement.GetProperty("keys")[0].GetString()!;
    }

    [Fact]
    public void The_text_form_of_a_key_round_trips_and_is_unique()
    {
        var random = new Random(11);
        byte[][] pieces = [[0xF4, 0x8F], [0xBA, 0x80], [0xF4, 0x8F, 0xBB, 0x9F], [0xE2, 0x82, 0xAC], "a%8F"u8.ToArray(), [0xC3], [0xA9], [0]];
        var seen = new Dictionary<string, string>();
        var escaped = 0;
        for (var i = 0; i < 5_000; i++)
        {
            byte[] name = [.. Enumerable.Range(0, random.Next(1, 5)).SelectMany(_ => pieces[random.Next(pieces.Length)])];
            var text = KeyText.Of(name);
            Assert.Equal(name, KeyText.Bytes(Encoding.UTF8.GetBytes(text)));
            Assert.Equal(Convert.ToHexString(name), seen.GetValueOrDefault(text, Convert.ToHexString(name)));
            seen[text] = Convert.ToHexString(name);
            if (!PercentEncoding.TryDecodeUtf8(name, out _)) escaped++;
        }

        Assert.InRange(escaped, 1_000, 4_999);
    }

    // Such a request is malformed, but clients often send it.
    [Fact]
    public async Task Unencoded_bytes_in_the_target_are_accepted()
    {
        await using var service = await Service.Start();
        Assert.Equal(204, (await service.Put("/buckets/caf\u00c3\u00a9/keys/\u00e9?w=1&note=\u00ff", "v")).Status);
        var put = (PutRequest)service.Node.Requests.Single();
        Assert.Equal(("café", "E9", QuorumSize.One), (put.Key.Bucket, Convert.ToHexString(put.Key.Name), put.Options.W));
        Assert.Equal("v", (await service.Request("GET", "/buckets/caf%C3%A9/keys/%E9")).Body);
    }

    [Theory]
    [InlineData("/buckets/b/keys/plain", "b", "plain")]
    [InlineData("/buckets/b/keys/a%2Fb%20c", "b", "a/b c")]
    [InlineData("/buckets/a%2Fb/keys/k", "a/b", "k")]
    [InlineData("/buckets/b/keys/a+b", "b", "a+b")]
    [InlineData("/buckets/b/keys/a%2Bb", "b", "a+b")]
    [InlineData("/buckets/b/keys/..", "b", "..")]
    [InlineData("/buckets/b/keys/%2E%2e", "b", "..")]
    [InlineData("/buckets/b/keys/k?w=1", "b", "k")]
    [InlineData("/buckets/b/keys/k%3Fw=1", "b", "k?w=1")]
    [InlineData("/buckets/b/keys/%2525", "b", "%25")]
    [InlineData("/buckets/caf%C3%A9/keys/%e2%82%ac", "café", "€")]
    [InlineData("/buckets/props/keys/props", "props", "props")]
    [InlineData("/riak/b/keys", "b", "keys")]
    [InlineData("/riak/b/a%2Fb", "b", "a/b")]
    [InlineData("http://localhost/buckets/b/keys/k", "b", "k")]
    [InlineData("/types/default/buckets/b/keys/k", "b", "k")]
    [InlineData("/buckets/types/keys/default", "types", "default")]
    public async Task The_bucket_and_key_are_parsed_from_the_request_target(string target, string bucket, string key)
    {
        await using var service = await Service.Start();
        Assert.Equal(204, (await service.Put(target, "v")).Status);
        Assert.Equal(Key.Of(bucket, key), ((PutRequest)service.Node.Requests.Single()).Key);
    }

    [Theory]
    [InlineData("/buckets//keys/k", "The bucket is empty")]
    [InlineData("/riak//k", "The bucket is empty")]
    [InlineData("/riak/b/", "The key is empty")]
    [InlineData("/buckets/b/keys/", "The key is empty")]
    [InlineData("/types/default/buckets/b/keys/", "The key is empty")]
    [InlineData("/buckets/b/keys/%zz", "The key has a %")]
    [InlineData("/buckets/b/keys/a%2", "The key has a %")]
    [InlineData("/buckets/b%/keys/k", "The bucket has a %")]
    [InlineData("/buckets/%FF/keys/k", "The bucket is not valid UTF-8")]
    public async Task Invalid_names_are_400_with_a_message(string target, string expectedError)
    {
        await using var service = await Service.Start();
        var response = await service.Put(target, "v");
        Assert.Equal(400, response.Status);
        Assert.Contains(expectedError, response.Body);
        Assert.Empty(service.Node.Requests);
    }

    [Theory]
    [InlineData(255, 4096, 204)]
    [InlineData(256, 1, 400)]
    [InlineData(1, 4097, 400)]
    public async Task Name_limits_apply_to_the_decoded_length(int bucketBytes, int keyBytes, int status)
    {
        await using var service = await Service.Start();
        var bucket = string.Concat(Enumerable.Repeat("%62", bucketBytes));
        var key = string.Concat(Enumerable.Repeat("%6b", keyBytes));
        Assert.Equal(status, (await service.Put($"/buckets/{bucket}/keys/{key}", "v")).Status);
    }

    [Fact]
    public void Percent_encoding_round_trips()
    {
        var random = new Random(7);
        for (var i = 0; i < 2_000; i++)
        {
            var bytes = new byte[random.Next(0, 40)];
            random.NextBytes(bytes);
            Assert.True(PercentEncoding.TryDecode(PercentEncoding.Encode(bytes), i % 2 == 0, out var back));
            Assert.Equal(bytes, back);
            if (PercentEncoding.TryDecodeUtf8(bytes, out var text)) Assert.Equal(bytes, Encoding.UTF8.GetBytes(text));
        }
    }

    [Fact]
    public void Generated_keys_are_unique_and_need_no_escaping()
    {
        var made = Enumerable.Range(0, 1_000).Select(static _ => Vtag.Random()).ToHashSet();
        Assert.Equal(1_000, made.Count);
        Assert.All(made, static key => Assert.Equal(key, PercentEncoding.Encode(Encoding.UTF8.GetBytes(key))));
    }
}
