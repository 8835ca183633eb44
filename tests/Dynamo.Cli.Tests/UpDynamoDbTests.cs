using System.Net;
using System.Net.Sockets;
using Dynamo.Cli.Up;
using Dynamo.Testing;

namespace Dynamo.Cli.Tests;

/// <summary>The DynamoDB ports of <c>dynamo up</c>.</summary>
public sealed class UpDynamoDbTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private UpOptions Defaults =>
        new() { Nodes = 2, Http = 8098, Data = _folder.File("data"), Engine = "sqlite", Partitions = 8 };

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(8098, null, 8001)]
    [InlineData(8098, "off", null)]
    [InlineData(9098, null, null)]
    [InlineData(9098, "9000", 9001)]
    public void The_default_port_applies_only_with_the_default_HTTP_port(int http, string? option, int? second)
    {
        var options = Defaults with { Http = http, DynamoDb = option };

        Assert.Null(options.Validate());
        Assert.Equal(second, options.DynamoDbPort(1));
    }

    [Theory]
    [InlineData("on", "must be off, or a port from 1 to 65534")]
    [InlineData("0", "must be off, or a port")]
    [InlineData("65535", "must be off, or a port")]
    [InlineData("8097", "already use port 8098")]
    [InlineData("8088", "already use port 8088")]
    public void An_unusable_port_is_a_usage_error(string option, string message) =>
        Assert.Contains(message, (Defaults with { DynamoDb = option }).Validate()?.Message);

    [Fact]
    public void The_option_is_remembered_until_another_is_specified()
    {
        UpDataDirectory.Save(Defaults with { DynamoDb = "off" });

        Assert.Equal("off", Complete(Defaults).DynamoDb);
        Assert.Equal("9000", Complete(Defaults with { DynamoDb = "9000" }).DynamoDb);

        static UpOptions Complete(UpOptions options) =>
            UpDataDirectory.Complete(options, new HashSet<string>(), embedded: false);
    }

    [Fact]
    public async Task A_taken_port_is_reported_and_the_other_nodes_serve_the_API()
    {
        var port = FreePorts.NextRow(2);
        using var taken = new TcpListener(IPAddress.Loopback, port);
        taken.Start();
        var (text, error) = (new CapturedOutput(), new CapturedOutput());
        var output = new UpOutput(new Terminal(text.Stream, error.Writer, interactive: false), json: false);
        var options = DynamoDbOption.SkipTakenPorts(
            Defaults with { Http = FreePorts.NextRow(2), HasRiak = false, Engine = "memory", DynamoDb = $"{port}" },
            output);
        using var stop = new CancellationTokenSource();

        var run = Task.Run(() => EmbeddedUp.Run(options, output, stop.Token));
        await text.Until("ready:", run);
        using var http = new HttpClient();
        var health = await http.GetStringAsync(new Uri($"http://127.0.0.1:{port + 1}"));
        await stop.CancelAsync();

        Assert.Equal((0, "healthy: node2\n"), (await run, health));
        Assert.Contains($"Port {port} is in use, so node1 starts without the DynamoDB API.", error.ToString());
        Assert.Contains($"DynamoDB endpoints: http://127.0.0.1:{port + 1}\nready:", text.ToString());
        Assert.DoesNotContain($"dynamo.dynamodb.port={port}", new NodeLaunch("/n.dll", options, 0).Arguments);
    }
}
