using System.Text.Json.Nodes;

namespace Dynamo.Http.Tests;

/// <summary>The findings about stream triggers.</summary>
public sealed class TriggerHealthTests
{
    [Theory]
    [InlineData(10, "trigger_dead_letters")]
    [InlineData(7_200, null)]
    public void Only_a_recent_dead_letter_is_a_finding(double age, string? check)
    {
        var trigger = new JsonObject
        {
            ["table"] = "orders",
            ["name"] = "mail",
            ["lag_seconds"] = 0.0,
            ["dead_letters"] = 1,
            ["last_dead_letter_seconds"] = age,
        };
        var findings = TriggerHealth.Of(new JsonObject { ["triggers"] = new JsonArray(trigger) });
        Assert.Equal(check, findings.SingleOrDefault()?.Check);
    }
}
