using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that gives files to another user, which requires root.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class RootFactAttribute : FactAttribute
{
    /// <summary>Skips the test unless it runs as root on Linux.</summary>
    public RootFactAttribute() =>
        Skip = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess ? null : "Needs root on Linux.";
}
