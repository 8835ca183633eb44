using Dynamo.Telemetry;

namespace Dynamo.Http.Tests;

/// <summary>The findings about stream triggers.</summary>
public sealed class TriggerHealthTests
{
    [Theory]
    [InlineData(10, "trigger_dead_letters")]
    [InlineData(7_200, null)]
    public void Only_a_recent_dead_letter_is_a_finding(double age, string? check)
    {
        var trigger = new TriggerSummary("orders", "mail", new("http://handler"), TriggerSummary.Active)
        {
            LagSeconds = 0,
            DeadLetters = 1,
            LastDeadLetterSeconds = age,
        };
        var findings = TriggerHealth.Of([trigger]);
        Assert.Equal(check, findings.SingleOrDefault()?.Check);
    }
}
