using System.Diagnostics;
using Dynamo.Testing;

namespace Dynamo.Node.Tests;

/// <summary>The exit code and the combined output of a program that ran to completion.</summary>
internal sealed record ProgramRun(int ExitCode, string Output)
{
    /// <summary>The built <c>dynamo</c> command.</summary>
    public static string Cli { get; } = Path.Combine(
        Path.GetDirectoryName(NodeProcesses.ManagedProgram)!.Replace(
            Path.Combine("src", "Dynamo.Node"), Path.Combine("src", "Dynamo.Cli"), StringComparison.Ordinal),
        "dynamo.dll");

    /// <summary>Runs <c>dynamo</c>, and repeats <c>status</c> and <c>doctor</c> until no node times out.</summary>
    /// <remarks>They give a node five seconds, which a cold node can exceed while tests compete for the CPU.</remarks>
    public static async Task<ProgramRun> OfCli(params string[] arguments)
    {
        ProgramRun? run = null;
        await Eventually($"every node responds to {arguments[0]}", async () =>
        {
            run = await Of(Cli, arguments);
            return arguments[0] is not ("status" or "doctor")
                || !run.Output.Contains("did not respond within", StringComparison.Ordinal);
        });
        return run!;
    }

    /// <summary>Runs an assembly or an executable, and kills it if it has not exited within two minutes.</summary>
    public static async Task<ProgramRun> Of(string program, string[] arguments, string input = "")
    {
        string[] command = [.. TestedNode.CommandOf(program), .. arguments];
        using var process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        try
        {
            var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
            await process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(2));
            return new ProgramRun(process.ExitCode, await output + await error);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}

/// <summary>A test that needs Linux with glibc, and is skipped elsewhere.</summary>
internal sealed class GlibcFactAttribute : FactAttribute
{
    public GlibcFactAttribute()
    {
        var runtime = System.Runtime.InteropServices.RuntimeInformation.RuntimeIdentifier;
        if (!OperatingSystem.IsLinux() || runtime.Contains("musl", StringComparison.Ordinal))
            Skip = "Needs Linux with glibc.";
    }
}
