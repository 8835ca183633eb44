using System.Text;
using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Endpoints that the console needs: key inspection and ring changes.</summary>
public sealed class InspectTests
{
    [Fact]
    public async Task Inspect_returns_everything_needed_to_write_a_key_back()
    {
        await using var service = await Service.Start();
        Assert.Equal(
            """{"bucket":"b","key":"k","path":"/buckets/b/keys/k","deleted":false,"context":null,"counter":null,"last_write_wins":false,"siblings":[]}""",
            (await service.Request("GET", "/admin/inspect/b/k")).Body);
        service.Node.Seed("b", "k", Service.Text("one"));
        var context = service.Node.Seed("b", "k", new Value { ContentType = "a/b", Body = new byte[70_000], Metadata = Value.NoMetadata.Add("Owner", "me") });
        var shown = await service.Json("/admin/inspect/b/k");
        var siblings = shown.GetProperty("siblings");
        Assert.Equal("one", Encoding.UTF8.GetString(siblings[0].GetProperty("value").GetBytesFromBase64()));
        Assert.Equal(70_000, siblings[1].GetProperty("bytes").GetInt32());
        Assert.False(siblings[1].TryGetProperty("value", out _));
        var whole = await service.Json("/admin/inspect/b/k?whole=true");
        Assert.Equal(70_000, whole.GetProperty("siblings")[1].GetProperty("value").GetBytesFromBase64().Length);

        // This context covers both siblings, unlike the one from the last put.
        Assert.NotEqual(Convert.ToBase64String(context), shown.GetProperty("context").GetString());
        await service.Put("/buckets/b/keys/k", "both", $"X-Riak-Vclock: {shown.GetProperty("context").GetString()}");
        Assert.Equal(1, (await service.Json("/admin/inspect/b/k")).GetProperty("siblings").GetArrayLength());
        await service.Request("DELETE", "/buckets/b/keys/k");
        var deleted = await service.Json("/admin/inspect/b/k");
        Assert.True(deleted.GetProperty("deleted").GetBoolean());
        Assert.NotNull(deleted.GetProperty("context").GetString());
    }

    [Fact]
    public async Task Inspect_returns_the_index_fields_and_headers_that_recreate_a_value()
    {
        await using var service = await Service.Start();
        await service.Request(
            "PUT", "/buckets/b/keys/k", "v", "Content-Type: a/b", "X-Riak-Index-name_bin: ann", "X-Dynamo-Index-name_bin: Smith%2C%20John", "X-Riak-Index-age_int: 30, 5",
            "X-Riak-Meta-Owner: Zoe", "Link: </buckets/b/keys/other>; riaktag=\"next\"");
        var value = (await service.Json("/admin/inspect/b/k")).GetProperty("siblings")[0];
        Assert.Equal("""{"age_int":["5","30"],"name_bin":["Smith, John","ann"]}""", value.GetProperty("index").GetRawText());

        var headers = value.GetProperty("headers").EnumerateObject().Select(static header => $"{header.Name}: {header.Value.GetString()}").ToArray();
        Assert.Contains("Content-Type: a/b", headers);
        Assert.Contains("X-Riak-Meta-Owner: Zoe", headers);
        await service.Request("PUT", "/buckets/b/keys/copy", "v", headers);
        var copy = (await service.Json("/admin/inspect/b/copy")).GetProperty("siblings")[0];
        foreach (var part in (string[])["index", "headers", "metadata"]) Assert.Equal(value.GetProperty(part).GetRawText(), copy.GetProperty(part).GetRawText());
    }

    [Fact]
    public async Task Inspect_returns_a_counter_as_a_string_and_fails_like_a_get()
    {
        await using var service = await Service.Start();
        await service.Request("POST", "/buckets/b/counters/c", "-7");
        Assert.Equal("-7", (await service.Json("/admin/inspect/b/c")).GetProperty("counter").GetString());
        Assert.Equal(400, (await service.Request("GET", "/admin/inspect/b/c?r=9")).Status);
        service.Node.Intercept = static _ => Task.FromResult<Outcome>(new Unavailable(QuorumKind.R, 2, 1, false));
        var response = await service.Request("GET", "/admin/inspect/b/c");
        Assert.Equal((503, "R-value unsatisfied: 1/2.\n"), (response.Status, response.Body));
    }

    [Fact]
    public async Task The_ring_endpoint_reports_replicas_and_moving_partitions()
    {
        await using var service = await Service.Start();
        var ring = await service.Json("/admin/ring");
        Assert.Equal("""["node1","node2","node3"]""", ring.GetProperty("nodes").GetRawText());
        Assert.Equal("[1,2,0]", ring.GetProperty("replicas")[1].GetRawText());
        Assert.Equal(System.Text.Json.JsonValueKind.Null, ring.GetProperty("change").ValueKind);

        await service.Request("POST", "/admin/cluster/join", """{"node":"node4"}""", "Content-Type: application/json");
        Assert.Equal(202, (await service.Request("POST", "/admin/cluster/commit")).Status);
        var change = (await service.Json("/admin/ring")).GetProperty("change");
        var (now, next) = (Names("owners"), Names("owners_next"));
        var moved = change.GetProperty("moved").EnumerateArray().Select(static p => p.GetInt32()).ToArray();
        Assert.Contains("node4", next);
        Assert.DoesNotContain("node4", now);
        Assert.NotEmpty(moved);
        Assert.Equal(Enumerable.Range(0, 16).Where(p => now[p] != next[p]), moved);

        string[] Names(string name) => [.. change.GetProperty(name).EnumerateArray().Select(static n => n.GetString()!)];
    }
}
