namespace Dynamo.Core.Tests;

public sealed class VectorSumTests
{
    [Theory]
    [InlineData(64)]
    [InlineData(320)]
    [InlineData(4096)]
    public void Every_instruction_set_computes_the_same_sum(int dimensions)
    {
        var (random, levels, words) = (new Random(1), new byte[dimensions / 2], dimensions / 4);
        random.NextBytes(levels);
        short[] weights = [.. Enumerable.Range(0, dimensions).Select(_ => (short)random.Next(-546, 547))];
        var expected = weights
            .Select((weight, i) => weight * ((BitConverter.ToUInt16(levels, i % words * 2) >> (i / words * 4)) & 15))
            .Sum();

        Assert.Equal((expected, expected), (VectorScorer.Sum(levels, weights), VectorScorer.Sum128(levels, weights)));
    }
}
