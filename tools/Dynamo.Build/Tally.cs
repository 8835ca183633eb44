namespace Dynamo.Build;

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
