using System.Diagnostics;

namespace Dynamo.Packages.Tests;

/// <summary>A test that builds the first release from Git history. It is skipped in a shallow checkout.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ReleaseFactAttribute : FactAttribute
{
    /// <summary>The commit of the first release.</summary>
    public const string Commit = "d0c5893";

    /// <summary>Skips the test if the checkout lacks that commit.</summary>
    public ReleaseFactAttribute() =>
        Skip = HasCommit() ? null : $"Needs the first release, commit {Commit}, in the history of this checkout.";

    private static bool HasCommit()
    {
        try
        {
            string[] arguments = ["-C", PackageFixture.Checkout, "cat-file", "-e", Commit + "^{commit}"];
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
