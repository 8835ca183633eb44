using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using static Dynamo.Core.VectorQuantizer;

namespace Dynamo.Core;

/// <summary>Computes distances from a query's vector. Lower is nearer, so a dot product is negated.</summary>
/// <remarks>Only integers are summed with SIMD, so every node gets the same results.</remarks>
internal sealed class VectorScorer
{
    // The four products of one word then fit in 16 bits.
    private const int MaxWeight = short.MaxValue / (LevelsPerWord * MaxLevel);

    private readonly VectorQuery _query;
    private readonly VectorLayout _layout;
    private readonly double[] _rotated = [];
    private readonly short[] _weights = [];
    private readonly double _unit, _offset;

    public VectorScorer(VectorQuery query)
    {
        _query = query;
        _layout = query.Layout;
        if (_layout.IsExact) return;

        _rotated = new double[Padded(_layout.Dimensions)];
        Rotate(query.Vector.AsSpan(), query.Metric, _rotated);
        _unit = _rotated.Max(Math.Abs) / MaxWeight;
        _weights = Array.ConvertAll(_rotated, component => (short)(_unit > 0 ? Math.Round(component / _unit) : 0));
        _offset = Middle * _weights.Sum(static weight => weight);
    }

    public ReadOnlySpan<double> Rotated => _rotated;

    /// <summary>Returns the exact distance of a vector. In double precision, no sum can overflow.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public double DistanceOf(ReadOnlySpan<float> vector)
    {
        var query = _query.Vector.AsSpan();
        double dot = 0, own = 0, other = 0, squared = 0;
        for (var i = 0; i < query.Length; i++)
        {
            double x = query[i], y = vector[i];
            dot += x * y;
            own += x * x;
            other += y * y;
            squared += (x - y) * (x - y);
        }

        return _layout.Metric switch
        {
            VectorMetric.Cosine => own * other == 0 ? 1 : Math.Clamp(1 - (dot / Math.Sqrt(own * other)), 0, 2),
            VectorMetric.Euclidean => Math.Sqrt(squared),
            _ => -dot,
        };
    }

    /// <summary>Returns a number that orders terms by their approximate distance.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public double Estimate(ReadOnlySpan<byte> term)
    {
        var code = term[_layout.CodeOffset..];
        if (_layout.IsExact) return DistanceOf(MemoryMarshal.Cast<byte, float>(code));

        var words = MemoryMarshal.Cast<byte, Vector128<short>>(code[HeaderBytes..]);
        var weights = MemoryMarshal.Cast<short, Vector128<short>>(_weights.AsSpan());
        var (mask, sums) = (Vector128.Create((short)MaxLevel), Vector128<int>.Zero);
        for (var i = 0; i < words.Length; i++)
        {
            var products = ((words[i] & mask) * weights[i])
                + (((words[i] >>> LevelBits) & mask) * weights[words.Length + i])
                + (((words[i] >>> (2 * LevelBits)) & mask) * weights[(2 * words.Length) + i])
                + ((words[i] >>> (3 * LevelBits)) * weights[(3 * words.Length) + i]);
            sums += Vector128.WidenLower(products) + Vector128.WidenUpper(products);
        }

        return FromDotProduct((Vector128.Sum(sums) - _offset) * _unit * ScaleOf(code), SquaredNormOf(code));
    }

    /// <summary>Returns the estimate for a vector with a certain dot product with <see cref="Rotated"/>.</summary>
    public double FromDotProduct(double dot, double squaredNorm) =>
        _layout.Metric == VectorMetric.Euclidean ? squaredNorm - (2 * dot) : -dot;
}
