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

    [Fact]
    public void Sparse_and_dense_blocks_merge_in_any_order()
    {
        var random = new Prng(3);
        for (var i = 0; i < 2_000; i++)
        {
            var (a, b, c) = (Block(), Block(), Block());
            Assert.Equal(HyperLogLog.Merge(a, b), HyperLogLog.Merge(b, a));
            Assert.Equal(HyperLogLog.Merge(HyperLogLog.Merge(a, b), c), HyperLogLog.Merge(a, HyperLogLog.Merge(b, c)));
            Assert.Equal(HyperLogLog.Merge(a, []), HyperLogLog.Merge(HyperLogLog.Merge(a, []), a));
        }

        byte[] Block()
        {
            var block = Array.Empty<byte>();
            for (var i = random.Below(400); i > 0; i--)
                block = HyperLogLog.Merge(block, [(byte)random.Below(256), (byte)(1 + random.Below(50))]);
            return block;
        }
    }
}
