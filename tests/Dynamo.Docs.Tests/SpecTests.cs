using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Dynamo.Docs.Tests;

/// <summary>Creates, builds and runs the project in docs/guide/multi-node-specs.md as a reader would.</summary>
public sealed partial class SpecTests
{
    [KitFact]
    public async Task The_spec_on_the_page_passes()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Sample.Repository, "docs", "guide", "multi-node-specs.md"));
        var folder = Directory.CreateTempSubdirectory("dynamo-specs");
        try
        {
            var files = NamedFile().Matches(page);
            Assert.Equal(["Shop.Specs.csproj", "MultiNode.cs", "BasketSpec.cs"], files.Select(static m => m.Groups[1].Value));
            foreach (Match file in files)
                await File.WriteAllTextAsync(
                    Path.Combine(folder.FullName, file.Groups[1].Value),
                    file.Groups[2].Value.Replace("../Dynamo.Akka/", Sample.Repository + "/", StringComparison.Ordinal));
            using var test = Process.Start(new ProcessStartInfo("dotnet", "test -c Release -m:1 --nologo")
            {
                WorkingDirectory = folder.FullName,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
            var output = await Task.WhenAll(test.StandardOutput.ReadToEndAsync(), test.StandardError.ReadToEndAsync());
            await test.WaitForExitAsync();
            Assert.True(test.ExitCode == 0, string.Concat(output));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    // Matches `Name.cs`, optional prose, and the code block with the file's contents.
    [GeneratedRegex(@"^`([\w.]+)`[^\n]*\n(?:[^\n`]+[^\n]*\n)*\n```\w+\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex NamedFile();

    /// <summary>A test that is skipped unless Akka.NET's multi-node test kit has been restored.</summary>
    private sealed class KitFactAttribute : FactAttribute
    {
        public KitFactAttribute()
        {
            var packages = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
                ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
            if (!Directory.Exists(Path.Combine(packages, "akka.remote.testkit"))) Skip = "Needs Akka.NET's multi-node test kit, which the package feed lacks.";
        }
    }
}
