using Dynamo.Embedded;
using Dynamo.Testing;

namespace Dynamo.Cli.Tests;

/// <summary>Tests that the command reads tokens from URLs and files, and never prints them.</summary>
public sealed class CredentialTests
{
    private const string Secret = "s3cret";

    [Theory]
    [InlineData("http://app:s3cret@HOST", "get b k")]
    [InlineData("http://s3cret@HOST", "status")]
    [InlineData("http://app:s3cret@HOST", "--help")]
    [InlineData("http://app:s3cret@HOST", "get --help")]
    [InlineData("http://app:s3cret@HOST", "backup node1 --to /nowhere")]
    [InlineData("http://app:s3cret@HOST", "bench --seconds 1")]
    [InlineData("htp://app:s3cret@HOST", "get b k")]
    [InlineData("app:s3cret@HOST", "get b k")]
    [InlineData("http://app:s3cret/a@b@HOST", "get b k")]
    [InlineData("http://HOST", "get b k --url=http://app:s3cret@HOST")]
    [InlineData("http://HOST", "get b k --url http://app:s3cret@HOST:x")]
    [InlineData("http://HOST", "status http://app:s3cret@HOST")]
    [InlineData("http://HOST", "get b k --tokn=s3cret")]
    [InlineData("http://HOST", "link add other ftp://app:s3cret@HOST")]
    [InlineData("http://HOST", "copy --from http://app:s3cret/x@HOST")]
    [InlineData("http://HOST", "copy --from app:s3cret@HOST")]
    [InlineData("http://HOST", "bench --nodes http://app:s3cret@HOST,http://app:s3cret2@HOST")]
    [InlineData("http://HOST", "bench --nodes http://HOST,https://app:s3cret@HOST")]
    public async Task No_output_contains_the_password_of_a_URL(string url, string line)
    {
        var closed = $"127.0.0.1:{FreePorts.NextRow(1)}";

        var run = await ToolRun.With(
            new() { ["DYNAMO_URL"] = url.Replace("HOST", closed) }, line.Replace("HOST", closed).Split(' '));

        Assert.NotEqual("", run.Text + run.Error);
        Assert.DoesNotContain(Secret, run.Text + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_password_of_a_URL_is_the_token_for_every_node_unless_another_is_given()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 2, Partitions = 8, HttpPort = 0, HttpToken = "s3/cret" });
        await cluster.WhenConnected();
        var url = cluster["node1"].Url.Replace("//", "//app:s3%2Fcret@");

        var status = await ToolRun.With(new() { ["DYNAMO_URL"] = url }, "status", "--json");
        var overridden = await ToolRun.Of("status", "--url", url, "--token", "wrong");

        Assert.Equal((0, ""), (status.ExitCode, status.Error));
        Assert.DoesNotContain("app:", status.Text, StringComparison.Ordinal);
        Assert.Equal(1, overridden.ExitCode);
    }

    [Fact]
    public async Task The_token_is_the_first_line_of_the_file_that_is_not_a_comment()
    {
        using var folder = new TemporaryFolder();
        await using var node = await FakeNode.Start();
        var file = folder.File("token");
        await File.WriteAllTextAsync(file, "#shop\r\n\r\n  # revoked in May\r\ns3cret\r\nother\r\n");
        await node.Run("get", "b", "k", "--token-file", file);
        Assert.Equal("Bearer s3cret", Assert.Single(node.Requests).Headers.Authorization);

        await File.WriteAllTextAsync(file, "#s3cret\n");
        var run = await node.Run("get", "b", "k", "--token-file", file);
        Assert.Equal(2, run.ExitCode);
        Assert.Contains("only comments", run.Error, StringComparison.Ordinal);
        Assert.Single(node.Requests);
    }

    [Fact]
    public async Task A_Riak_password_in_a_file_may_start_with_a_hash_sign()
    {
        using var folder = new TemporaryFolder();
        await using var riak = await FakeNode.Start();
        await File.WriteAllTextAsync(folder.File("password"), "#s3cret\n");

        await riak.Run(
            "copy", "--from", riak.Url.Replace("//", "//ann@"), "--from-token-file", folder.File("password"),
            "--notes", folder.File("notes"));

        Assert.Equal($"Basic {Convert.ToBase64String("ann:#s3cret"u8)}", riak.Requests[0].Headers.Authorization);
    }
}
