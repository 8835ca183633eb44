using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Client;

namespace Dynamo.Actors.Benchmarks.Consistent;

/// <summary>Keys in a consistent bucket.</summary>
internal sealed class DynamoRegisters(IDynamoClient client, string type, LoadPlan plan) : IRegisters
{
    private const int MaxAttempts = 20, JsonQuotes = 2;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);
    private readonly string _bucket = BucketName.Of(type, "bench");
    private readonly string _value = new('x', plan.ValueBytes - JsonQuotes);
    private readonly string[] _versions = new string[plan.Keys];

    public async Task Create(int key)
    {
        // The replica groups of a new bucket type are unavailable until they have formed.
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                _versions[key] = (await client.ReadEntryAsync<string>(_bucket, LoadActor.NameOf(key))).Version;
                await CompareAndSet(key);
                return;
            }
            catch (DynamoException) when (attempt < MaxAttempts)
            {
                await Task.Delay(RetryDelay);
            }
        }
    }

    public async Task CompareAndSet(int key)
    {
        var result = await client.TryReplaceAsync(_bucket, LoadActor.NameOf(key), _value, _versions[key]);
        _versions[key] = result.Version ?? throw new InvalidOperationException($"The condition failed for key {key}.");
    }

    public async Task Read(int key)
    {
        if (await client.ReadAsync<string>(_bucket, LoadActor.NameOf(key)) != _value)
            throw new InvalidOperationException($"Key {key} does not have the value that was written.");
    }
}
