using CsCheck;

namespace Dynamo.Core.Tests;

public class PropertyTests
{
    [Fact]
    public void Every_run_checks_the_same_cases()
    {
        List<int> first = [], second = [];
        Property.ForAll(Gen.Int, cases: 50).Check(first.Add);
        Property.ForAll(Gen.Int, cases: 50).Check(second.Add);
        Assert.Equal(first.TakeLast(50), second.TakeLast(50));
        Assert.True(first.Distinct().Count() > 10);
    }

    [Fact]
    public void A_failing_case_is_shrunk()
    {
        var failure = Assert.Throws<CsCheckException>(static () =>
            Property.ForAll(Gen.Int[0, 9].Array[0, 20]).Check(static digits => Assert.DoesNotContain(7, digits)));
        Assert.Contains("[7]", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_class_that_is_too_rare_fails_the_property()
    {
        var property = Property.ForAll(Gen.Int[0, 99]).Covering("zero", 10, static n => n == 0);
        var failure = Assert.ThrowsAny<Exception>(() => property.Check(static n => Assert.InRange(n, 0, 99)));
        Assert.Contains("cover \"zero\"", failure.Message, StringComparison.Ordinal);
    }
}
