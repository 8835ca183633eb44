using System.Collections.Concurrent;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks;

/// <summary>The keys of a load, which hold either plain values or sets.</summary>
/// <param name="bucket">The bucket's name.</param>
/// <param name="elements">The number of elements per set, or 0 for plain values.</param>
internal sealed class BenchKeys(string bucket, int elements)
{
    private const int AtOnce = 64;
    private readonly ConcurrentDictionary<long, Key> _found = [];

    /// <summary>The number of elements per set, or 0 for plain values.</summary>
    public int Elements => elements;

    /// <summary>Parses the key options.</summary>
    public static BenchKeys Read(Arguments arguments, string bucket) =>
        new(bucket, (int)arguments.Number("--elements", 0));

    /// <summary>Returns the key with the given index.</summary>
    public Key At(long number) => _found.TryGetValue(number, out var key) ? key : _found[number] = elements > 0
        ? Key.OfData(TypedBucket.Default, bucket, NameOf(number))
        : Key.Of(bucket, NameOf(number));

    /// <summary>Populates the sets.</summary>
    public Task Fill(DynamoClient client, long sets) => Parallel.ForAsync(
        0, sets, new ParallelOptions { MaxDegreeOfParallelism = AtOnce },
        async (set, cancel) => await client.Set(bucket, NameOf(set))
            .Add(Enumerable.Range(0, elements).Select(static i => $"element{i:d6}"), cancellationToken: cancel));

    private static string NameOf(long number) => $"k{number}";
}
