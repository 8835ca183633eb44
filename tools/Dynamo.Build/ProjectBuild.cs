using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>Builds projects of the checkout with one run of the SDK each, and reads why it failed.</summary>
internal static partial class ProjectBuild
{
    // Only a guard against hangs: with analyzers, a full build takes eight minutes on two slow cores.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    // By default, the projects that a solution only references are built in their default configuration.
    private static readonly string[] Options =
    [
        "-c", Repository.Configuration, "-p:ShouldUnsetParentConfigurationAndPlatform=false", "-v:minimal", "-tl:off",
        "-nologo",
    ];

    /// <summary>Whether the environment requests analyzers, so that all stages of CI share one build.</summary>
    public static bool AlwaysRunsAnalyzers { get; } = Environment.GetEnvironmentVariable("RunAnalyzers") == "true";

    /// <summary>Restores and builds programs in one run of the SDK, and reports the progress.</summary>
    /// <remarks>
    /// Analyzers take half of the build time. After a build without them, one with them compiles everything again.
    /// </remarks>
    public static DotNetRun Programs(
        IEnumerable<string> projects, CompilerServer compiler, BuildProgress progress, bool analyzers = false,
        params string[] options)
    {
        var solution = Path.Combine(Repository.Artifacts("build"), $"programs-{Environment.ProcessId}.slnx");
        var paths = projects.Select(static path => new XAttribute("Path", Path.GetFullPath(path, Repository.Root)));
        new XElement("Solution", paths.Select(static path => new XElement("Project", path))).Save(solution);
        try
        {
            return DotNet.Run(
                Limit, progress.OnLine,
                ["build", solution, .. Options, .. compiler.Options, .. Checks(analyzers), .. options]);
        }
        finally
        {
            File.Delete(solution);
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
        analyzers || AlwaysRunsAnalyzers
            ? ["-p:RunAnalyzers=true"]
            : ["-p:RunAnalyzers=false", "-p:Features=run-nullable-analysis=never"];

    private static bool IsMultiNodePackage(string package) => package is "Akka.MultiNode.TestAdapter" or "Akka.Remote.TestKit";

    // Only NU1101: a version that does not exist (NU1102) is this repository's mistake, not a feed's.
    [GeneratedRegex(@" : error NU1101: Unable to find package (?<package>[\w.-]+?)\. ")]
    private static partial Regex MissingPackage();
}
