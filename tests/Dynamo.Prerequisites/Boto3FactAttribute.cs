using System.Diagnostics;
using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that runs a Python program with the AWS SDK.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class Boto3FactAttribute : FactAttribute
{
    /// <summary>
    /// Skips the test unless <c>python3</c> is on the PATH and has boto3 1.28, which reads endpoints from the
    /// environment.
    /// </summary>
    public Boto3FactAttribute() => Skip =
        SkipReasons.OnPath("python3") && HasBoto3() ? null : "Needs python3 with boto3 1.28 or later.";

    private static bool HasBoto3()
    {
        const string Check = """
            import importlib.metadata as m, importlib.util as u
            exit(not u.find_spec("boto3") or [int(n) for n in m.version("botocore").split(".")[:2]] < [1, 31])
            """;
        using var python = Process.Start("python3", ["-c", Check]);
        python.WaitForExit();
        return python.ExitCode == 0;
    }
}
