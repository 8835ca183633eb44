namespace Dynamo.Build;

/// <summary><c>bench</c>: builds and starts the benchmark runner, with the programs that it needs.</summary>
internal static class BenchVerb
{
    /// <summary>Runs the verb; every argument is passed on.</summary>
    /// <returns>The program's exit code; 1 when something could not be built.</returns>
    public static int Run(string[] args) => ProgramLauncher.Start(
        "tools/Dynamo.Bench/Dynamo.Bench.csproj", args,
        ("--node-program", "src/Dynamo.Node/Dynamo.Node.csproj"),
        ("--load-program", "tools/Dynamo.Actors.Benchmarks/Dynamo.Actors.Benchmarks.csproj"),
        ("--tool-program", "src/Dynamo.Cli/Dynamo.Cli.csproj"));
}
