using System.Collections.Concurrent;
using System.Net.Http.Json;
using Akka.Actor;
using Dynamo.Client;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Writes to consistent keys while a voter stops.</summary>
public sealed class ConsistentRestartTests(ITestOutputHelper output) : IAsyncLifetime
{
    // The failure detector is too slow to help, and cannot suspect a node that is short of CPU.
    private readonly NodeProcesses _nodes =
        new(output, nodes: 3, more: 0, "akka.cluster.failure-detector.acceptable-heartbeat-pause=10m");

    private readonly HttpClient _http = new();
    private int _lastKey;

    public async Task InitializeAsync()
    {
        for (var i = 0; i < 3; i++) _nodes.Start(i);
        await _nodes.WhenSettled();
        await Eventually(async () =>
        {
            var type = new { type = "accounts", props = new { consistent = true } };
            using var created = await _http.PostAsJsonAsync(new Uri($"{_nodes.Url(0)}/admin/types/create"), type);
            return await AreAllKeysWritten(0) && await AreAllKeysWritten(1);
        });
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _nodes.DisposeAsync();
    }

    [UnixFact]
    public async Task A_clean_stop_fails_no_write_and_writes_avoid_a_killed_voter()
    {
        using var system = ActorSystem.Create("writers");
        var options = new DynamoClientOptions { Contacts = [$"127.0.0.1:{_nodes.RemotePort(0)}"] };
        await using var client = DynamoClient.Start(system, options);
        var bucket = BucketName.Of("accounts", "client");
        Assert.Null(await client.ReadAsync<string>(bucket, "absent"));

        var (failures, written) = (new ConcurrentQueue<string>(), 0);
        using var stop = new CancellationTokenSource();
        var writers = Enumerable.Range(0, 8).Select(writer => Task.Run(async () =>
        {
            for (var i = 0; !stop.IsCancellationRequested; i++)
            {
                var key = $"{writer}-{i}";
                var failure = writer < 4
                    ? await Put(writer % 2, key)
                    : (await Record.ExceptionAsync(() => client.TryCreateAsync(bucket, key, i)))?.Message;
                if (failure is not null) failures.Enqueue($"{key}: {failure}");
                Interlocked.Increment(ref written);
            }
        })).ToList();
        try
        {
            await WaitForMoreWrites();
            Assert.Equal(0, await _nodes.Terminate(2));
            await WaitForMoreWrites();
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(writers);
        }

        Assert.Empty(failures);

        _nodes.Start(2);
        await _nodes.WhenSettled();
        await Eventually(() => AreAllKeysWritten(0));
        await _nodes.Kill(1);
        await Eventually(() => AreAllKeysWritten(0));

        Task WaitForMoreWrites()
        {
            var target = Volatile.Read(ref written) + 200;
            return Eventually("200 more writes have ended", () => Volatile.Read(ref written) >= target);
        }
    }

    // Creates enough keys that every node is the first owner of some.
    private async Task<bool> AreAllKeysWritten(int node) =>
        (await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => Put(node, $"key{++_lastKey}"))))
        .All(static failure => failure is null);

    // Returns the error, or null on success.
    private async Task<string?> Put(int node, string key)
    {
        using var body = new StringContent("value");
        using var response = await _http.PutAsync(new Uri($"{_nodes.Url(node)}/types/accounts/buckets/http/keys/{key}"), body);
        return response.IsSuccessStatusCode ? null : await response.Content.ReadAsStringAsync();
    }
}
