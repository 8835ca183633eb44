namespace Dynamo.Cli;

/// <summary>The command that starts another program, which is a .NET assembly or an executable.</summary>
/// <param name="Executable">The file to execute.</param>
/// <param name="Arguments">The arguments that precede the program's own.</param>
internal sealed record ProgramCommand(string Executable, string[] Arguments)
{
    public static ProgramCommand Of(string program)
    {
        if (!program.EndsWith(".dll", StringComparison.OrdinalIgnoreCase)) return new ProgramCommand(program, []);

        // A self-contained program has the runtime beside it, and must be started by its own executable.
        // Beside a native node, that executable is the launcher, which selects the build.
        var directory = Path.GetDirectoryName(Path.GetFullPath(program))!;
        if (File.Exists(Path.Combine(directory, "System.Private.CoreLib.dll"))
            || File.Exists(Path.Combine(directory, "native", Path.GetFileNameWithoutExtension(program))))
            return new ProgramCommand(Path.ChangeExtension(program, OperatingSystem.IsWindows() ? ".exe" : null), []);

        var host = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } path ? path : "dotnet";
        return new ProgramCommand(host, [program]);
    }
}
