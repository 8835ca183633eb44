using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Starts nodes on the data directories that three killed nodes of each release have left.</summary>
/// <remarks>Each <c>release-N</c> archive also has <c>responses.json</c>, which describes what was stored.</remarks>
public sealed class ReleasedDataTests(ITestOutputHelper output)
{
    private static readonly string Archives = Path.Combine(AppContext.BaseDirectory, "Released");

    public static TheoryData<string> Releases =>
        [.. Directory.GetFiles(Archives, "release-*").Select(static f => Path.GetFileName(f))];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Everything_that_a_release_has_stored_is_served(string archive)
    {
        await using var nodes = new NodeProcesses(output, nodes: 3, settings: "dynamo.cluster.partitions=256");
        var root = await Unpack(archive, nodes);
        var responses = JsonSerializer.Deserialize<Expected[]>(
            await File.ReadAllTextAsync(Path.Combine(root, "responses.json")), JsonSerializerOptions.Web)!;
        Assert.NotEmpty(responses);

        for (var node = 0; node < nodes.Count; node++) nodes.Start(node);
        await nodes.WhenSettled();
        await WaitUntilSafe(nodes);

        nodes.AssertNoFallback();
        using var http = new HttpClient();
        await Assert.AllAsync(responses, (expected, i) => Check(http, nodes.Url(i % nodes.Count), expected));
    }

    // Node 4 is out, so fallback voters hold its replicas of 100 items. Their table has a trigger, which stops
    // because nodes with other addresses may be a copy.
    [Fact]
    public async Task A_healed_cluster_keeps_its_fallback_voters_and_its_trigger()
    {
        await using var nodes = new NodeProcesses(
            output, nodes: 4, more: 0, "dynamo.cluster.partitions=16", "dynamo.healing.after=30s",
            "dynamo.dynamodb.trigger-targets=[loopback]");
        await Unpack("healed-9.tar.xz", nodes);
        for (var node = 0; node < 3; node++) nodes.Start(node);
        await nodes.WhenSettled();
        await AssertItemsAt(0);
        await Eventually("node4 is reported as healed", async () =>
            $"{(await nodes.Admin(0, "/admin/node"))?.GetProperty("findings")}".Contains("\"healed\""));
        var triggers = await ProgramRun.Of(ProgramRun.Cli, ["trigger", "list", "--url", nodes.Url(0)]);
        Assert.Contains("orders hook: stopped, to http://127.0.0.1:26170/", triggers.Output);

        nodes.Start(3);
        await nodes.WhenSettled();
        await WaitUntilSafe(nodes);
        await AssertItemsAt(3);

        async Task AssertItemsAt(int node)
        {
            ProgramRun? scan = null;
            string[] arguments = ["sql", "SELECT id FROM orders", "--json", "--url", nodes.Url(node)];
            await Eventually(
                "the table serves", async () => (scan = await ProgramRun.Of(ProgramRun.Cli, arguments)).ExitCode == 0);
            var ids = scan!.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => int.Parse($"{JsonNode.Parse(line)!["id"]!["N"]}"));
            Assert.Equal(Enumerable.Range(0, 100), ids.Order());
        }
    }

    // Returns the directory that contains the nodes' data directories.
    private static async Task<string> Unpack(string archive, NodeProcesses nodes)
    {
        var root = Path.GetDirectoryName(nodes.Folder(0))!;
        var unpacked = await ProgramRun.Of("tar", ["-xf", Path.Combine(Archives, archive), "-C", root]);
        Assert.True(unpacked.ExitCode == 0, unpacked.Output);
        return root;
    }

    private static async Task WaitUntilSafe(NodeProcesses nodes)
    {
        var wait = await ProgramRun.Of(ProgramRun.Cli, ["wait", "safe-to-stop", "--url", nodes.Url(0)]);
        Assert.True(wait.ExitCode == 0, wait.Output);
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
