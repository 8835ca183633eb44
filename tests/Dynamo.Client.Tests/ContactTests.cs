using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Parsing of contact addresses, and the errors reported for unusable contacts.</summary>
public sealed class ContactTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    [Theory]
    [InlineData("localhost", "localhost:9001")]
    [InlineData(" db1.example.org:9100 ", "db1.example.org:9100")]
    [InlineData("dynamo_db:9001", "dynamo_db:9001")]
    [InlineData("10.0.0.1", "10.0.0.1:9001")]
    [InlineData("10.0.0.1:1", "10.0.0.1:1")]
    [InlineData("::1", "[::1]:9001")]
    [InlineData("fe80::7:9001", "[fe80::7:9001]:9001")]
    [InlineData("[::1]", "[::1]:9001")]
    [InlineData("[2001:db8::1]:9100", "[2001:db8::1]:9100")]
    [InlineData("akka.tcp://dynamo@10.0.0.1:9001", "10.0.0.1:9001")]
    [InlineData("akka.ssl.tcp://dynamo@[::1]:9001/", "[::1]:9001")]
    [InlineData("dynamo@db1:9001", "db1:9001")]
    [InlineData("tcp://localhost:51234", "localhost:51234")]
    [InlineData("dynamo://db1", "db1:9001")]
    public void Valid_contacts_are_parsed(string text, string expected) =>
        Assert.Equal(expected, $"{Contact.Parse(text)}");

    [Theory]
    [InlineData("")]
    [InlineData("no where")]
    [InlineData("db1:")]
    [InlineData("db1:http")]
    [InlineData("db1:0")]
    [InlineData("db1:65536")]
    [InlineData("db1:-1")]
    [InlineData("[::1")]
    [InlineData("[db1]:9001")]
    [InlineData("1:2:3")]
    [InlineData("http://db1:8098")]
    public void Invalid_contacts_are_rejected(string text) => Assert.Null(Contact.Parse(text));

    [Fact]
    public async Task Different_spellings_of_an_address_refer_to_one_node()
    {
        using var system = ActorSystem.Create("plain", "akka.loglevel = ERROR");
        var port = nodes.Contact(1).Split(':')[1];
        await using var client = DynamoClient.Start(system, new DynamoClientOptions
        {
            Contacts = [$"localhost:{port}", $"127.0.0.1:{port}", $"akka.tcp://dynamo@localhost:{port}"],
        });
        for (var i = 0; i < 20; i++)
            Assert.IsType<Stored>((await client.Put("spelt", $"k{i}", "milk"u8.ToArray())).Outcome);
        await system.Terminate();
    }

    [Fact]
    public async Task The_error_names_an_HTTP_port_a_closed_port_and_an_unknown_host()
    {
        using var http = new TcpListener(IPAddress.Loopback, 0);
        http.Start();
        _ = Serve(http);
        using var system = ActorSystem.Create("plain", "akka.loglevel = ERROR");
        var contact = $"127.0.0.1:{((IPEndPoint)http.LocalEndpoint).Port}";
        await using var client = DynamoClient.Start(system, new DynamoClientOptions
        {
            Contacts = [contact, "127.0.0.1:1", "no-such-host.invalid"],
            Timeout = TimeSpan.FromSeconds(2),
        });
        var message = Assert.IsType<NotReady>((await client.Get("b", "k")).Outcome).Sentence;
        Assert.Contains($"{contact}: It is an HTTP port", message, StringComparison.Ordinal);
        Assert.Contains("127.0.0.1:1: Connection refused", message, StringComparison.Ordinal);
        Assert.Contains("no-such-host.invalid:9001: The host name cannot be resolved", message, StringComparison.Ordinal);
        await system.Terminate();
    }

    [Fact]
    public async Task An_oversized_value_fails_immediately_and_concurrent_small_values_are_stored()
    {
        await using var client = nodes.Client(1);
        var small = Enumerable.Range(0, 50).Select(i => client.Put("large", $"k{i}", new byte[10])).ToList();
        var large = await client.Put("large", "k", new byte[17_000_000]);
        Assert.IsType<TooLarge>(large.Outcome);
        Assert.IsType<TooLarge>((await client.Put("large", "k", new byte[3_000_000])).Outcome);
        Assert.All(await Task.WhenAll(small), static w => Assert.IsType<Stored>(w.Outcome));
    }

    // Responds as an HTTP server does to a malformed request.
    private static async Task Serve(TcpListener http)
    {
        while (true)
        {
            using var caller = await http.AcceptSocketAsync();
            var got = "";
            var buffer = new byte[100];
            while (!got.Contains('\n', StringComparison.Ordinal))
                got += Encoding.ASCII.GetString(buffer, 0, await caller.ReceiveAsync(buffer));
            await caller.SendAsync("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"u8.ToArray());
        }
    }
}
