using System.Diagnostics;
using System.Net;
using Dynamo.Actors;
using Dynamo.Node;
using Dynamo.Testing;

namespace Dynamo.Client.Tests.Administration;

/// <summary>The shopping cart sample, started as a program together with an empty cluster.</summary>
[Trait("Speed", "Slow")]
public sealed class ShopStartTests : IDisposable
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("dynamo-shop-");

    public void Dispose() => _data.Delete(recursive: true);

    [Fact]
    public async Task The_shop_creates_its_stock_type_and_its_watch()
    {
        var addresses = FreePorts.Next(2).Select(static port => $"127.0.0.1:{port}").ToList();
        var config = NodeConfig.Load(
            null,
            [
                "dynamo.node.name=node1", $"dynamo.cluster.members=[\"node1@{addresses[0]}\"]", "dynamo.http.port=0",
                "dynamo.cluster.partitions=8", $"dynamo.storage.folder=\"{_data.FullName.Replace('\\', '/')}\"",
            ]);
        using var shop = Process.Start(
            "dotnet",
            [
                Path.Combine(AppContext.BaseDirectory, "ShoppingCart.dll"), "--contact", addresses[0],
                "--urls", $"http://{addresses[1]}", "--stock", "inventory", "--Logging:LogLevel:Default", "Error",
            ]);
        try
        {
            await using var node = await HostedNode.StartAsync(config, static _ => { });
            using var http = new HttpClient { BaseAddress = new Uri($"http://{addresses[1]}") };
            await Eventually("the shop listens", async () => shop.HasExited || await Responds(http));

            using var delivery = await http.PostAsync("/stock?item=honey&count=3", null);
            Assert.Equal("""{"left":3}""", await delivery.Content.ReadAsStringAsync());
            using var events = new StreamReader(await http.GetStreamAsync("/cart/events"));
            Assert.Equal("event: cart", await events.ReadLineAsync().WaitAsync(DefaultLimit));
        }
        finally
        {
            shop.Kill();
            await shop.WaitForExitAsync();
        }
    }

    private static async Task<bool> Responds(HttpClient http)
    {
        try
        {
            using var response = await http.GetAsync("/health");
            return response.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
