using System.Text;

namespace Dynamo.Core.Tests.DataTypes;

public class HyperLogLogTests
{
    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(100, 0.03)]
    [InlineData(10_000, 0.03)]
    [InlineData(300_000, 0.03)]
    public void The_estimate_is_within_three_percent_and_ignores_duplicates(int distinct, double error)
    {
        var blocks = new byte[HyperLogLog.Blocks][];
        Array.Fill(blocks, []);
        for (var i = 0; i < 2 * distinct; i++)
        {
            var (block, register, height) = HyperLogLog.Of(Encoding.UTF8.GetBytes($"thing {i % Math.Max(1, distinct)}"));
            blocks[block] = HyperLogLog.Merge(blocks[block], [register, height]);
        }

        var estimate = HyperLogLog.Estimate(blocks.Select(static block => (ReadOnlyMemory<byte>)block));
        Assert.InRange(estimate, distinct * (1 - error), distinct * (1 + error));
    }
}
