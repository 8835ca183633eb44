using Dynamo.Actors.Benchmarks.Load;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Net.Client;

namespace Dynamo.Actors.Benchmarks.Consistent;

/// <summary>Keys in etcd, accessed through the generated gRPC stubs with one connection per member.</summary>
internal sealed class EtcdRegisters : IRegisters, IDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);
    private readonly GrpcChannel[] _channels;
    private readonly ByteString _value;
    private readonly long[] _revisions;
    private KV.KVClient[] _targets;

    public EtcdRegisters(string[] urls, LoadPlan plan)
    {
        _channels = [.. urls.Select(Connect)];
        _targets = [.. _channels.Select(static channel => new KV.KVClient(channel))];
        _value = ByteString.CopyFromUtf8(new string('x', plan.ValueBytes));
        _revisions = new long[plan.Keys];
    }

    /// <summary>Sends subsequent requests to the current leader, or spreads them evenly over all members.</summary>
    public async Task Route(bool toLeader)
    {
        List<KV.KVClient> targets = [];
        foreach (var channel in _channels)
        {
            var status = await new Maintenance.MaintenanceClient(channel)
                .StatusAsync(new StatusRequest(), deadline: DateTime.UtcNow + StartTimeout);
            if (!toLeader || status.Leader == status.Header.MemberId) targets.Add(new KV.KVClient(channel));
        }

        _targets = targets.Count > 0 ? [.. targets] : throw new InvalidOperationException("etcd has no leader.");
    }

    public async Task Create(int key) =>
        _revisions[key] = (await TargetOf(key).PutAsync(new PutRequest { Key = NameOf(key), Value = _value }))
            .Header.Revision;

    public async Task CompareAndSet(int key)
    {
        var name = NameOf(key);
        var unchanged = new Compare
        {
            Key = name,
            Target = Compare.Types.CompareTarget.Mod,
            Result = Compare.Types.CompareResult.Equal,
            ModRevision = _revisions[key],
        };
        var put = new RequestOp { RequestPut = new PutRequest { Key = name, Value = _value } };
        var response = await TargetOf(key).TxnAsync(new TxnRequest { Compare = { unchanged }, Success = { put } });
        if (!response.Succeeded) throw new InvalidOperationException($"The condition failed for key {key}.");
        _revisions[key] = response.Header.Revision;
    }

    public async Task Read(int key)
    {
        var response = await TargetOf(key).RangeAsync(new RangeRequest { Key = NameOf(key), Serializable = false });
        if (response.Kvs is not [var found] || found.Value != _value)
            throw new InvalidOperationException($"Key {key} does not have the value that was written.");
    }

    public void Dispose()
    {
        foreach (var channel in _channels) channel.Dispose();
    }

    private static GrpcChannel Connect(string url) => GrpcChannel.ForAddress(
        url,
        new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });

    private static ByteString NameOf(int key) => ByteString.CopyFromUtf8(LoadActor.NameOf(key));

    private KV.KVClient TargetOf(int key) => _targets[key % _targets.Length];
}
