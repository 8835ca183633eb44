using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using Mvccpb;

namespace Dynamo.Actors.Benchmarks.Transactions;

/// <summary>Accounts and statements in etcd. A transfer is one transaction that reads, and one that writes.</summary>
internal sealed class EtcdBank(EtcdConnections etcd) : IBank
{
    public async Task Open(string account, long balance) => await Next().PutAsync(Put(Bytes(account), balance));

    public async Task Transfer(int client, string from, string to)
    {
        var member = Next();
        var read = Reads([from, to]);
        var response = await member.TxnAsync(read);
        do
        {
            var (debited, credited) =
                (response.Responses[0].ResponseRange.Kvs[0], response.Responses[1].ResponseRange.Kvs[0]);
            // A failed comparison returns the current values, which saves the next attempt its read.
            response = await member.TxnAsync(new TxnRequest
            {
                Compare = { Unchanged(debited), Unchanged(credited) },
                Success = { Add(debited, -1), Add(credited, 1) },
                Failure = { read.Success },
            });
        }
        while (!response.Succeeded);
    }

    public async Task<long> Total(IEnumerable<string> accounts) =>
        (await Next().TxnAsync(Reads(accounts))).Responses.Sum(static read => BalanceOf(read.ResponseRange.Kvs[0]));

    public async Task WriteItem(string statement, string item, byte[] value) =>
        await Next().PutAsync(
            new PutRequest { Key = Bytes($"{statement}/{item}"), Value = ByteString.CopyFrom(value) });

    // The character 0 follows the slash, so the range ends after the statement's last item.
    public async Task<int> ReadItems(string statement, int count)
    {
        var range = new RangeRequest { Key = Bytes($"{statement}/"), RangeEnd = Bytes($"{statement}0"), Limit = count };
        return (await Next().RangeAsync(range)).Kvs.Sum(static item => item.Value.Length);
    }

    private static TxnRequest Reads(IEnumerable<string> accounts) => new()
    {
        Success = { accounts.Select(static name => new RequestOp { RequestRange = new() { Key = Bytes(name) } }) },
    };

    private static Compare Unchanged(KeyValue account) => new()
    {
        Key = account.Key,
        Target = Compare.Types.CompareTarget.Mod,
        Result = Compare.Types.CompareResult.Equal,
        ModRevision = account.ModRevision,
    };

    private static RequestOp Add(KeyValue account, long amount) =>
        new() { RequestPut = Put(account.Key, BalanceOf(account) + amount) };

    private static PutRequest Put(ByteString key, long balance) =>
        new() { Key = key, Value = Bytes(balance.ToString(CultureInfo.InvariantCulture)) };

    private static long BalanceOf(KeyValue account) => long.Parse(account.Value.Span, CultureInfo.InvariantCulture);

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private KV.KVClient Next() => etcd.For(Random.Shared.Next());
}
