using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Dynamo.Build;

/// <summary>Builds projects of the checkout with one run of the SDK each, and reads why it failed.</summary>
internal static partial class ProjectBuild
{
    // Only a guard against hangs: with analyzers, a full build takes eight minutes on two slow cores.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private static readonly string[] Options = ["-c", Repository.Configuration, "-v:minimal", "-tl:off", "-nologo"];

    /// <summary>Restores and builds the whole solution, and reports the progress.</summary>
    public static DotNetRun Solution(CompilerServer compiler, bool analyzers)
    {
        using var progress = new BuildProgress(Project.InSolution(File.ReadAllText(Repository.Solution)));
        return DotNet.Run(
            Limit, progress.OnLine,
            ["build", Repository.Solution, .. Options, .. compiler.Options, .. Checks(analyzers)]);
    }

    /// <summary>Restores and builds one project.</summary>
    public static DotNetRun One(Project project, CompilerServer compiler, bool analyzers, params string[] options) =>
        DotNet.Run(Limit, ["build", project.Path, .. Options, .. compiler.Options, .. Checks(analyzers), .. options]);

    /// <summary>Restores and builds programs in one run of the SDK, and reports the progress.</summary>
    /// <remarks>
    /// Analyzers take half of the build time and are skipped. The next build that runs them compiles everything again.
    /// </remarks>
    public static DotNetRun Programs(IEnumerable<string> projects, CompilerServer compiler, BuildProgress progress)
    {
        var filter = Path.Combine(Repository.Artifacts("build"), $"programs-{Environment.ProcessId}.slnf");
        var solution = new JsonObject
        {
            ["path"] = Repository.Solution,
            ["projects"] = new JsonArray([.. projects.Select(static path => JsonValue.Create(path.Replace('/', '\\')))]),
        };
        File.WriteAllText(filter, new JsonObject { ["solution"] = solution }.ToJsonString());
        try
        {
            return DotNet.Run(
                Limit, progress.OnLine, ["build", filter, .. Options, .. compiler.Options, .. Checks(false)]);
        }
        finally
        {
            File.Delete(filter);
        }
    }

    /// <summary>
    /// The packages of Akka's multi-node test kit that no package feed holds; empty unless a build failed for that reason alone.
    /// </summary>
    public static IReadOnlyList<string> MissingPackages(DotNetRun build)
    {
        if (build.Succeeded) return [];
        var missing = build.Errors().Select(static line => MissingPackage().Match(line).Groups["package"].Value).ToList();
        return missing.TrueForAll(IsMultiNodePackage) ? [.. missing.Distinct().Order(StringComparer.Ordinal)] : [];
    }

    // Like the analyzers, nullable analysis only produces warnings.
    private static string[] Checks(bool analyzers) =>
        analyzers ? ["-p:RunAnalyzers=true"] : ["-p:RunAnalyzers=false", "-p:Features=run-nullable-analysis=never"];

    private static bool IsMultiNodePackage(string package) => package is "Akka.MultiNode.TestAdapter" or "Akka.Remote.TestKit";

    // Only NU1101: a version that does not exist (NU1102) is this repository's mistake, not a feed's.
    [GeneratedRegex(@" : error NU1101: Unable to find package (?<package>[\w.-]+?)\. ")]
    private static partial Regex MissingPackage();
}
