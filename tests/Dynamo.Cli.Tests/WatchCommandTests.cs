using System.Diagnostics;
using System.Text.Json.Nodes;
using Dynamo.Embedded;
using static Dynamo.Cli.Tests.ScriptedServer;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo watch</c>.</summary>
public sealed class WatchCommandTests
{
    [Fact]
    public async Task Changes_are_printed_and_a_cursor_resumes_the_watch()
    {
        await using var cluster =
            await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0 });
        string[] url = ["--url", cluster["node1"].Url], watch = [.. url, "watch", "b", "--prefix", "é +", "--limit", "1"];
        Assert.Equal(1, (await ToolRun.Of(watch)).ExitCode);
        Assert.Equal("", (await ToolRun.Of([.. url, "props", "set", "b", "watch=true"])).Error);
        var output = new CapturedOutput();

        var running = CommandLine.Run([.. watch, "--json"], new Terminal(output.Stream, output.Writer, interactive: false));
        await output.Until("started", running);
        foreach (var key in (string[])["other", "é +\n"]) await cluster["node1"].Put("b", key, "v");

        Assert.Equal(0, await running.WaitAsync(TimeSpan.FromMinutes(1)));
        var events = output.ToString().TrimEnd().Split('\n').Select(static line => JsonNode.Parse(line)!).ToList();
        Assert.Equal([null, "é +\n"], events.Select(static line => (string?)line["key"]));
        var resumed = await ToolRun.Of([.. watch, "--cursor", (string)events[0]["cursor"]!]).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal((0, "changed\té +\\n\n"), (resumed.ExitCode, resumed.Text));
    }

    [Fact]
    public async Task A_broken_stream_resumes_from_the_last_complete_block()
    {
        using var server = new ScriptedServer(
            Events("event: started\nid: c1\ndata: {}\n\n: keep-alive\nid: c2\n\nevent: changed\nid: cut\ndata: {\"ke"),
            Response(503, "The node is starting."),
            Events("event: changed\nid: c3\ndata: {\"keys\":[\"a\",\"b\"]}\n\nevent: reset\nid: c4\ndata: {}\n\n"
                + "event: rejected\ndata: {\"message\":\"watch is off.\"}\n\n"));

        var run = await server.Run("watch", "b", "--json");

        const string Path = "GET /buckets/b/watch?prefix=";
        Assert.Equal([Path, $"{Path}&cursor=c2", $"{Path}&cursor=c2"], server.Requests);
        Assert.Equal(
            """
            {"event":"started","key":null,"cursor":"c1"}
            {"event":"changed","key":"a","cursor":"c2"}
            {"event":"changed","key":"b","cursor":"c3"}
            {"event":"reset","key":null,"cursor":"c4"}
            """.ReplaceLineEndings("\n"),
            run.Text.TrimEnd());
        Assert.Equal(1, run.ExitCode);
        Assert.Matches("^The watch is interrupted.*\nThe watch has resumed.\nwatch is off.\n$", run.Error);
    }

    [Fact]
    public async Task A_failure_of_the_first_connection_ends_the_command()
    {
        using var server = new ScriptedServer(Response(503, "Too many watchers."));

        var run = await server.Run("watch", "b");

        Assert.Equal((4, "Too many watchers.\n"), (run.ExitCode, run.Error));
    }

    [Fact]
    public async Task The_command_exits_when_the_reader_closes_the_pipe()
    {
        if (OperatingSystem.IsWindows()) return;
        await using var cluster =
            await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8, HttpPort = 0 });
        string[] url = ["--url", cluster["node1"].Url];
        Assert.Equal("", (await ToolRun.Of([.. url, "props", "set", "b", "watch=true"])).Error);
        string[] arguments = [typeof(CommandLine).Assembly.Location, .. url, "watch", "b"];
        using var tool = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        try
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
            Assert.Equal("started", await tool.StandardOutput.ReadLineAsync(timeout.Token));

            tool.StandardOutput.Close();

            await tool.WaitForExitAsync(timeout.Token);
            Assert.Equal(0, tool.ExitCode);
        }
        finally
        {
            tool.Kill();
        }
    }

    private static string Events(string body) => Response(200, body, "Content-Type: text/event-stream");
}
