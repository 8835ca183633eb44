using Dynamo.Chaos.Tables;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Tests;

/// <summary>The check of the hot item notices lost, repeated and reordered updates.</summary>
public sealed class HotItemCheckTests
{
    [Theory]
    [InlineData(false, 2, 3, true)]
    [InlineData(true, 3, 4, true)]
    [InlineData(false, 3, 4, false)]
    [InlineData(true, 4, 5, false)]
    [InlineData(true, 1, 3, false)]
    [InlineData(false, 2, 2, false)]
    [InlineData(false, 2, 1, false)]
    public void Only_an_unknown_outcome_explains_an_extra_update(bool isUnknown, int own, int total, bool isValid)
    {
        HotItemClients.Increment[] history =
        [
            new(0, RegisterOutcome.Ok, Own: 1, Total: 2, Began: 0, Ended: 1),
            new(0, isUnknown ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied, 0, 0, Began: 2, Ended: 3),
            new(0, RegisterOutcome.Ok, own, total, Began: 4, Ended: 5),
        ];

        Assert.Equal(isValid, HotItemClients.Check(history) is null);
    }
}
