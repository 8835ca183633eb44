using Dynamo.Client;

namespace Dynamo.Actors.Benchmarks.Transactions;

/// <summary>Accounts in a consistent bucket, and statements in a sorted one.</summary>
internal sealed class DynamoBank(Func<int, IDynamoClient> clients, string type) : IBank
{
    private readonly string _accounts = BucketName.Of(type, "accounts");
    private readonly string _statements = BucketName.Sorted(type, "statements");

    public Task Open(string account, long balance) => clients(0).WriteAsync(_accounts, account, balance);

    public Task Transfer(int client, string from, string to) =>
        clients(client).TransactAsync([(_accounts, from), (_accounts, to)], tx =>
        {
            tx.Write(_accounts, from, tx.Read<long>(_accounts, from) - 1);
            tx.Write(_accounts, to, tx.Read<long>(_accounts, to) + 1);
        });

    public async Task<long> Total(IEnumerable<string> accounts)
    {
        var snapshot = await clients(0).ReadTogetherAsync(accounts.Select(account => (_accounts, account)));
        return accounts.Sum(account => snapshot.Read<long>(_accounts, account));
    }

    public Task WriteItem(string statement, string item, byte[] value) =>
        clients(0).WriteAsync(_statements, SortedKey.Of(statement, item), value);

    public async Task<int> ReadItems(string statement, int count) =>
        (await clients(0).ReadRangePageAsync<byte[]>(_statements, new RangeQuery(statement), count))
        .Items.Sum(static item => item.Value!.Length);
}
