namespace Dynamo.Bench.Figures;

/// <summary>The median, minimum and maximum of a metric over all rounds.</summary>
internal readonly record struct Spread(double Median, double Min, double Max)
{
    /// <summary>Computes the spread, or returns null if there are no values.</summary>
    public static Spread? Of(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        if (sorted.Length == 0) return null;
        var median = (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
        return new Spread(median, sorted[0], sorted[^1]);
    }
}
