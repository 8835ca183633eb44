using System.Diagnostics;
using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that runs the AWS CLI from a Unix shell.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class AwsCliFactAttribute : FactAttribute
{
    /// <summary>
    /// Skips the test unless the AWS CLI reads endpoints from the environment. An older one would contact AWS.
    /// </summary>
    public AwsCliFactAttribute() => Skip =
        !OperatingSystem.IsWindows() && SkipReasons.OnPath("pkill") && SkipReasons.OnPath("aws") && IsRecent()
            ? null
            : "Needs Linux or macOS, with pkill and the AWS CLI 1.29, 2.13 or later.";

    // The output starts with "aws-cli/2.13.0 ".
    private static bool IsRecent()
    {
        using var aws = Process.Start(new ProcessStartInfo("aws", "--version") { RedirectStandardOutput = true })!;
        return aws.StandardOutput.ReadToEnd().Split('/', ' ') is [_, var text, ..]
            && Version.TryParse(text, out var version)
            && version >= (version.Major == 1 ? new Version(1, 29) : new Version(2, 13));
    }
}
