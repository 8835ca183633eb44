using Dynamo.Embedded;
using static Dynamo.Cli.Tests.ScriptedServer;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo put</c> and <c>dynamo delete</c> in consistent buckets.</summary>
public sealed class ConditionalWriteTests
{
    private static readonly string Consistent = Response(200, """{"props":{"consistent":true}}""");

    [Fact]
    public async Task Conditions_are_exact_and_a_plain_put_overwrites()
    {
        await using var cluster =
            await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0 });
        using var folder = new TemporaryFolder();
        string[] url = ["--url", cluster["node1"].Url], context = ["--context-file", folder.File("context")];
        Assert.Equal("", (await ToolRun.Of([.. url, "bucket-type", "create", "t", "consistent=true", "n_val=1"])).Error);

        await Exits(0, "put", "1", "--if-absent");
        await Exits(5, "put", "2", "--if-absent");
        Assert.Equal("1", await Exits(0, "get", context));
        await Exits(0, "put", "3");
        await Exits(5, "put", ["4", "--if-unchanged", .. context]);
        await Exits(5, "delete", context);
        await Exits(2, "delete", "--context", "");
        Assert.Equal("3", await Exits(0, "get", context));
        await Exits(0, "put", ["5", .. context]);
        Assert.Equal("5", await Exits(0, "get", context));
        await Exits(0, "delete", ["--if-unchanged", .. context]);
        await Exits(1, "get", context);
        await Exits(0, "put", ["6", .. context]);
        await Exits(5, "put", ["7", .. context]);

        async Task<string> Exits(int code, string verb, params string[] rest)
        {
            var run = await ToolRun.Of([.. url, verb, "--type", "t", "b", "k", .. rest]);
            Assert.True(run.ExitCode == code, $"{verb} {string.Join(' ', rest)} exits with {run.ExitCode}: {run.Error}");
            return run.Text;
        }
    }

    [Theory]
    [InlineData(412, "X-Other: 1", 5, "The condition failed.")]
    [InlineData(503, "X-Dynamo-Outcome: unknown", 6, "The outcome is unknown")]
    [InlineData(504, "X-Other: 1", 6, "The outcome is unknown")]
    [InlineData(null, "", 6, "The outcome is unknown")]
    [InlineData(503, "X-Other: 1", 4, "reason")]
    public async Task Each_outcome_has_its_own_exit_code_and_the_write_is_sent_once(
        int? status, string header, int exitCode, string message)
    {
        foreach (var line in (string[][])[["put", "b", "k", "v"], ["delete", "b", "k"]])
        {
            using var server = new ScriptedServer(Consistent, status is { } code ? Response(code, "reason", header) : "");

            var run = await server.Run([.. line, "--type", "t"]);

            Assert.Equal(exitCode, run.ExitCode);
            Assert.StartsWith(message, run.Error);
            Assert.Equal(
                ["GET /types/t/buckets/b/props", $"{line[0].ToUpperInvariant()} /types/t/buckets/b/keys/k"],
                server.Requests);
        }
    }

    [Theory]
    [InlineData(1, "consistent=true", "put", "b", "k", "v", "--if-absent")]
    [InlineData(1, "consistent=true", "delete", "b", "k", "--type", "t", "--if-unchanged", "--context", "YQ==")]
    [InlineData(2, "requires --context", "put", "b", "k", "v", "--if-unchanged")]
    [InlineData(2, "requires --context", "delete", "b", "--all", "--if-unchanged")]
    [InlineData(2, "cannot be combined", "put", "b", "k", "v", "--if-absent", "--context", "YQ==")]
    public async Task A_condition_that_cannot_be_checked_writes_nothing(int exitCode, string message, params string[] line)
    {
        using var server = new ScriptedServer(Response(200, """{"props":{"n_val":3}}"""));

        var run = await server.Run(line);

        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains(message, run.Error);
        Assert.DoesNotContain(server.Requests, static request => !request.StartsWith("GET ", StringComparison.Ordinal));
    }
}
