namespace Dynamo.Cli.Tests;

/// <summary>A test that is skipped on Windows.</summary>
internal sealed class UnixFactAttribute : FactAttribute
{
    public UnixFactAttribute()
    {
        if (OperatingSystem.IsWindows()) Skip = "Needs Unix file modes, signals or a POSIX shell.";
    }
}
