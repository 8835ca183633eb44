using System.Net;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>A node process on the akka-persistence engine whose heap is too small for the data it is sent.</summary>
[Trait("Speed", "Slow")]
public sealed class HeapLimitTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int ValueBytes = 100_000, ValuesInHeap = 1000;

    private readonly NodeProcesses _nodes = new(output, nodes: 1)
    {
        Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "0x6000000" },
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _nodes.DisposeAsync().AsTask();

    [Fact]
    public async Task A_node_rejects_growth_early_enough_to_delete_recover_and_convert()
    {
        using var http = new HttpClient();
        await Start("akka-persistence");
        var stored = 0;
        while (stored < ValuesInHeap && await Put(http, stored)) stored++;
        Assert.InRange(stored, ValuesInHeap / 4, ValuesInHeap / 2);
        await _nodes.WhenLogged(0, "store_failed");

        await Eventually(
            "a delete succeeds", async () => (await http.DeleteAsync(UrlOf(0))).StatusCode == HttpStatusCode.NoContent);
        await _nodes.WhenLogged(0, "store_recovered");
        await _nodes.Kill(0);

        // The conversion begins with the recovery that a restart performs.
        await Start("sqlite");
        for (var key = 1; key < stored; key++) Assert.Equal(ValueBytes, (await http.GetByteArrayAsync(UrlOf(key))).Length);
    }

    // Returns false if the node's memory is full.
    private async Task<bool> Put(HttpClient http, int key)
    {
        var isFull = false;
        await Eventually("the put does not time out", async () =>
        {
            using var value = new ByteArrayContent(new byte[ValueBytes]);
            value.Headers.ContentType = new("application/octet-stream");
            using var response = await http.PutAsync(UrlOf(key), value);
            isFull = (await response.Content.ReadAsStringAsync()).Contains("memory is full");
            return isFull || response.IsSuccessStatusCode;
        });
        return !isFull;
    }

    private Uri UrlOf(int key) => new($"{_nodes.Url(0)}/buckets/large/keys/{key}?timeout=60000");

    private Task Start(string engine)
    {
        _nodes.Start(0, $"dynamo.storage.engine={engine}");
        return _nodes.WhenSettled();
    }
}
