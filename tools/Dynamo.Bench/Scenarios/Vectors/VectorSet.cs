using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Dynamo.Bench.Scenarios.Vectors;

/// <summary>The items and queries of a benchmark, and the exact results.</summary>
internal sealed record VectorSet(float[][] Items, float[][] Queries)
{

    /// <summary>The number of results, and of values of the filter attribute.</summary>
    public const int TopK = 10, Tags = 1000;

    /// <summary>The noise at which no code can tell the vectors of a cluster apart.</summary>
    public const float HardestNoise = 0.01f;

    // Two vectors of one cluster then have a cosine of 0.86.
    private const float TopicNoise = 0.4f;

    private const int QueryCount = 100, ClusteredDimensions = 384;

    public int Dimensions => Queries[0].Length;

    /// <summary>Reads the --vectors file. Its last vectors are the queries, and are not among the items.</summary>
    /// <remarks>
    /// If it has too few, each further item is a random blend of three of the others. Without a file, the vectors form
    /// three clusters, with noise of the given length relative to their centers.
    /// </remarks>
    public static VectorSet Read(BenchEnvironment env, int defaultCount, float noise = TopicNoise)
    {
        var all = env.Vectors is { } file
            ? ReadFvecs(file)
            : Clustered((env.Keys ?? defaultCount) + QueryCount, noise);
        var (real, random) = (all[..^QueryCount], new Random(1));
        var items = Enumerable.Range(0, env.Keys ?? defaultCount)
            .Select(i => i < real.Length ? real[i] : Blend());
        return new VectorSet([.. items], all[^QueryCount..]);

        float[] Blend()
        {
            var parts = random.GetItems(real, 3);
            return [.. parts[0].Select((x, i) => (0.6f * x) + (0.25f * parts[1][i]) + (0.15f * parts[2][i]))];
        }
    }

    public static string Join(string separator, float[] vector) =>
        string.Join(separator, vector.Select(static x => x.ToString(CultureInfo.InvariantCulture)));

    /// <summary>Returns the nearest items of each query, by cosine.</summary>
    public int[][] Nearest()
    {
        var squares = Array.ConvertAll(Items, static item => Dot(item, item));
        return [.. Queries.Select(query => Enumerable.Range(0, Items.Length)
            .OrderBy(i => -Dot(query, Items[i]) / Math.Sqrt(squares[i])).Take(TopK).ToArray())];
    }

    private static double Dot(float[] x, float[] y)
    {
        var (sums, rest, i) = (Vector<float>.Zero, 0.0, 0);
        for (; i + Vector<float>.Count <= x.Length; i += Vector<float>.Count)
            sums += new Vector<float>(x, i) * new Vector<float>(y, i);
        for (; i < x.Length; i++) rest += x[i] * y[i];
        return Vector.Sum(sums) + rest;
    }

    private static float[][] Clustered(int count, float noise)
    {
        var random = new Random(1);
        float[][] centers = [.. Enumerable.Range(0, 3).Select(_ => Around(new float[ClusteredDimensions], 1))];
        return [.. Enumerable.Range(0, count).Select(i => Around(centers[i % centers.Length], noise))];

        float[] Around(float[] center, float scale) =>
            Array.ConvertAll(center, x => x + (scale * (random.NextSingle() - random.NextSingle())));
    }

    // Each vector is its length as an int32, followed by its float32 components.
    private static float[][] ReadFvecs(string path)
    {
        using var file = new BinaryReader(File.OpenRead(path));
        List<float[]> all = [];
        while (file.BaseStream.Length - file.BaseStream.Position is > 0 and var left)
        {
            var size = left < sizeof(int) ? 0 : file.ReadInt32();
            if (size is < 1 or > 4096 || left < (size + 1) * sizeof(float) || (all.Count > 0 && size != all[0].Length))
                throw new BenchException($"{path} is not an fvecs file with 1 to 4096 dimensions.");
            all.Add(MemoryMarshal.Cast<byte, float>(file.ReadBytes(size * sizeof(float))).ToArray());
        }

        return all.Count > QueryCount ? [.. all] : throw new BenchException($"{path} needs over {QueryCount} vectors.");
    }
}
