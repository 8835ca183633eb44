using Dynamo.Chaos.Journal;

namespace Dynamo.Tools.Tests;

/// <summary>The checker of <c>chaos --journal</c> catches each way in which a journal can be wrong.</summary>
public sealed class JournalReportTests
{
    [Theory]
    [InlineData("a:1:1 b:1:2 b:2:2", null)]
    [InlineData("a:1:1 b:1:2 b:2:2 unacknowledged:1:1", null)]
    [InlineData("a:1:1", "is not at position 1")]
    [InlineData("b:1:2 b:2:2 a:1:1", "is not at position")]
    [InlineData("a:1:1 b:1:2 b:2:2 a:1:1", "is duplicated")]
    [InlineData("other:1:1 b:1:2 b:2:2", "its writer did not know")]
    [InlineData("a:1:1 b:1:2 b:2:2 unacknowledged:1:2", "stored in part")]
    public void A_final_state_is_compared_with_the_acknowledged_writes(string state, string? finding)
    {
        CounterLine[] history =
        [
            new(CounterLineKind.Acknowledged, "c") { Increments = ["a:1:1"] },
            new(CounterLineKind.Acknowledged, "c") { Position = 1, Previous = "a:1:1", Increments = ["b:1:2", "b:2:2"] },
            new(CounterLineKind.Conflict, "c"),
            new(CounterLineKind.State, "c") { Increments = state.Split(' ') },
        ];

        var report = JournalReport.Of([.. history.Select(static line => CounterLine.Parse(line.ToJson())!)], ["c"]);

        if (finding is null) Assert.Empty(report.Findings);
        else Assert.Contains(report.Findings, found => found.Contains(finding, StringComparison.Ordinal));
    }
}
