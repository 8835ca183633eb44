namespace Dynamo.Build;

/// <summary>A test that did not pass.</summary>
/// <param name="Name">The test, with the node that failed when it is a multi-node spec.</param>
/// <param name="Text">The failure message and stack trace.</param>
internal sealed record FailedTest(string Name, string Text);

/// <summary>The outcome of one project's tests.</summary>
/// <param name="Passed">The number of tests that passed.</param>
/// <param name="Skipped">The missing prerequisite of each skipped test.</param>
/// <param name="Failures">The failed tests.</param>
internal sealed record TestCounts(int Passed, IReadOnlyList<string> Skipped, IReadOnlyList<FailedTest> Failures)
{
    public static readonly TestCounts None = new(0, [], []);

    /// <summary>The duration of the run.</summary>
    public TimeSpan Took { get; init; }

    public int Failed => Failures.Count;
}
