using System.Diagnostics;
using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>Runs the tests of one project that has been built.</summary>
internal static class TestProject
{
    // Far above what any project needs: it only keeps a test that hangs from holding the whole run.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(25);

    /// <summary>Runs the tests, with an optional filter and priority. An error outside a test is one failure.</summary>
    public static TestCounts Run(Project project, string? filter, ProcessPriorityClass? priority)
    {
        var folder = Repository.Artifacts("test");
        var file = Path.Combine(folder, project.Name + ".trx");
        // A run that dies early must not be judged by the results of the one before it.
        File.Delete(file);
        List<string> arguments =
        [
            // -m:1 because the nodes of a multi-node spec are processes that want the machine for themselves.
            "test", project.Path, "-c", Repository.Configuration, "--no-build", "-m:1", "-nologo", "-v:quiet",
            "--logger", $"trx;LogFileName={project.Name}.trx", "--results-directory", folder,
        ];
        if (filter is not null) arguments.AddRange(["--filter", filter]);
        var clock = Stopwatch.StartNew();
        var run = DotNet.Run(Limit, priority, arguments);
        // With a filter that matches nothing in this project no file is written, and nothing is wrong.
        var counts = (File.Exists(file) ? Trx.Read(XDocument.Load(file)) : TestCounts.None) with { Took = clock.Elapsed };
        return RunError(run, counts, filter is not null) is { } error
            ? counts with { Failures = [.. counts.Failures, new FailedTest(project.Name, error)] }
            : counts;
    }

    private static string? RunError(DotNetRun run, TestCounts counts, bool filtered)
    {
        if (run.ExitCode is null)
            return $"The tests did not end within {Limit.TotalMinutes:0} minutes and were stopped.";
        if (!run.Succeeded && counts.Failed == 0)
            return "The test run itself failed.\n" + string.Join('\n', run.Errors());
        if (counts.Passed + counts.Failed + counts.Skipped.Count == 0 && !filtered)
            return "Not one test ran.\n" + string.Join('\n', run.Lines);
        return null;
    }
}

/// <summary>A test that did not pass.</summary>
/// <param name="Name">The test, with the node that failed when it is a multi-node spec.</param>
/// <param name="Text">The failure message and stack trace.</param>
internal sealed record FailedTest(string Name, string Text);

/// <summary>The outcome of one project's tests.</summary>
/// <param name="Passed">The number of tests that passed.</param>
/// <param name="Skipped">The missing prerequisite of each skipped test.</param>
/// <param name="Failures">The failed tests.</param>
internal sealed record TestCounts(int Passed, IReadOnlyList<string> Skipped, IReadOnlyList<FailedTest> Failures)
{
    public static readonly TestCounts None = new(0, [], []);

    /// <summary>The duration of the run.</summary>
    public TimeSpan Took { get; init; }

    public int Failed => Failures.Count;
}

/// <summary>Reads the result file that <c>dotnet test --logger trx</c> writes.</summary>
/// <remarks>
/// A multi-node spec has one result per node, each named "Node n [role]", and counts as that many tests; so it is green
/// only if every node is.
/// </remarks>
internal static class Trx
{
    private static readonly XNamespace Ns = "http://microsoft.com/schemas/VisualStudio/TeamTest/2010";

    /// <summary>Counts the results. A skipped test fails unless its reason starts with "Needs ".</summary>
    public static TestCounts Read(XDocument trx)
    {
        var names = trx.Descendants(Ns + "UnitTest")
            .DistinctBy(test => (string?)test.Attribute("id"))
            .ToDictionary(test => (string?)test.Attribute("id") ?? "", test => (string?)test.Attribute("name") ?? "");
        var passed = 0;
        List<string> skipped = [];
        List<FailedTest> failures = [];
        foreach (var result in trx.Descendants(Ns + "UnitTestResult"))
        {
            var outcome = (string?)result.Attribute("outcome");
            if (outcome == "Passed")
            {
                passed++;
                continue;
            }

            if (outcome == "NotExecuted" && Message(result) is var reason && reason.StartsWith("Needs ", StringComparison.Ordinal))
            {
                skipped.Add(reason);
                continue;
            }

            var own = (string?)result.Attribute("testName") ?? "";
            var spec = names.GetValueOrDefault((string?)result.Attribute("testId") ?? "", "");
            var name = own.StartsWith("Node ", StringComparison.Ordinal) && spec.Length > 0 ? $"{spec}, {own}" : own;
            failures.Add(new FailedTest(name, Describe(result, outcome)));
        }

        return new TestCounts(passed, skipped, failures);
    }

    private static string Describe(XElement result, string? outcome)
    {
        var message = Message(result);
        if (outcome == "NotExecuted")
            return $"It was skipped (\"{message}\"), and no test may be skipped while it can run.";
        var stack = result.Descendants(Ns + "StackTrace").FirstOrDefault()?.Value.TrimEnd() ?? "";
        var text = string.Join('\n', new[] { message, stack }.Where(part => part.Length > 0));
        // A node of a multi-node spec reports no message of its own; what it printed last is the nearest thing to one.
        if (text.Length > 0) return text;
        var output = result.Descendants(Ns + "StdOut").FirstOrDefault()?.Value ?? "";
        return $"Outcome: {outcome}.\n" + Tail(output);
    }

    private static string Message(XElement result) =>
        result.Descendants(Ns + "Message").FirstOrDefault()?.Value.Trim(' ', ':', '\r', '\n') ?? "";

    private static string Tail(string output)
    {
        var lines = output.Split('\n').Select(line => line.TrimEnd()).Where(line => line.Length > 0);
        return string.Join('\n', lines.TakeLast(20));
    }
}

/// <summary>Adds up what the projects report and prints it. Thread-safe, since projects run side by side.</summary>
internal sealed class Tally
{
    private readonly Lock _lock = new();

    public int Passed { get; private set; }

    public int Failed { get; private set; }

    public int Skipped { get; private set; }

    /// <summary>Adds and prints a project's results.</summary>
    public void Add(Project project, TestCounts counts)
    {
        using var _ = _lock.EnterScope();
        Passed += counts.Passed;
        Failed += counts.Failed;
        Skipped += counts.Skipped.Count;
        Console.WriteLine($"{project.Name,-28} {counts.Passed,6} passed {counts.Failed,4} failed {counts.Took.TotalSeconds,7:0.0} s");
        foreach (var why in counts.Skipped.CountBy(static reason => reason).OrderBy(static p => p.Key, StringComparer.Ordinal))
            Console.WriteLine($"  {why.Value} skipped: {why.Key}");
        foreach (var failure in counts.Failures)
        {
            Console.WriteLine($"  FAILED {failure.Name}");
            foreach (var line in failure.Text.Split('\n')) Console.WriteLine("    " + line.TrimEnd());
        }
    }

    /// <summary>Counts all of a project's tests as skipped, because its packages are unavailable.</summary>
    public void Skip(Project project, string why)
    {
        using var _ = _lock.EnterScope();
        var count = project.CountTestMethods();
        Skipped += count;
        Console.WriteLine($"{project.Name,-28} {count,6} skipped: {why}.");
    }

    /// <summary>Projects were not built: one failure for each that has tests, and at least one.</summary>
    public void FailBuild(IReadOnlyList<Project> projects, DotNetRun build)
    {
        using var _ = _lock.EnterScope();
        foreach (var line in build.Errors()) Console.WriteLine(line);
        var lost = projects.Where(p => p.IsTest).Select(p => p.Name).ToList();
        Failed += Math.Max(1, lost.Count);
        Console.WriteLine($"The build failed{(lost.Count == 0 ? "" : $"; not run: {string.Join(", ", lost)}")}.");
    }

    /// <summary>Records a failure that belongs to no project.</summary>
    public void Fail(string message)
    {
        using var _ = _lock.EnterScope();
        Failed++;
        Console.WriteLine(message);
    }

    /// <summary>Prints the last line.</summary>
    public void Print() => Console.WriteLine($"{Passed} passed, {Failed} failed, {Skipped} skipped");
}
