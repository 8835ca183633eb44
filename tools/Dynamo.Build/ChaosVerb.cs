namespace Dynamo.Build;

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
