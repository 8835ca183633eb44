using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks;

/// <summary>What a load asks for: values, or sets.</summary>
/// <param name="bucket">Their bucket.</param>
/// <param name="elements">How many elements each set has; 0 for values.</param>
/// <param name="beside">A set in whose partition they are to lie; null for any.</param>
internal sealed class BenchKeys(string bucket, int elements, Key? beside)
{
    // At least as many as the nodes have.
    private const int Partitions = 1024;
    private const int AtOnce = 64;
    private readonly Dictionary<long, Key> _found = [];

    /// <summary>How many elements each has; 0 for values.</summary>
    public int Elements => elements;

    /// <summary>Reads it off a command line.</summary>
    public static BenchKeys Read(Arguments given, string bucket) => new(
        bucket, (int)given.Number("--elements", 0),
        given.Has("--beside") ? Key.Of(given.Text("--beside"), LoadActor.NameOf(0)) : null);

    /// <summary>The key of a number.</summary>
    public Key At(long number)
    {
        if (_found.TryGetValue(number, out var key)) return key;
        var name = LoadActor.NameOf(number);
        key = elements > 0 ? Key.OfData(TypedBucket.Default, bucket, name) : Key.Of(bucket, name);
        for (var i = 0; beside is not null && PartitionId.Of(key.Position, Partitions) != PartitionId.Of(beside.Position, Partitions); i++)
            key = Key.Of(bucket, $"{name}.{i}");
        return _found[number] = key;
    }

    /// <summary>Adds the elements.</summary>
    public Task Fill(DynamoClient client, long sets) => Parallel.ForAsync(
        0, sets, new ParallelOptions { MaxDegreeOfParallelism = AtOnce },
        async (set, cancel) => await client.Set(bucket, LoadActor.NameOf(set))
            .Add(Enumerable.Range(0, elements).Select(static i => $"element{i:d6}"), cancellationToken: cancel));
}
