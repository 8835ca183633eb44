using System.ComponentModel;

namespace Dynamo.Build;

/// <summary>The commands of a verb that ends at its first failure.</summary>
internal static class Steps
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    /// <summary>Runs a verb, and prints the path of its result, or its error.</summary>
    /// <returns>The exit code.</returns>
    public static int Run(Func<string> verb)
    {
        try
        {
            Console.WriteLine(verb());
            return 0;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or Win32Exception)
        {
            Console.Error.WriteLine(failure.Message);
            return 1;
        }
    }

    /// <summary>Runs a command of the SDK, whose output is shown only if it fails.</summary>
    public static void Sdk(params string[] arguments)
    {
        Console.Error.WriteLine($"dotnet {string.Join(' ', arguments.Take(arguments[0] == "tool" ? 3 : 2))} ...");
        if (DotNet.Run(Limit, arguments) is { Succeeded: false } run)
            throw new IOException(string.Join(Environment.NewLine, run.Errors()));
    }

    /// <summary>Installs and runs a tool of <c>.config/dotnet-tools.json</c>.</summary>
    public static void Tool(params string[] arguments)
    {
        Sdk("tool", "restore");
        Sdk(["tool", "run", .. arguments]);
    }

    public static void Program(string program, params string[] arguments)
    {
        if (ForegroundProcess.Run(arguments, program) is not 0 and var code)
            throw new IOException($"{Path.GetFileName(program)} {arguments[0]} failed with exit code {code}.");
    }
}
