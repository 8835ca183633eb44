using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo bucket-type create --if-not-exists</c>.</summary>
public sealed class IfNotExistsTests
{
    [Fact]
    public async Task A_repeated_create_succeeds_only_with_the_same_properties()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Partitions = 8, HttpPort = 0 });
        await cluster.WhenConnected();
        foreach (var node in (string[])["node1", "node2"])
        {
            var run = await Create(node, "consistent=true", "--if-not-exists");
            Assert.Equal((0, "", "accounts exists"), (run.ExitCode, run.Error, run.Text.Trim()));
        }

        var mismatch = await Create("node3", "consistent=true", "ttl=1h", "--if-not-exists");
        Assert.Equal(1, mismatch.ExitCode);
        Assert.Contains("ttl is unset, not 3600 s", mismatch.Error, StringComparison.Ordinal);
        Assert.Equal(1, (await Create("node3", "consistent=true")).ExitCode);

        Task<ToolRun> Create(string node, params string[] args) =>
            ToolRun.Of(["bucket-type", "create", "accounts", .. args, "--url", cluster[node].Url]);
    }
}
