using System.Collections.Concurrent;
using System.Diagnostics;

namespace Dynamo.Build;

/// <summary><c>test</c>: runs the solution's tests and the multi-node specs.</summary>
internal static class TestVerb
{
    private const string Specs = "tests/Dynamo.MultiNode.Tests/Dynamo.MultiNode.Tests.csproj";

    // These use virtual time, so they can run at low priority alongside all others.
    private static readonly string[] Background = ["Dynamo.Simulation.Tests", "Dynamo.Core.Tests"];

    // Longest first, so that no project runs alone at the end. Unlisted projects follow.
    private static readonly string[] Order =
    [
        "Dynamo.Node.Tests", "Dynamo.Http.Tests", "Dynamo.Storage.Tests", "Dynamo.Cli.Tests", "Dynamo.Embedded.Tests",
        "Dynamo.Packages.Tests", "Dynamo.Client.Tests", "Dynamo.Actors.Tests",
    ];

    // Every test in these projects starts processes.
    private static readonly string[] Slow = ["Dynamo.Node.Tests", "Dynamo.Packages.Tests"];

    // Tests of real nodes time out if more projects than this compete for two cores.
    private const int ParallelProjects = 2;

    /// <summary>Runs the verb.</summary>
    /// <returns>The exit code: 0 when everything was built and no test failed.</returns>
    public static int Run(string[] args)
    {
        if (TestOptions.Parse(args) is not { } options)
        {
            Console.Error.WriteLine("test accepts only --quick and --filter EXPRESSION.");
            return 2;
        }

        var total = new Tally();
        var tests = Build(total, includeSpecs: !options.IsQuick);
        if (options.IsQuick) tests.RemoveAll(static project => Slow.Contains(project.Name));

        var background = new ConcurrentQueue<Project>(Take(Background, tests));
        var foreground = new ConcurrentQueue<Project>([.. Take(Order, tests), .. tests]);
        Task.WaitAll(
        [
            StartWorker([background], options, total, ProcessPriorityClass.BelowNormal),
            .. Enumerable.Range(0, ParallelProjects)
                .Select(_ => StartWorker([foreground, background], options, total, null)),
        ]);
        if (options.Filter is { } filter && total is { Passed: 0, Failed: 0 }) total.Fail($"No test matches {filter}.");
        total.Print();
        return total.Failed == 0 ? 0 : 1;
    }

    // Removes the named projects from the list and returns them in the order of their names.
    private static List<Project> Take(string[] names, List<Project> tests)
    {
        List<Project> taken = [.. names.SelectMany(name => tests.Where(project => project.Name == name))];
        tests.RemoveAll(taken.Contains);
        return taken;
    }

    private static Task StartWorker(
        ConcurrentQueue<Project>[] queues, TestOptions options, Tally total, ProcessPriorityClass? priority) =>
        Task.Factory.StartNew(
            () =>
            {
                foreach (var queue in queues)
                {
                    while (queue.TryDequeue(out var project))
                        total.Add(project, TestProject.Run(project, options.Expression, priority));
                }
            },
            TaskCreationOptions.LongRunning);

    // The test projects that were built.
    private static List<Project> Build(Tally total, bool includeSpecs)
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

        if (!includeSpecs) return tests;
        var specs = Project.Load(Repository.At(Specs));
        var kit = ProjectBuild.One(specs, compiler);
        if (kit.Succeeded) tests.Add(specs);
        else if (ProjectBuild.MissingPackages(kit) is { Count: > 0 } missing)
            total.Skip(specs, $"no package feed holds {string.Join(", ", missing)}");
        else total.FailBuild([specs], kit);
        return tests;
    }
}
