using System.Runtime.InteropServices;

namespace Dynamo.Build;

/// <summary>Builds the native node, and selects it for the tests of node processes.</summary>
internal static class NativeNode
{
    private const string TestVariable = "DYNAMO_TEST_NODE";

    /// <summary>This machine's portable runtime identifier, unless it runs Windows.</summary>
    /// <remarks>Distributions that build .NET themselves report their own, such as ubuntu.24.04-x64.</remarks>
    public static string HostRuntime { get; } =
        $"{(OperatingSystem.IsMacOS() ? "osx" : "linux")}-{RuntimeInformation.OSArchitecture}".ToLowerInvariant();

    /// <summary>Adds the native node to the directory of a managed one, or prints why it cannot.</summary>
    public static void AddTo(string programs, string runtime)
    {
        if (OperatingSystem.IsLinux())
            Steps.Program(Repository.At("src/Dynamo.Node/Native/publish"), programs, runtime);
        else
            Console.Error.WriteLine("The native node is left out, because it is built only on Linux.");
    }

    /// <summary>Builds a native node for the tests, unless one has been selected. Returns its launcher.</summary>
    public static string BuildForTests()
    {
        if (Environment.GetEnvironmentVariable(TestVariable) is { Length: > 0 } launcher)
            return SelectForTests(Path.GetDirectoryName(Path.GetFullPath(launcher))!);
        var programs = Repository.Artifacts("native");
        Directory.Delete(programs, recursive: true);
        Steps.Sdk("publish", "src/Dynamo.Node", "-c", Repository.Configuration, "-o", programs, "--no-build");
        AddTo(programs, HostRuntime);
        return SelectForTests(programs);
    }

    /// <summary>Makes the tests start the native node of a directory, and returns its launcher.</summary>
    public static string SelectForTests(string programs)
    {
        if (!File.Exists(Path.Combine(programs, "native", "Dynamo.Node")))
            throw new IOException($"{programs} has no native node to test.");
        var launcher = Path.Combine(programs, "Dynamo.Node");
        Environment.SetEnvironmentVariable(TestVariable, launcher);
        return launcher;
    }
}
