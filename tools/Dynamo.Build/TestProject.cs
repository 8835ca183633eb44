using System.Diagnostics;
using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>Runs the tests of one project that has been built.</summary>
internal static class TestProject
{
    // Far above what any project needs: it only keeps a test that hangs from holding the whole run.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(60);

    // After this long without progress, xUnit names the running tests. VSTest's hang collector would do so too, but
    // it costs a process for each project and several messages for each test.
    private static readonly TimeSpan HangNotice = TimeSpan.FromMinutes(10);

    // A project that runs at low priority may get almost no CPU time until the others have ended.
    private const int LowPriorityFactor = 3;

    /// <summary>Runs the selected tests, at an optional priority. An error outside a test is one failure.</summary>
    public static TestCounts Run(
        Project project, TestOptions options, LongTests longTests, ProcessPriorityClass? priority)
    {
        var filter = options.ExpressionFor(project.Name, longTests);
        var factor = priority is null ? 1 : LowPriorityFactor;
        var folder = Repository.Artifacts(options.Scope == TestScope.Long ? $"test/long/{options.Part}" : "test");
        var file = Path.Combine(folder, project.Name + ".trx");
        // A run that dies early must not be judged by the results of the one before it.
        File.Delete(file);
        List<string> arguments =
        [
            // Given the assembly instead of the project, the SDK does not start MSBuild.
            "test", project.Assembly, "--nologo", "--logger", "console;verbosity=minimal",
            "--logger", $"trx;LogFileName={project.Name}.trx", "--results-directory", folder,
        ];
        if (filter is not null) arguments.AddRange(["--filter", filter]);
        arguments.AddRange(
        [
            "--", "xUnit.DiagnosticMessages=true", $"xUnit.LongRunningTestSeconds={HangNotice.TotalSeconds:0}",
            "xUnit.PreEnumerateTheories=false",
        ]);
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
            return $"The tests did not end within {Limit.TotalMinutes * factor:0} minutes and were stopped.\n"
                + string.Join('\n', run.Lines);
        if (run.Lines.Any(static line => line.Contains("test run was aborted", StringComparison.OrdinalIgnoreCase)))
            return "A test crashed its process.\n" + string.Join('\n', run.Lines);
        if (!run.Succeeded && counts.Failed == 0)
            return "The test run itself failed.\n" + string.Join('\n', run.Errors());
        if (counts.Passed + counts.Failed + counts.Skipped.Count == 0 && !filtered)
            return "Not one test ran.\n" + string.Join('\n', run.Lines);
        return null;
    }
}
