namespace Dynamo.Build.Tests;

public class TestOptionsTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("Speed!=Slow", "--quick")]
    [InlineData("Name=a", "--filter=Name=a")]
    [InlineData("(a|b)&Speed!=Slow", "--filter", "a|b", "--quick")]
    public void The_quick_flag_and_the_filter_are_combined(string? expression, params string[] args) =>
        Assert.Equal(expression, Assert.IsType<TestOptions>(TestOptions.Parse(args)).Expression);

    [Theory]
    [InlineData("--filter")]
    [InlineData("--filter=")]
    [InlineData("--fast")]
    [InlineData("--filter", "--quick")]
    public void Invalid_arguments_are_rejected(params string[] args) => Assert.Null(TestOptions.Parse(args));
}
