namespace Dynamo.Build;

/// <summary>Builds and runs a program that takes the paths of other programs as options.</summary>
internal static class ProgramLauncher
{
    /// <summary>Builds the program and those that it starts, then runs it.</summary>
    /// <param name="project">Its project.</param>
    /// <param name="args">Its arguments.</param>
    /// <param name="programs">
    /// The option and project of each other program; not built for --help, or if the arguments have that option.
    /// </param>
    /// <returns>The program's exit code; 1 when something could not be built.</returns>
    public static int Start(string project, string[] args, params (string Option, string Project)[] programs)
    {
        if (args.Any(static a => a is "--help" or "-h" or "-?")) programs = [];
        programs = [.. programs.Where(program => !args.Any(a => a.Split('=')[0] == program.Option))];
        string[] projects = [project, .. programs.Select(static program => program.Project)];
        List<string> arguments;
        using (var compiler = new CompilerServer())
        using (var progress = new BuildProgress(projects))
        {
            var build = ProjectBuild.Programs(projects, compiler, progress);
            if (!build.Succeeded) return Fail(build);
            arguments = [progress.PathOf(project), .. args];
            foreach (var (option, path) in programs) arguments.AddRange([option, progress.PathOf(path)]);
        }

        return ForegroundProcess.Run(arguments);
    }

    private static int Fail(DotNetRun build)
    {
        foreach (var line in build.Errors()) Console.Error.WriteLine(line);
        return 1;
    }
}
