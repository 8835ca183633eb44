using System.Diagnostics;
using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>Runs the tests of one project that has been built.</summary>
internal static class TestProject
{
    // Far above what any project needs: it only keeps a test that hangs from holding the whole run.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(40);

    // The run is aborted, and the tests in progress are named, when none has started or ended for this long.
    private static readonly TimeSpan HangLimit = TimeSpan.FromMinutes(15);

    // A project that runs at low priority may get almost no CPU time until the others have ended.
    private const int LowPriorityFactor = 3;

    /// <summary>Runs the selected tests, at an optional priority. An error outside a test is one failure.</summary>
    public static TestCounts Run(
        Project project, TestOptions options, LongTests longTests, ProcessPriorityClass? priority)
    {
        var filter = options.ExpressionFor(project.Name, longTests);
        var factor = priority is null ? 1 : LowPriorityFactor;
        var folder = Repository.Artifacts(options.Scope == TestScope.Long ? "test/long" : "test");
        var file = Path.Combine(folder, project.Name + ".trx");
        // A run that dies early must not be judged by the results of the one before it.
        File.Delete(file);
        List<string> arguments =
        [
            // -m:1 because the nodes of a multi-node spec are processes that want the machine for themselves.
            "test", project.Path, "-c", Repository.Configuration, "--no-build", "-m:1", "-nologo", "-v:quiet",
            "--logger", $"trx;LogFileName={project.Name}.trx", "--results-directory", folder,
            "--blame-hang-timeout", $"{HangLimit.TotalMinutes * factor:0}m", "--blame-hang-dump-type", "none",
        ];
        if (filter is not null) arguments.AddRange(["--filter", filter]);
        var clock = Stopwatch.StartNew();
        var run = DotNet.Run(Limit * factor, priority, arguments);
        // With a filter that matches nothing in this project no file is written, and nothing is wrong.
        var counts = (File.Exists(file) ? Trx.Read(XDocument.Load(file)) : TestCounts.None) with { Took = clock.Elapsed };
        var isFiltered = options.Filter is not null || options.Scope == TestScope.Quick;
        return RunError(run, counts, isFiltered, factor) is { } error
            ? counts with { Failures = [.. counts.Failures, new FailedTest(project.Name, error)] }
            : counts;
    }

    private static string? RunError(DotNetRun run, TestCounts counts, bool filtered, int factor)
    {
        if (run.ExitCode is null)
            return $"The tests did not end within {Limit.TotalMinutes * factor:0} minutes and were stopped.";
        if (run.Lines.Any(static line => line.Contains("test run was aborted", StringComparison.OrdinalIgnoreCase)))
            return $"A test crashed its process or hung for {HangLimit.TotalMinutes * factor:0} minutes.\n"
                + string.Join('\n', run.Lines);
        if (!run.Succeeded && counts.Failed == 0)
            return "The test run itself failed.\n" + string.Join('\n', run.Errors());
        if (counts.Passed + counts.Failed + counts.Skipped.Count == 0 && !filtered)
            return "Not one test ran.\n" + string.Join('\n', run.Lines);
        return null;
    }
}
