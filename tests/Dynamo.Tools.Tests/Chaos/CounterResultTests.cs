using Dynamo.Chaos.Consistent;

namespace Dynamo.Chaos.Tests;

public class CounterResultTests
{
    [Theory]
    [InlineData(100, 0, 100, true, true)]
    [InlineData(100, 0, 99, false, false)]
    [InlineData(100, 0, 101, false, false)]
    [InlineData(97, 3, 97, false, true)]
    [InlineData(97, 3, 100, false, true)]
    [InlineData(97, 3, 96, false, false)]
    [InlineData(97, 3, 101, false, false)]
    [InlineData(50, 0, 50, false, false)]
    [InlineData(0, 100, 0, false, false)]
    public void Only_unknown_outcomes_excuse_a_difference_from_the_acknowledged_increments(
        int acknowledged, int unknown, long value, bool isExact, bool isWithinBounds)
    {
        var result = new CounterResult(Increments: 100, acknowledged, unknown, Conflicts: 0, value);

        Assert.Equal((isExact, isWithinBounds), (result.IsExact, result.IsWithinBounds));
    }
}
