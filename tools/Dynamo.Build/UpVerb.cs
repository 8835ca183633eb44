namespace Dynamo.Build;

/// <summary><c>up</c>: builds the dynamo tool and the node program; <c>dynamo up</c> does the rest.</summary>
internal static class UpVerb
{
    /// <summary>Runs the verb; every argument is passed on.</summary>
    /// <returns>The tool's exit code, or 1 when something could not be built.</returns>
    public static int Run(string[] args)
    {
        const string Tool = "src/Dynamo.Cli/Dynamo.Cli.csproj";
        return args.Contains("--embedded")
            ? ProgramLauncher.Start(Tool, ["up", .. args])
            : ProgramLauncher.Start(Tool, ["up", .. args], ("--node-program", "src/Dynamo.Node/Dynamo.Node.csproj"));
    }
}
