using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>A project of the checkout, as its file describes it.</summary>
/// <param name="Path">The full path of the project file.</param>
/// <param name="Packages">The packages it references itself.</param>
internal sealed partial record Project(string Path, IReadOnlyList<string> Packages)
{
    /// <summary>The name without folder and extension.</summary>
    public string Name => System.IO.Path.GetFileNameWithoutExtension(Path);

    /// <summary>Whether <c>dotnet test</c> finds tests in it.</summary>
    public bool IsTest => Packages.Contains("Microsoft.NET.Test.Sdk", StringComparer.OrdinalIgnoreCase);

    /// <summary>Reads a project file.</summary>
    public static Project Load(string path)
    {
        var full = System.IO.Path.GetFullPath(path);
        return new Project(full, [.. XDocument.Load(full).Descendants()
            .Where(static item => item.Name.LocalName == "PackageReference")
            .Select(static item => item.Attribute("Include")?.Value)
            .OfType<string>()]);
    }

    /// <summary>The projects of the solution.</summary>
    public static IReadOnlyList<Project> InSolution() =>
        [.. InSolution(File.ReadAllText(Repository.Solution)).Select(static path => Load(Repository.At(path)))];

    /// <summary>The projects that a solution's text names, with forward slashes.</summary>
    public static IEnumerable<string> InSolution(string text) =>
        ProjectInSolution().Matches(text).Select(static match => match.Groups[1].Value.Replace('\\', '/'));

    /// <summary>Counts the test methods in the source, to report when the project cannot be built.</summary>
    public int CountTestMethods()
    {
        var folder = System.IO.Path.GetDirectoryName(Path)!;
        return Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories)
            .Where(file => !IsBuildOutput(System.IO.Path.GetRelativePath(folder, file)))
            .SelectMany(File.ReadLines)
            .Count(line => TestAttribute().IsMatch(line));
    }

    private static bool IsBuildOutput(string relative) =>
        relative.Split(System.IO.Path.DirectorySeparatorChar)[0] is "bin" or "obj";

    [GeneratedRegex(@"""([^""]+\.csproj)""")]
    private static partial Regex ProjectInSolution();

    // Only code may precede the attribute, so that one in a comment or string is not counted.
    [GeneratedRegex(@"^[^""/]*\[(?:[\w.]+(?:\([^\]]*\))?\s*,\s*)*(?:Fact|Theory|MultiNodeFact)\b")]
    private static partial Regex TestAttribute();
}

/// <summary>Builds projects of the checkout with one run of the SDK each, and reads why it failed.</summary>
internal static partial class ProjectBuild
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private static readonly string[] QuietOptions = ["-c", Repository.Configuration, "-v:quiet", "-tl:off", "-nologo"];

    /// <summary>Restores and builds the whole solution.</summary>
    public static DotNetRun Solution(CompilerServer compiler) =>
        DotNet.Run(Limit, ["build", Repository.Solution, .. QuietOptions, .. compiler.Options]);

    /// <summary>Restores and builds one project.</summary>
    public static DotNetRun One(Project project, CompilerServer compiler) =>
        DotNet.Run(Limit, ["build", project.Path, .. QuietOptions, .. compiler.Options]);

    /// <summary>Restores and builds one program, reporting progress and the path of its assembly.</summary>
    public static DotNetRun Program(string project, BuildProgress progress) =>
        DotNet.Run(Limit, progress.OnLine, "build", Repository.At(project), "-c", Repository.Configuration, "-v:minimal", "-tl:off", "-nologo");

    /// <summary>
    /// The packages of Akka's multi-node test kit that no package feed holds; empty unless a build failed for that reason alone.
    /// </summary>
    public static IReadOnlyList<string> MissingPackages(DotNetRun build)
    {
        if (build.Succeeded) return [];
        var missing = build.Errors().Select(static line => MissingPackage().Match(line).Groups["package"].Value).ToList();
        return missing.TrueForAll(IsMultiNodePackage) ? [.. missing.Distinct().Order(StringComparer.Ordinal)] : [];
    }

    private static bool IsMultiNodePackage(string package) => package is "Akka.MultiNode.TestAdapter" or "Akka.Remote.TestKit";

    // Only NU1101: a version that does not exist (NU1102) is this repository's mistake, not a feed's.
    [GeneratedRegex(@" : error NU1101: Unable to find package (?<package>[\w.-]+?)\. ")]
    private static partial Regex MissingPackage();
}

/// <summary>Prints build progress to standard error every few seconds.</summary>
internal sealed partial class BuildProgress : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private readonly Dictionary<string, string> _built = [];
    private readonly Stopwatch _since = Stopwatch.StartNew();
    private readonly int _projects;
    private readonly Timer _timer;
    private volatile bool _hasPackages;

    /// <param name="programs">The projects that are to be built, relative to the checkout; what they reference is built with them.</param>
    public BuildProgress(IEnumerable<string> programs)
    {
        _projects = CountWithReferences([.. programs.Select(Repository.At)]);
        _timer = new Timer(_ => Report(), null, Interval, Interval);
    }

    /// <summary>Processes a line of SDK output.</summary>
    public void OnLine(string line)
    {
        if (RestoredLine().IsMatch(line)) _hasPackages = true;
        if (BuiltLine().Match(line) is { Success: true } match)
            lock (_built) _built[match.Groups["project"].Value] = match.Groups["path"].Value;
    }

    /// <summary>The path of the assembly that a project's build has made.</summary>
    public string PathOf(string project)
    {
        lock (_built) return _built[Path.GetFileNameWithoutExtension(project)];
    }

    public void Dispose() => _timer.Dispose();

    private static int CountWithReferences(List<string> projects)
    {
        for (var i = 0; i < projects.Count; i++)
        {
            var folder = Path.GetDirectoryName(projects[i])!;
            projects.AddRange(XDocument.Load(projects[i]).Descendants("ProjectReference")
                .Select(reference => Path.GetFullPath(reference.Attribute("Include")!.Value.Replace('\\', '/'), folder)).Except(projects));
        }

        return projects.Count;
    }

    private void Report()
    {
        int built;
        lock (_built) built = _built.Count;
        Console.Error.WriteLine(_hasPackages
            ? $"  {_since.Elapsed.TotalSeconds:0} s: {built} of {_projects} projects are built"
            : $"  {_since.Elapsed.TotalSeconds:0} s: looking for the packages");
    }

    [GeneratedRegex(@"^\s*(Restored .+|All projects are up-to-date for restore\.)")]
    private static partial Regex RestoredLine();

    [GeneratedRegex(@"^\s*(?<project>[\w.]+) -> (?<path>.+?)\s*$")]
    private static partial Regex BuiltLine();
}

/// <summary>The result of a <c>dotnet</c> command.</summary>
/// <param name="ExitCode">The process's exit code; null when it was stopped because its time was up.</param>
/// <param name="Lines">Everything it printed, standard error included.</param>
internal sealed record DotNetRun(int? ExitCode, IReadOnlyList<string> Lines)
{
    public bool Succeeded => ExitCode == 0;

    /// <summary>The distinct lines that report an error, or every line when none does.</summary>
    public IReadOnlyList<string> Errors()
    {
        // MSBuild repeats each error in its summary, with spaces in front.
        List<string> errors =
            [.. Lines.Where(line => line.Contains(": error ")).Select(line => line.Trim()).Distinct()];
        return errors.Count > 0 ? errors : Lines;
    }
}

/// <summary>Runs the SDK and captures its output, so that only errors reach the terminal.</summary>
internal static class DotNet
{
    /// <summary>The SDK's host that runs this program, so that no other one on the path is mixed in.</summary>
    public static string Host { get; } = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } path
        ? path
        : "dotnet";

    /// <summary>Runs <c>dotnet</c> in the checkout and waits for it.</summary>
    public static DotNetRun Run(TimeSpan limit, params IEnumerable<string> arguments) => Run(limit, static _ => { }, null, arguments);

    /// <summary>Runs <c>dotnet</c> at a priority that its child processes inherit.</summary>
    public static DotNetRun Run(TimeSpan limit, ProcessPriorityClass? priority, IEnumerable<string> arguments) =>
        Run(limit, static _ => { }, priority, arguments);

    /// <summary>Runs <c>dotnet</c> and passes each output line to a callback.</summary>
    public static DotNetRun Run(TimeSpan limit, Action<string> onLine, params IEnumerable<string> arguments) => Run(limit, onLine, null, arguments);

    private static DotNetRun Run(TimeSpan limit, Action<string> onLine, ProcessPriorityClass? priority, IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(Host, arguments)
        {
            WorkingDirectory = Repository.Root,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // Error codes are read from the text, and no build server may outlive the command or hold its output open.
        start.Environment["DOTNET_CLI_UI_LANGUAGE"] = "en";
        start.Environment["DOTNET_NOLOGO"] = "1";
        start.Environment["MSBUILDTERMINALLOGGER"] = "off";
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";

        var lines = new List<string>();
        void Capture(object sender, DataReceivedEventArgs e)
        {
            if (e.Data is null) return;
            lock (lines) lines.Add(e.Data);
            onLine(e.Data);
        }

        using var process = new Process { StartInfo = start };
        process.OutputDataReceived += Capture;
        process.ErrorDataReceived += Capture;
        process.Start();
        if (priority is { } wanted) Lower(process, wanted);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        var ended = process.WaitForExit(limit);
        if (!ended) process.Kill(entireProcessTree: true);
        // The overload without a limit also waits until both streams are read to their end.
        process.WaitForExit();
        lock (lines) return new DotNetRun(ended ? process.ExitCode : null, [.. lines]);
    }

    private static void Lower(Process process, ProcessPriorityClass priority)
    {
        try
        {
            process.PriorityClass = priority;
        }
        catch (Exception e) when (e is Win32Exception or InvalidOperationException)
        {
            // Under "nice" the priority is already lower, and only root may raise it. Or the process has exited.
        }
    }
}

/// <summary>A compiler server shared by the projects of one run, and shut down afterwards.</summary>
/// <remarks>
/// Starting a compiler per project takes over half of the build time. A unique pipe name isolates it from other builds.
/// </remarks>
internal sealed class CompilerServer : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private readonly string _pipe = $"dynamo-build-{Guid.NewGuid():N}";

    /// <summary>The build options that select this server. The first compilation starts it.</summary>
    public IReadOnlyList<string> Options => ["-p:UseSharedCompilation=true", $"-p:SharedCompilationId={_pipe}"];

    /// <summary>Shuts the server down. If that fails, it exits after ten idle minutes.</summary>
    public void Dispose()
    {
        var query = DotNet.Run(
            Limit, "msbuild", Repository.At("tools/Dynamo.Build/Dynamo.Build.csproj"), "-nologo", "-getProperty:RoslynTargetsPath");
        if (query.Succeeded)
            DotNet.Run(Limit, Path.Combine(query.Lines[^1].Trim(), "bincore", "VBCSCompiler.dll"), "-shutdown", $"-pipename:{_pipe}");
    }
}
