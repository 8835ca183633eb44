using Dynamo.Actors.Benchmarks.Load;
using Etcdserverpb;
using Google.Protobuf;

namespace Dynamo.Actors.Benchmarks.Consistent;

/// <summary>Keys in etcd, accessed through the generated gRPC stubs.</summary>
internal sealed class EtcdRegisters(EtcdConnections etcd, LoadPlan plan) : IRegisters
{
    private readonly ByteString _value = ByteString.CopyFromUtf8(new string('x', plan.ValueBytes));
    private readonly long[] _revisions = new long[plan.Keys];

    public async Task Create(int key) =>
        _revisions[key] = (await etcd.For(key).PutAsync(new PutRequest { Key = NameOf(key), Value = _value }))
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
        var response = await etcd.For(key).TxnAsync(new TxnRequest { Compare = { unchanged }, Success = { put } });
        if (!response.Succeeded) throw new InvalidOperationException($"The condition failed for key {key}.");
        _revisions[key] = response.Header.Revision;
    }

    public async Task Read(int key)
    {
        var response = await etcd.For(key).RangeAsync(new RangeRequest { Key = NameOf(key), Serializable = false });
        if (response.Kvs is not [var found] || found.Value != _value)
            throw new InvalidOperationException($"Key {key} does not have the value that was written.");
    }

    private static ByteString NameOf(int key) => ByteString.CopyFromUtf8(LoadActor.NameOf(key));
}
