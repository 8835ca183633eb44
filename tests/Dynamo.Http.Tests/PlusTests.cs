using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>The plus_in_keys cluster setting, which controls how a plus in a path is decoded.</summary>
public sealed class PlusTests
{
    [Theory]
    [InlineData("blank", "a+b%2Bc%20d", "a b+c d")]
    [InlineData("literal", "a+b%2Bc%20d", "a+b+c d")]
    [InlineData("Blank", "+", " ")]
    public async Task A_plus_in_a_bucket_or_key_is_decoded_according_to_the_cluster_setting(string plus, string written, string name)
    {
        await using var service = await Service.Start();
        Assert.Equal(204, (await service.Request("PUT", "/admin/settings", $"{{\"plus_in_keys\":\"{plus}\"}}")).Status);
        Assert.Equal(plus.ToLowerInvariant(), (await service.Json("/admin/settings")).GetProperty("plus_in_keys").GetString());
        foreach (var path in (string[])[$"/buckets/{written}/keys/{written}", $"/riak/{written}/{written}", $"/types/default/buckets/{written}/keys/{written}"])
        {
            Assert.Equal(204, (await service.Put(path, "v")).Status);
            Assert.Equal(Key.Of(name, name), ((PutRequest)service.Node.Requests[^1]).Key);
        }

        // Responses encode keys so that they decode the same under either setting.
        var made = await service.Request("POST", $"/buckets/{written}/keys", "v", "Content-Type: a/b");
        Assert.DoesNotContain('+', made.Header("Location")!);
        Assert.Equal("v", (await service.Request("GET", made.Header("Location")!)).Body);
    }

    [Fact]
    public async Task A_request_with_a_plus_waits_until_the_cluster_setting_is_known()
    {
        await using var service = await Service.Start();
        await service.Node.SetProperties(ClusterSettings.Bucket, null);
        var asked = service.Put("/buckets/b/keys/a+b", "v");
        Assert.Equal(204, (await service.Put("/buckets/b/keys/a%2Bb", "v")).Status);
        Assert.False(asked.IsCompleted);
        await service.Node.SetProperties(ClusterSettings.Bucket, ClusterSettings.Of(PlusInKeys.Blank));
        Assert.Equal(204, (await asked).Status);
        Assert.Equal("a b", ((PutRequest)service.Node.Requests[^1]).Key.NameText);
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("[]")]
    [InlineData("{\"plus_in_keys\":\"maybe\"}")]
    [InlineData("{\"plus_in_keys\":true}")]
    [InlineData("{\"plus_in_keys\":\"blank\",\"more\":1}")]
    public async Task Invalid_settings_are_rejected(string body)
    {
        await using var service = await Service.Start();
        var response = await service.Request("PUT", "/admin/settings", body);
        Assert.Equal(400, response.Status);
        Assert.Contains("plus_in_keys", response.Body);
        Assert.Equal(400, (await service.Request("GET", "/buckets/%00cluster/props")).Status);
    }
}
