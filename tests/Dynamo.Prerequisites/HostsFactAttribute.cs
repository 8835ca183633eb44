using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that simulates hosts with Linux network namespaces, which requires root.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class HostsFactAttribute : FactAttribute
{
    /// <summary>Skips the test unless it runs as root on Linux with the <c>ip</c> command installed.</summary>
    public HostsFactAttribute() => Skip = SkipReasons.Hosts;
}
