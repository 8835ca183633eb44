using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that needs both a browser and network namespaces.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class BrowserOnHostsFactAttribute : FactAttribute
{
    /// <summary>Skips the test if either is unavailable.</summary>
    public BrowserOnHostsFactAttribute() => Skip = SkipReasons.Hosts ?? SkipReasons.Browser;
}
