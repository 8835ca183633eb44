using System.Diagnostics;

namespace Dynamo.Chaos.Beds;

/// <summary>Runs system commands such as <c>ip</c> and <c>mount</c>.</summary>
internal static class Shell
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Runs a command and throws <see cref="ChaosException"/> with its output if it fails.</summary>
    public static void Run(string tool, params string[] arguments)
    {
        if (Try(tool, arguments) is { } error) throw new ChaosException($"{tool} {string.Join(' ', arguments)} failed: {error}");
    }

    /// <summary>Runs a command. Returns null on success, otherwise its error output.</summary>
    public static string? Try(string tool, params string[] arguments) => Try(out _, tool, arguments);

    /// <summary>
    /// Runs a command and captures standard output. Returns null on success, otherwise its error output.
    /// </summary>
    public static string? Try(out string output, string tool, params string[] arguments)
    {
        output = "";
        try
        {
            using var process = Process.Start(new ProcessStartInfo(tool, arguments)
            {
                RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            var standardOutput = process.StandardOutput.ReadToEndAsync();
            var error = process.StandardError.ReadToEnd();
            if (!process.WaitForExit(CommandTimeout))
            {
                process.Kill();
                return "timed out.";
            }

            output = standardOutput.Result;
            return process.ExitCode == 0 ? null : $"{error}{output}".Trim();
        }
        catch (Exception fault) when (fault is System.ComponentModel.Win32Exception or FileNotFoundException)
        {
            return fault.Message;
        }
    }
}
