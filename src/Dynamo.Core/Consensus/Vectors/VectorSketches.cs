using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace Dynamo.Core;

/// <summary>One bit per dimension for each vector of a full block, for a quick first estimate.</summary>
/// <remarks>
/// The bits are the signs of the part of a vector that is orthogonal to the block's mean. The vectors of many models
/// share a direction, so their own signs hardly differ. Sketches are never stored or sent, and may vary between CPUs.
/// </remarks>
internal sealed class VectorSketches
{
    /// <summary>The number of vectors below which their codes cost less than preparing the query.</summary>
    public const int MinUses = 32;

    private const int WordBits = 64, MeanSampleStep = 4;

    // By the number of words, and then by the number of differing signs, which is proportional to the angle.
    private static readonly double[]?[] Cosines = new double[(VectorLayout.MaxDimensions / WordBits) + 1][];

    private readonly (double Along, double Across, double SquaredNorm)[] _lengths;
    private readonly double[] _direction, _cosines;
    private readonly ulong[] _signs;
    private readonly int _words;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public VectorSketches(VectorBlock block, VectorLayout layout)
    {
        var size = VectorQuantizer.Padded(layout.Dimensions);
        _words = size / WordBits;
        _cosines = Cosines[_words] ??= [.. Enumerable.Range(0, size + 1).Select(n => Math.Cos(Math.PI * n / size))];
        _direction = new double[size];
        _signs = new ulong[block.Capacity * _words];
        _lengths = new (double, double, double)[block.Capacity];

        var vector = new double[size];
        for (var slot = 0; slot < block.Capacity; slot += MeanSampleStep)
        {
            // Each vector has the same weight, so that an outlier or a corrupt term cannot spoil the others.
            VectorQuantizer.Decode(block.TermAt(slot)[layout.CodeOffset..], vector);
            var weight = 1 / Math.Sqrt(Dot(vector, vector));
            if (!double.IsNormal(weight)) continue;
            for (var i = 0; i < vector.Length; i++) _direction[i] += vector[i] * weight;
        }

        var length = Math.Sqrt(Dot(_direction, _direction));
        for (var i = 0; length > 0 && i < size; i++) _direction[i] /= length;
        for (var slot = 0; slot < block.Capacity; slot++)
        {
            var code = block.TermAt(slot)[layout.CodeOffset..];
            VectorQuantizer.Decode(code, vector);
            var (along, across) = Split(vector, _signs.AsSpan(slot * _words, _words));
            _lengths[slot] = (along, across, VectorQuantizer.SquaredNormOf(code));
        }
    }

    public static int BytesPerVector(VectorLayout layout) =>
        layout.IsExact ? 0 : (VectorQuantizer.Padded(layout.Dimensions) / 8) + (3 * sizeof(double));

    /// <summary>Writes a rough <see cref="VectorScorer.Estimate"/> for each of the given slots.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Estimate(VectorScorer scorer, ReadOnlySpan<int> slots, Span<double> estimates)
    {
        Span<ulong> query = stackalloc ulong[_words];
        var (along, across) = Split(scorer.Rotated, query);
        for (var i = 0; i < slots.Length; i++)
        {
            var signs = _signs.AsSpan(slots[i] * query.Length, query.Length);
            var differing = 0;
            for (var word = 0; word < query.Length; word++)
                differing += BitOperations.PopCount(signs[word] ^ query[word]);
            var own = _lengths[slots[i]];
            var dot = (along * own.Along) + (across * own.Across * _cosines[differing]);
            estimates[i] = scorer.FromDotProduct(dot, own.SquaredNorm);
        }
    }

    private static ReadOnlySpan<Vector128<double>> Pairs(ReadOnlySpan<double> vector) =>
        MemoryMarshal.Cast<double, Vector128<double>>(vector);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static double Dot(ReadOnlySpan<double> x, ReadOnlySpan<double> y)
    {
        ReadOnlySpan<Vector128<double>> left = Pairs(x), right = Pairs(y);
        var sums = Vector128<double>.Zero;
        for (var i = 0; i < left.Length; i++) sums += left[i] * right[i];
        return Vector128.Sum(sums);
    }

    // Returns a vector's lengths along the mean and across it, and sets the signs of the latter part.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private (double Along, double Across) Split(ReadOnlySpan<double> vector, Span<ulong> signs)
    {
        ReadOnlySpan<Vector128<double>> whole = Pairs(vector), direction = Pairs(_direction);
        var (along, squares) = (Dot(vector, _direction), Vector128<double>.Zero);
        for (int word = 0, i = 0; word < signs.Length; word++)
        {
            var bits = 0UL;
            for (var end = i + (WordBits / 2); i < end; i++)
            {
                var rest = whole[i] - (direction[i] * along);
                squares += rest * rest;
                bits = (bits << 2) | rest.ExtractMostSignificantBits();
            }

            signs[word] = bits;
        }

        return (along, Math.Sqrt(Vector128.Sum(squares)));
    }
}
