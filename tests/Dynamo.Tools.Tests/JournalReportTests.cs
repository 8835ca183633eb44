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
            .. state.Split(' ').Select(static (id, position) => Projected("c", position, id)),
        ];

        var report = JournalReport.Of([.. history.Select(static line => CounterLine.Parse(line.ToJson())!)], ["c"]);

        if (finding is null) Assert.Empty(report.Findings);
        else Assert.Contains(report.Findings, found => found.Contains(finding, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("keeps1", 0, "400 401", null)]
    [InlineData("deletes2", 7, "400 401", null)]
    [InlineData("keeps1", 7, "400 401", "skips position 0")]
    [InlineData("deletes2", 7, "401", "skips position 400")]
    [InlineData("keeps1", 0, "400", "ends at 401 of 402")]
    [InlineData("keeps1", 0, "400 400 401", "repeats or reorders position 400")]
    [InlineData("keeps1", 0, "400 401 402", "another event at position 402")]
    public void The_projection_is_compared_with_the_final_state(string counter, int first, string end, string? finding)
    {
        string[] state = [.. Enumerable.Range(0, 402).Select(static position => $"{position}:1:1")];
        CounterLine[] history =
        [
            new(CounterLineKind.Acknowledged, counter) { Increments = [state[0]] },
            new(CounterLineKind.Conflict, counter),
            new(CounterLineKind.State, counter) { Increments = state },
            .. Enumerable.Range(first, 400 - first).Concat(end.Split(' ').Select(int.Parse))
                .Select(position => Projected(counter, position, $"{position}:1:1")),
        ];

        var findings = JournalReport.Of(history, [counter]).Findings;

        if (finding is null) Assert.Empty(findings);
        else Assert.Contains(finding, Assert.Single(findings), StringComparison.Ordinal);
    }

    private static CounterLine Projected(string counter, int position, string increment) =>
        new(CounterLineKind.Projected, counter) { Position = position, Increments = [increment] };
}
