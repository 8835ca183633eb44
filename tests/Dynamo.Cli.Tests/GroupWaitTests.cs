using Dynamo.Cli.Http;

namespace Dynamo.Cli.Tests;

/// <summary>The wait for consistent keys in <c>cluster commit --wait</c> and <c>repair</c>.</summary>
public sealed class GroupWaitTests
{
    private static readonly SafetyFinding Silent = new("unresponsive", "n is silent.", "", "n");
    private readonly List<string> _progress = [];
    private readonly GroupWait _wait;

    public GroupWaitTests() => _wait = new GroupWait(static node => node == "n", _progress.Add);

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

        Assert.Empty(await new SafetyClient(client, null).AwaitGroups(static _ => true, _progress.Add, default));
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
        Assert.Single(At(0, new SafetyFinding("majority_lost", "", "", Type: "t"))!);

    [Fact]
    public void Other_nodes_are_not_awaited() => Assert.Empty(At(0, Silent with { Node = "other" })!);

    [Fact]
    public void Progress_is_shown_when_it_changes_and_at_most_every_five_seconds()
    {
        foreach (var (seconds, left) in ((int, int)[])[(0, 9), (1, 8), (5, 7), (20, 7)])
            Assert.Null(At(seconds, Missing(left)));

        Assert.Equal(["Waiting for consistent keys: n lacks 9.", "Waiting for consistent keys: n lacks 7."], _progress);
    }

    private static SafetyFinding Missing(int count) => new("groups_missing", $"n lacks {count}.", "", "n", "t");

    private IReadOnlyList<SafetyFinding>? At(int seconds, SafetyFinding problem) =>
        _wait.OnSurvey([problem], TimeSpan.FromSeconds(seconds));
}
