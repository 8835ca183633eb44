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
    [InlineData("on", "must be off, or a port from 0 to 65534")]
    [InlineData("-1", "must be off, or a port")]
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
    public void A_specified_port_that_is_taken_is_an_error()
    {
        var port = FreePorts.NextRow(2);
        using var taken = new TcpListener(IPAddress.Loopback, port + 1);
        taken.Start();
        var output = new UpOutput(new Terminal(Stream.Null, TextWriter.Null, interactive: false), json: false);

        var failure = Assert.Throws<CommandFailure>(
            () => DynamoDbOption.SkipTakenPorts(Defaults with { DynamoDb = $"{port}" }, output));

        Assert.StartsWith($"Port {port + 1} is in use", failure.Message);
    }

    [Fact]
    public void A_node_whose_default_port_is_taken_gets_none()
    {
        var options = Defaults with { WithoutDynamoDb = [0] };

        Assert.DoesNotContain("dynamo.dynamodb.port=8000", new NodeLaunch("/n.dll", options, 0).Arguments);
        Assert.Contains("dynamo.dynamodb.port=8001", new NodeLaunch("/n.dll", options, 1).Arguments);
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData("off", false)]
    public void An_HTTP_port_of_0_picks_the_ports_of_every_API(string? dynamoDb, bool isServed)
    {
        var options = Ports.Pick(Defaults with { Http = 0, DynamoDb = dynamoDb }, regions: 1);

        Assert.Null(options.Validate());
        Assert.InRange(options.RemotePort(1), 20_000, 32_767);
        Assert.Equal(isServed, options.DynamoDbPort(0) > 0);
    }
}
