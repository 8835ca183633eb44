using Dynamo.Build;

namespace Dynamo.Packages.Tests;

/// <summary>Checks the public API of the build against the assemblies of every release.</summary>
[Trait("Speed", "Slow")]
public class ReleasedApiTests
{
    [ReleasedAssembliesFact]
    public void The_public_API_is_compatible_with_every_release()
    {
        var limit = TimeSpan.FromMinutes(2);
        var restored = DotNet.Run(limit, ["tool", "restore"]);
        Assert.True(restored.Succeeded, $"Could not restore apicompat: {OutputOf(restored)}");
        string[] shared = [.. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(Path.GetDirectoryName).OfType<string>().Where(static folder => folder.Contains("Microsoft.NETCore.App")).Distinct()];
        string[] web = [.. shared.Select(static folder => folder.Replace("Microsoft.NETCore.App", "Microsoft.AspNetCore.App")).Where(Directory.Exists)];
        foreach (var release in Directory.GetDirectories(ReleasedAssembliesFactAttribute.Folder))
        {
            var before = Directory.GetFiles(Path.Combine(release, "api"), "*.dll");
            Assert.NotEmpty(before);
            string[] now = [.. before.Select(static file => BuildOutput(Path.GetFileNameWithoutExtension(file)))];
            var compared = DotNet.Run(
                limit,
                [
                    "tool", "run", "apicompat", "--left", string.Join(',', before), "--right", string.Join(',', now),
                    "--lref", string.Join(',', [Path.Combine(release, "api"), .. shared, .. web]),
                    "--rref", string.Join(',', [.. now.Select(Path.GetDirectoryName), .. shared, .. web]),
                ]);
            Assert.True(compared.Succeeded, $"Since {Path.GetFileName(release)}: {OutputOf(compared)}");
            Assert.Contains("without finding any breaking changes", OutputOf(compared));
        }
    }

    private static string OutputOf(DotNetRun run) => string.Join('\n', run.Lines);

    private static string BuildOutput(string assembly) =>
        Path.Combine(PackageFixture.Checkout, "src", assembly, "bin", PackageFixture.Configuration, "net10.0", assembly + ".dll");
}

/// <summary>A test that needs the released assemblies next to the checkout, and is skipped without them.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ReleasedAssembliesFactAttribute : FactAttribute
{
    /// <summary>The directory with one subdirectory per release.</summary>
    public static readonly string Folder = Path.Combine(PackageFixture.Checkout, "..", "shared", "released");

    public ReleasedAssembliesFactAttribute() =>
        Skip = Directory.Exists(Folder) ? null : "Needs the assemblies of the releases in ../shared/released, beside the checkout: nothing was compared.";
}
