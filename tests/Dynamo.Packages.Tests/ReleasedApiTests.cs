using Dynamo.Build;

namespace Dynamo.Packages.Tests;

/// <summary>Checks the public API of the build against the assemblies of the latest release.</summary>
/// <remarks>Every release is compatible with its predecessors, so this covers them too.</remarks>
[Trait("Speed", "Slow")]
public class ReleasedApiTests
{
    [ReleaseFact]
    public async Task The_public_API_is_compatible_with_the_latest_release()
    {
        var limit = TimeSpan.FromMinutes(2);
        var restored = DotNet.Run(limit, ["tool", "restore"]);
        Assert.True(restored.Succeeded, $"Could not restore apicompat: {OutputOf(restored)}");
        string[] shared = [.. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(Path.GetDirectoryName).OfType<string>().Where(static folder => folder.Contains("Microsoft.NETCore.App")).Distinct()];
        string[] web = [.. shared.Select(static folder => folder.Replace("Microsoft.NETCore.App", "Microsoft.AspNetCore.App")).Where(Directory.Exists)];
        var released = await Release.Latest.Libraries();
        var before = Directory.GetFiles(released, "*.dll");
        Assert.Contains(Path.Combine(released, "Dynamo.Client.dll"), before);
        string[] now = [.. before.Select(static file => BuildOutput(Path.GetFileNameWithoutExtension(file)))];
        var compared = DotNet.Run(
            limit,
            [
                "tool", "run", "apicompat", "--left", string.Join(',', before), "--right", string.Join(',', now),
                "--lref", string.Join(',', [released, .. shared, .. web]),
                "--rref", string.Join(',', [.. now.Select(Path.GetDirectoryName), .. shared, .. web]),
            ]);
        Assert.True(compared.Succeeded, $"Since {Release.Latest.Commit}: {OutputOf(compared)}");
        Assert.Contains("without finding any breaking changes", OutputOf(compared));
    }

    private static string OutputOf(DotNetRun run) => string.Join('\n', run.Lines);

    private static string BuildOutput(string assembly) =>
        Path.Combine(PackageFixture.Checkout, "src", assembly, "bin", PackageFixture.Configuration, "net10.0", assembly + ".dll");
}
