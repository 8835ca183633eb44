using System.ComponentModel;
using System.Diagnostics;

namespace Dynamo.Packages.Tests;

internal static class Git
{
    /// <summary>Runs Git in the checkout. Returns false if it fails or is not installed.</summary>
    public static bool Succeeds(params string[] arguments)
    {
        try
        {
            using var git = Process.Start(new ProcessStartInfo("git", arguments)
            {
                WorkingDirectory = PackageFixture.Checkout,
                RedirectStandardError = true,
            })!;
            git.StandardError.ReadToEnd();
            git.WaitForExit();
            return git.ExitCode == 0;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
