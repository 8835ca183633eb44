using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Starts nodes on the data directories that three killed nodes of each release have left.</summary>
/// <remarks>Each archive in <c>Released</c> also has <c>responses.json</c>, which describes what was stored.</remarks>
[Trait("Schedule", "Nightly")]
public sealed class ReleasedDataTests(ITestOutputHelper output)
{
    private static readonly string Archives = Path.Combine(AppContext.BaseDirectory, "Released");

    public static TheoryData<string> Releases =>
        [.. Directory.GetFiles(Archives).Select(static f => Path.GetFileName(f))];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Everything_that_a_release_has_stored_is_served(string archive)
    {
        await using var nodes = new NodeProcesses(output, nodes: 3, settings: "dynamo.cluster.partitions=256");
        var root = Path.GetDirectoryName(nodes.Folder(0))!;
        var unpacked = await ProgramRun.Of("tar", ["-xf", Path.Combine(Archives, archive), "-C", root]);
        Assert.True(unpacked.ExitCode == 0, unpacked.Output);
        var responses = JsonSerializer.Deserialize<Expected[]>(
            await File.ReadAllTextAsync(Path.Combine(root, "responses.json")), JsonSerializerOptions.Web)!;
        Assert.NotEmpty(responses);

        for (var node = 0; node < nodes.Count; node++) nodes.Start(node);
        await nodes.WhenSettled();
        var wait = await ProgramRun.Of(ProgramRun.Cli, ["wait", "safe-to-stop", "--url", nodes.Url(0)]);
        Assert.True(wait.ExitCode == 0, wait.Output);

        nodes.AssertNoFallback();
        using var http = new HttpClient();
        await Assert.AllAsync(responses, (expected, i) => Check(http, nodes.Url(i % nodes.Count), expected));
    }

    private static async Task Check(HttpClient http, string node, Expected expected)
    {
        var exact = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node + expected.Path, exact));
        if (expected.Siblings is not null) request.Headers.Add("Accept", "multipart/mixed");
        using var response = await http.SendAsync(request);
        var body = await response.Content.ReadAsByteArrayAsync();

        Assert.Equal(expected.Status, (int)response.StatusCode);
        if (expected.Sha256 is { } hash) Assert.Equal(hash, Convert.ToHexStringLower(SHA256.HashData(body)));
        if (expected.Member?.Split('.') is { } names)
            Assert.Equal(Sorted(expected.Json), Sorted(names.Aggregate(JsonNode.Parse(body), static (j, n) => j?[n])));
        if (expected.Siblings is not { } siblings) return;
        var parts = (await response.Content.ReadAsStringAsync()).Split("\r\n\r\n").Skip(1);
        Assert.Equal(siblings.Order(), parts.Select(static part => part.Split("\r\n")[0]).Order());
    }

    private static string Sorted(JsonNode? json) => json switch
    {
        JsonArray items => $"[{string.Join(',', items.Select(Sorted).Order())}]",
        JsonObject map => $"({string.Join(',', map.Select(static p => $"{p.Key}={Sorted(p.Value)}").Order())})",
        _ => $"{json}",
    };

    private sealed record Expected(
        string Path, int Status, string? Sha256, string[]? Siblings, string? Member, JsonNode? Json);
}
