using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that evaluates alerting rules with Prometheus's own tool.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PromtoolFactAttribute : FactAttribute
{
    /// <summary>Skips the test unless <c>promtool</c> is on the PATH.</summary>
    public PromtoolFactAttribute() => Skip = SkipReasons.OnPath("promtool") ? null : "Needs promtool, from Prometheus.";
}
