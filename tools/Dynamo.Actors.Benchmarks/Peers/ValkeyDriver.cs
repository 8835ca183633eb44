using System.CommandLine;
using Dynamo.Actors.Benchmarks.Load;
using StackExchange.Redis;

namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>A Valkey primary with replicas. Each <c>SET</c> is pipelined with a <c>WAITAOF</c>.</summary>
/// <remarks>
/// <c>WAITAOF</c> covers only the writes of its own connection and blocks that connection, so each worker has its own.
/// On a shared connection every request would wait for the syncs of all earlier ones. Reads share one, on which the
/// client pipelines them.
/// </remarks>
internal sealed class ValkeyDriver(string primary) : IStoreDriver
{
    private const int TimeoutMilliseconds = 10_000, Replicas = 2;
    private readonly List<ConnectionMultiplexer> _connections = [];
    private ConnectionMultiplexer? _reads;
    private int _workers;

    public async Task Prepare(ParseResult options)
    {
        var isFirst = _connections.Count == 0;
        _workers = LoadPlan.Read(options).InFlight;
        while (_connections.Count < _workers) await Retry.Run(async () => _connections.Add(await Connect()));
        if (!isFirst) return;
        await Retry.Run(async () => _reads = await Connect());
        await Retry.Run(() => Put(0, "ready", [1], Replicas));
    }

    public Task Put(int worker, string key, byte[] value) => Put(worker, key, value, replicas: 1);

    public async Task<int> Get(int worker, string key)
    {
        using var value = await _reads!.GetDatabase().StringGetLeaseAsync(key);
        return value?.Length ?? 0;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections) await connection.DisposeAsync();
        if (_reads is not null) await _reads.DisposeAsync();
    }

    private Task<ConnectionMultiplexer> Connect() => ConnectionMultiplexer.ConnectAsync(new ConfigurationOptions
    {
        EndPoints = { primary },
        AsyncTimeout = 2 * TimeoutMilliseconds,
        // Without pub/sub, a multiplexer needs only one socket.
        CommandMap = CommandMap.Create(["SUBSCRIBE"], available: false),
    });

    private async Task Put(int worker, string key, byte[] value, int replicas)
    {
        var database = _connections[worker].GetDatabase();
        var batch = database.CreateBatch();
        var set = batch.StringSetAsync(key, value);
        // A replica reports its synced offset once a second, or when asked, but WAITAOF asks before the replica has
        // synced. Concurrent writers ask again soon; a single writer must first wait until the replica has the write.
        // A WAITAOF that is pipelined behind this WAIT sometimes gets no response.
        if (_workers == 1)
        {
            batch.Execute();
            await database.ExecuteAsync("WAIT", replicas, TimeoutMilliseconds);
        }

        var wait = batch.ExecuteAsync("WAITAOF", 1, replicas, TimeoutMilliseconds);
        batch.Execute();
        await Task.WhenAll(set, wait);
        // WAITAOF also returns normally when it times out.
        var synced = await wait;
        if ((int)synced[0] < 1 || (int)synced[1] < replicas)
            throw new TimeoutException($"Only {synced[0]} primary and {synced[1]} replicas synced the write.");
    }
}
