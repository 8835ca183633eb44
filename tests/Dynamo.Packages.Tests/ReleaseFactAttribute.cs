using System.Diagnostics;

namespace Dynamo.Packages.Tests;

/// <summary>A test that builds a release from Git history. It is skipped in a shallow checkout.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ReleaseFactAttribute : FactAttribute
{
    /// <summary>The commits of the first and the latest release.</summary>
    public const string First = "d0c5893", Latest = "cbe704c";

    /// <summary>Skips the test if the checkout lacks the first release, and thus some history.</summary>
    public ReleaseFactAttribute() =>
        Skip = HasCommit() ? null : $"Needs the first release, commit {First}, in the history of this checkout.";

    private static bool HasCommit()
    {
        try
        {
            string[] arguments = ["-C", PackageFixture.Checkout, "cat-file", "-e", First + "^{commit}"];
            using var git = Process.Start(new ProcessStartInfo("git", arguments) { RedirectStandardError = true })!;
            git.StandardError.ReadToEnd();
            git.WaitForExit();
            return git.ExitCode == 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
    }
}
