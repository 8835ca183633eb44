using Dynamo.Cli.Http;
using Dynamo.Core;

namespace Dynamo.Cli.Tests;

/// <summary>The wait for consistent keys in <c>cluster commit --wait</c> and <c>repair</c>.</summary>
public sealed class GroupWaitTests
{
    private static readonly SafetyProblem Silent =
        new(SafetyProblemKind.Unresponsive, "n is silent.", "") { Node = new("n") };

    private readonly GroupWait _wait = new(static node => node == "n");

    [Theory]
    [InlineData("""{"kind":"groups_moving","type":"t","message":"t is moving.","remedy":""},""")]
    [InlineData("")]
    public async Task A_survey_that_a_node_has_missed_is_neither_a_failure_nor_a_success(string moving)
    {
        await using var node = await FakeNode.Start();
        node.OnEach(
            "GET /admin/safety",
            $$"""{"problems":[{{moving}}{"kind":"unresponsive","node":"n","message":"n is silent.","remedy":""}]}""",
            """{"problems":[]}""");
        using var client = new NodeClient(new Uri(node.Url), null, DefaultLimit);

        var progress = new WaitProgress(TextWriter.Null);
        Assert.Empty(await new SafetyClient(client, null).AwaitGroups(static _ => true, progress, default));
        Assert.Equal(2, node.Requests.Count);
    }

    [Fact]
    public void The_wait_fails_a_minute_after_the_last_complete_survey()
    {
        Assert.Null(At(59, Silent));
        Assert.Null(At(1000, Missing(9)));
        Assert.Null(At(1059, Silent));
        Assert.Equal([Silent], At(1060, Silent));
    }

    [Fact]
    public void A_lost_majority_fails_at_once() =>
        Assert.Single(At(0, new SafetyProblem(SafetyProblemKind.MajorityLost, "", "") { Type = "t" })!);

    [Fact]
    public void Other_nodes_are_not_awaited() => Assert.Empty(At(0, Silent with { Node = new("other") })!);

    [Fact]
    public async Task A_wait_shows_its_phase_and_the_rows_that_the_nodes_have_compared()
    {
        await using var node = await FakeNode.Start();
        node.On("GET /admin/cluster", 200, $$"""
            {"name":"c","id":"1","self":"n","members":[{"name":"n","reachable":true,"url":"{{node.Url}}"}]}
            """);
        node.OnEach("GET /admin/node", """{"rows_compared":10,"keys":9}""", """{"rows_compared":2000,"keys":7}""");
        node.On("GET /admin/has-data?node=n", 503, "n is catching up.");

        var run = await node.Run("wait", "has-data", "n", "--timeout", "11");

        Assert.Equal(
            [
                "Waiting (5 s): n is catching up.",
                "Waiting (10 s): n is catching up. Rows compared: 1,990; dropped: 2.",
                "n is catching up.",
            ],
            run.Error.Trim().Split(Environment.NewLine));
    }

    private static SafetyProblem Missing(int count) =>
        new(SafetyProblemKind.GroupsMissing, $"n lacks {count}.", "") { Node = new("n"), Type = "t" };

    private List<SafetyProblem>? At(int seconds, SafetyProblem problem) =>
        _wait.OnSurvey([problem], TimeSpan.FromSeconds(seconds)) is (var remaining, IsOver: true) ? remaining : null;
}
