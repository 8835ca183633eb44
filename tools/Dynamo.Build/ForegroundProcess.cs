using System.Diagnostics;
using System.Runtime.InteropServices;
using Dynamo.Platform;

namespace Dynamo.Build;

/// <summary>Runs a child program in the foreground until it exits.</summary>
internal static class ForegroundProcess
{
    /// <summary>Starts a program, by default <c>dotnet</c>, and returns its exit code.</summary>
    /// <remarks>
    /// It inherits the terminal and working directory. Signals are forwarded, and this process waits for its clean exit.
    /// </remarks>
    public static int Run(IEnumerable<string> arguments, string? program = null)
    {
        using var process = Process.Start(new ProcessStartInfo(program ?? DotNet.Host, arguments))!;
        // A terminal sends Ctrl-C to the whole group, so the program has it already; SIGTERM is for this process alone.
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, context => context.Cancel = true);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context =>
        {
            context.Cancel = true;
            Signals.Terminate(process);
        });
        process.WaitForExit();
        return process.ExitCode;
    }
}
