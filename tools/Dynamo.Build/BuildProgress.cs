using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>Prints build progress to standard error every few seconds.</summary>
internal sealed partial class BuildProgress : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private readonly Dictionary<string, string> _built = [];
    private readonly Stopwatch _since = Stopwatch.StartNew();
    private readonly int _projects;
    private readonly Timer _timer;
    private volatile bool _hasPackages;

    /// <param name="programs">The paths of the projects to build, without those that they reference.</param>
    public BuildProgress(IEnumerable<string> programs)
    {
        _projects = CountWithReferences([.. programs.Select(static path => Path.GetFullPath(path, Repository.Root))]);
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
