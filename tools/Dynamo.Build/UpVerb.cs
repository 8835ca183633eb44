namespace Dynamo.Build;

/// <summary><c>up</c>: builds the node program and <c>dynamo up</c>, which does the rest.</summary>
/// <remarks>Only the scripts for Windows come here.</remarks>
internal static class UpVerb
{
    /// <summary>Runs the verb; every argument is passed on.</summary>
    /// <returns>The tool's exit code, or 1 when something could not be built.</returns>
    public static int Run(string[] args)
    {
        const string Tool = "tools/Dynamo.Up/Dynamo.Up.csproj";
        return ProgramLauncher.Start(Tool, ["up", .. args], ("--node-program", "src/Dynamo.Node/Dynamo.Node.csproj"));
    }
}
