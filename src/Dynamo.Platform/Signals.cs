using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Dynamo.Platform;

/// <summary>Asks a child process to end.</summary>
internal static class Signals
{
    private const int Sigterm = 15;

    /// <summary>Sends SIGTERM, except on Windows.</summary>
    /// <remarks>On Windows, Ctrl-C already reaches every process of the console, so the caller only waits.</remarks>
    public static void Terminate(Process process)
    {
        if (OperatingSystem.IsWindows() || process.HasExited) return;
        // The process may have exited meanwhile, so the result is ignored.
        _ = Kill(process.Id, Sigterm);
    }

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Kill(int process, int signal);
}
