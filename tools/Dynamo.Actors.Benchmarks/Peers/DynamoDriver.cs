using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks.Peers;

/// <summary>A bucket without siblings, accessed through <see cref="DynamoClient"/> with the default quorums.</summary>
internal sealed class DynamoDriver(string[] contacts, string bucket, DynamoClientTls? tls) : IStoreDriver
{
    private readonly ConnectedClient _connected = new(contacts, tls);

    public async Task Put(int worker, string key, byte[] value) =>
        Check((await _connected.Client.Put(bucket, key, value)).Outcome);

    public async Task<int> Get(int worker, string key)
    {
        var read = await _connected.Client.Get(bucket, key);
        Check(read.Outcome);
        return read.Siblings is [{ Value: { } value }] ? value.Body.Length : 0;
    }

    public ValueTask DisposeAsync() => _connected.DisposeAsync();

    private static void Check(Outcome outcome)
    {
        if (!outcome.IsSuccess) throw new InvalidOperationException($"{outcome.GetType().Name}: {outcome.Sentence}");
    }
}
