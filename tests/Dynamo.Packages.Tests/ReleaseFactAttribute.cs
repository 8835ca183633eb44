namespace Dynamo.Packages.Tests;

/// <summary>A test that builds a release from Git history. It is skipped in a shallow checkout.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ReleaseFactAttribute : FactAttribute
{
    /// <summary>Skips the test if the checkout lacks the first release, and thus some history.</summary>
    public ReleaseFactAttribute() => Skip = Git.Succeeds("cat-file", "-e", Release.First.Commit + "^{commit}")
        ? null
        : $"Needs the first release, commit {Release.First.Commit}, in the history of this checkout.";
}
