using System.Diagnostics;
using System.Runtime.InteropServices;
using Dynamo.Platform;

namespace Dynamo.Build;

/// <summary><c>bench</c>: builds and starts the benchmark runner, with the programs that it needs.</summary>
internal static class BenchVerb
{
    /// <summary>Runs the verb; every argument is passed on.</summary>
    /// <returns>The program's exit code; 1 when something could not be built.</returns>
    public static int Run(string[] args) => ProgramLauncher.Start(
        "tools/Dynamo.Bench/Dynamo.Bench.csproj", args,
        ("--node-program", "src/Dynamo.Node/Dynamo.Node.csproj"),
        ("--load-program", "tools/Dynamo.Actors.Benchmarks/Dynamo.Actors.Benchmarks.csproj"),
        ("--tool-program", "src/Dynamo.Cli/Dynamo.Cli.csproj"));
}

/// <summary><c>chaos</c>: builds and starts the fault injector, with the node and the client load.</summary>
internal static class ChaosVerb
{
    /// <summary>Runs the verb; every argument is passed on.</summary>
    /// <returns>The program's exit code; 1 when something could not be built.</returns>
    public static int Run(string[] args) => ProgramLauncher.Start(
        "tools/Dynamo.Chaos/Dynamo.Chaos.csproj", args,
        ("--node-program", "src/Dynamo.Node/Dynamo.Node.csproj"),
        ("--client-program", "tools/Dynamo.Actors.Benchmarks/Dynamo.Actors.Benchmarks.csproj"));
}

/// <summary><c>up</c>: builds the dynamo tool and the node program; <c>dynamo up</c> does the rest.</summary>
internal static class UpVerb
{
    /// <summary>Runs the verb; every argument is passed on.</summary>
    /// <returns>The tool's exit code, or 1 when something could not be built.</returns>
    public static int Run(string[] args)
    {
        const string Tool = "src/Dynamo.Cli/Dynamo.Cli.csproj";
        return args.Any(static a => a is "--embedded" or "--node-program")
            ? ProgramLauncher.Start(Tool, ["up", .. args])
            : ProgramLauncher.Start(Tool, ["up", .. args], ("--node-program", "src/Dynamo.Node/Dynamo.Node.csproj"));
    }
}

/// <summary><c>tarball</c>: publishes the node and the command, and packs them with all that an installation needs.</summary>
internal static class TarballVerb
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    /// <summary>Runs the verb.</summary>
    /// <returns>The exit code; 1 when something could not be built.</returns>
    public static int Run(string[] args)
    {
        var to = args switch
        {
            [] => Path.Combine(Repository.Root, "artifacts"),
            ["--to", { Length: > 0 } folder] => Path.GetFullPath(folder),
            _ => null,
        };
        if (to is null)
        {
            Console.Error.WriteLine("tarball takes nothing but --to FOLDER.");
            return 2;
        }

        Console.Error.WriteLine("Building ...");
        if (!TryMake(to, out var output))
        {
            Console.Error.WriteLine(output);
            return 1;
        }

        Console.WriteLine(output);
        return 0;
    }

    // The output is the archive's path, or the error message.
    private static bool TryMake(string to, out string output)
    {
        var programs = Directory.CreateTempSubdirectory("dynamo-tarball-").FullName;
        try
        {
            foreach (var project in (string[])["src/Dynamo.Node/Dynamo.Node.csproj", "src/Dynamo.Cli/Dynamo.Cli.csproj"])
            {
                // No app hosts: they are platform-specific, and one archive serves all architectures.
                var published = DotNet.Run(
                    Limit,
                    ["publish", Repository.At(project), "-c", Repository.Configuration, "-o", programs, "-p:UseAppHost=false", "-v:quiet", "-tl:off", "-nologo"]);
                if (published.Succeeded) continue;
                output = string.Join(Environment.NewLine, published.Errors());
                return false;
            }

            output = Tarball.Write(programs, Directory.CreateDirectory(to).FullName);
            return true;
        }
        finally
        {
            Directory.Delete(programs, recursive: true);
        }
    }
}

/// <summary><c>test</c>: runs the solution's tests in parallel lanes, and the multi-node specs.</summary>
internal static class TestVerb
{
    private const string Specs = "tests/Dynamo.MultiNode.Tests/Dynamo.MultiNode.Tests.csproj";

    // These use virtual time, so they can run at low priority alongside all others.
    private static readonly string[] Background = ["Dynamo.Simulation.Tests", "Dynamo.Core.Tests"];

    // Stages of two parallel lanes. Process tests mostly wait, so they are paired with light projects. In-process
    // clusters and multi-node specs each use half of two cores. Unlisted projects run last, one at a time.
    private static readonly (string[] One, string[] Other)[] Lanes =
    [
        (["Dynamo.Node.Tests", "Dynamo.Docs.Tests"],
        ["Dynamo.Build.Tests", "Dynamo.Chaos.Tests", "Dynamo.Bench.Tests", "Dynamo.Storage.Tests", "Dynamo.Telemetry.Tests", "Dynamo.Http.Tests",
            "Dynamo.Cli.Tests", "Dynamo.Console.Tests"]),
        (["Dynamo.Embedded.Tests", "Dynamo.Hosting.Tests", "Dynamo.Riak.Tests"], ["Dynamo.MultiNode.Tests", "Dynamo.Actors.Tests", "Dynamo.Client.Tests"]),
        (["Dynamo.Packages.Tests"], ["Dynamo.Hosts.Tests"]),
    ];

    /// <summary>Runs the verb.</summary>
    /// <returns>The exit code: 0 when everything was built and no test failed.</returns>
    public static int Run(string[] args)
    {
        if (!TryParse(args, out var filter))
        {
            Console.Error.WriteLine("test takes nothing but --filter EXPRESSION.");
            return 2;
        }

        var total = new Tally();
        var tests = Build(total);
        var background = Task.Factory.StartNew(
            () => RunEach(Named(Background, tests), filter, total, ProcessPriorityClass.BelowNormal), TaskCreationOptions.LongRunning);
        foreach (var (one, other) in Lanes) Parallel.Invoke(() => RunEach(Named(one, tests), filter, total), () => RunEach(Named(other, tests), filter, total));
        background.Wait();
        var named = Lanes.SelectMany(static lane => lane.One.Concat(lane.Other)).Concat(Background).ToHashSet();
        RunEach(tests.Where(p => !named.Contains(p.Name)), filter, total);
        if (filter is not null && total is { Passed: 0, Failed: 0 }) total.Fail($"No test matches {filter}.");
        total.Print();
        return total.Failed == 0 ? 0 : 1;
    }

    private static IEnumerable<Project> Named(string[] names, List<Project> tests) => names.SelectMany(name => tests.Where(p => p.Name == name));

    private static void RunEach(IEnumerable<Project> projects, string? filter, Tally total, ProcessPriorityClass? priority = null)
    {
        foreach (var project in projects) total.Add(project, TestProject.Run(project, filter, priority));
    }

    private static bool TryParse(string[] args, out string? filter)
    {
        filter = args switch
        {
            ["--filter", var expression] => expression,
            [var joined] when joined.StartsWith("--filter=", StringComparison.Ordinal) => joined["--filter=".Length..],
            _ => null,
        };
        return args.Length == 0 || filter is { Length: > 0 };
    }

    // The test projects that were built.
    private static List<Project> Build(Tally total)
    {
        Console.WriteLine("Building ...");
        using var compiler = new CompilerServer();
        var tests = Project.InSolution().Where(static p => p.IsTest).ToList();
        var build = ProjectBuild.Solution(compiler);
        if (!build.Succeeded)
        {
            total.FailBuild(tests, build);
            return [];
        }

        var specs = Project.Load(Repository.At(Specs));
        var kit = ProjectBuild.One(specs, compiler);
        if (kit.Succeeded) tests.Add(specs);
        else if (ProjectBuild.MissingPackages(kit) is { Count: > 0 } missing)
            total.Skip(specs, $"no package feed holds {string.Join(", ", missing)}");
        else total.FailBuild([specs], kit);
        return tests;
    }
}

/// <summary>Runs a child program in the foreground until it exits.</summary>
internal static class ForegroundProcess
{
    /// <summary>Starts the program and returns its exit code.</summary>
    /// <remarks>
    /// It inherits the terminal and working directory. Signals are forwarded, and this process waits for its clean exit.
    /// </remarks>
    public static int Run(IEnumerable<string> arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(DotNet.Host, arguments))!;
        // A terminal sends Ctrl-C to the whole group, so the program has it already; SIGTERM is for this process alone.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, context => context.Cancel = true);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context =>
        {
            context.Cancel = true;
            Signals.Terminate(process);
        });
        process.WaitForExit();
        return process.ExitCode;
    }
}

/// <summary>Builds and runs a program that takes the paths of other programs as options.</summary>
internal static class ProgramLauncher
{
    /// <summary>Builds the program and those that it starts, then runs it.</summary>
    /// <param name="project">Its project.</param>
    /// <param name="args">Its arguments.</param>
    /// <param name="programs">The option and project of each other program; not built for --help.</param>
    /// <returns>The program's exit code; 1 when something could not be built.</returns>
    public static int Start(string project, string[] args, params (string Option, string Project)[] programs)
    {
        if (args.Any(static a => a is "--help" or "-h" or "-?")) programs = [];
        List<string> arguments = [.. args];
        using (var progress = new BuildProgress([project, .. programs.Select(static program => program.Project)]))
        {
            foreach (var (option, of) in programs.Prepend(("", project)))
            {
                var build = ProjectBuild.Program(of, progress);
                if (!build.Succeeded) return Fail(build);
                if (option.Length == 0) arguments.Insert(0, progress.PathOf(of));
                else arguments.AddRange([option, progress.PathOf(of)]);
            }
        }

        return ForegroundProcess.Run(arguments);
    }

    private static int Fail(DotNetRun build)
    {
        foreach (var line in build.Errors()) Console.Error.WriteLine(line);
        return 1;
    }
}
