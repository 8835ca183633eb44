using System.IO.Pipelines;
using Dynamo.Embedded;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using ShoppingCart;

namespace Dynamo.Client.Tests.Watching;

/// <summary>The event stream of the shopping cart sample.</summary>
public sealed class LiveCartTests
{
    [Fact]
    public async Task The_stream_is_rejected_until_the_bucket_is_watched_and_then_follows_the_cart()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8 });
        await using var client = cluster.Connect();
        using var host = Host.CreateEmptyApplicationBuilder(null).Build();
        using var disconnect = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var body = new Pipe();
        using var reader = new StreamReader(body.Reader.AsStream());
        var context = new DefaultHttpContext
        {
            RequestServices = host.Services,
            RequestAborted = disconnect.Token,
            Response = { Body = body.Writer.AsStream() },
        };

        await LiveCart.Stream(context, client, "ann");
        Assert.Contains("watch to true", await NextData(), StringComparison.Ordinal);

        Assert.Equal("", await cluster["node1"].Port.SetProperties("carts", WatchedCluster.Watched));
        var streaming = LiveCart.Stream(context, client, "ann");
        Assert.Equal("[]", await NextData());
        await new Cart(client, "anna").Add("bread");
        await new Cart(client, "ann").Add("milk");
        Assert.Equal("""[{"key":"milk","value":1}]""", await NextData());
        await disconnect.CancelAsync();
        await streaming;

        async Task<string> NextData()
        {
            while (true)
                if ((await reader.ReadLineAsync(disconnect.Token))!.Split(": ", 2) is ["data", var data]) return data;
        }
    }
}
