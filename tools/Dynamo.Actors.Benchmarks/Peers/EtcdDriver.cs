using Etcdserverpb;
using Google.Protobuf;

namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>An etcd cluster, with its default linearizable reads.</summary>
internal sealed class EtcdDriver(string[] urls) : IStoreDriver
{
    private readonly EtcdConnections _etcd = new(urls);

    public Task Prepare(Arguments options) => _etcd.Route(toLeader: options.Text("--to", "all") == "leader");

    public async Task Put(int worker, string key, byte[] value) => await _etcd.For(worker).PutAsync(
        new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value) });

    public async Task<int> Get(int worker, string key)
    {
        var response = await _etcd.For(worker).RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(key) });
        return response.Kvs is [var found] ? found.Value.Length : 0;
    }

    public ValueTask DisposeAsync()
    {
        _etcd.Dispose();
        return ValueTask.CompletedTask;
    }
}
