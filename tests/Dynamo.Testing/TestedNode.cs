namespace Dynamo.Testing;

/// <summary>Selects the build of the node program that tests start.</summary>
public static class TestedNode
{
    /// <summary>The native build's launcher from <c>DYNAMO_TEST_NODE</c>, or null to test the managed build.</summary>
    public static string? Launcher { get; } =
        Environment.GetEnvironmentVariable("DYNAMO_TEST_NODE") is { Length: > 0 } path ? path : null;

    /// <summary>Returns the command that starts an assembly or an executable.</summary>
    public static string[] CommandOf(string program) =>
        program.EndsWith(".dll", StringComparison.Ordinal) ? ["dotnet", program] : [program];
}
