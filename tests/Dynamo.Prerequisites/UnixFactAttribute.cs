using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that needs Unix signals, file modes or shell scripts, and optionally an installed program.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class UnixFactAttribute : FactAttribute
{
    /// <summary>Skips the test on Windows, or if the given program is not on the PATH.</summary>
    public UnixFactAttribute(string? program = null) => Skip =
        OperatingSystem.IsWindows() ? "Needs Linux or macOS."
        : program is not null && !SkipReasons.OnPath(program) ? $"Needs the command {program}."
        : null;
}
