using System.ComponentModel;
using System.Diagnostics;

namespace Dynamo.Build;

/// <summary>The result of a <c>dotnet</c> command.</summary>
/// <param name="ExitCode">The process's exit code; null when it was stopped because its time was up.</param>
/// <param name="Lines">Everything it printed, standard error included.</param>
internal sealed record DotNetRun(int? ExitCode, IReadOnlyList<string> Lines)
{
    public bool Succeeded => ExitCode == 0;

    /// <summary>The distinct lines that report an error, or every line when none does, and any timeout.</summary>
    public IReadOnlyList<string> Errors()
    {
        // MSBuild repeats each error in its summary, with spaces in front.
        List<string> errors =
            [.. Lines.Where(line => line.Contains(": error ")).Select(line => line.Trim()).Distinct()];
        IReadOnlyList<string> reported = errors.Count > 0 ? errors : Lines;
        return ExitCode is null ? [.. reported, "dotnet was stopped because it exceeded its time limit."] : reported;
    }
}

/// <summary>Runs the SDK and captures its output, so that only errors reach the terminal.</summary>
internal static class DotNet
{
    private static readonly (string Name, string Value)[] RuntimeSettings =
    [
        // The compiler, MSBuild and the tests spend much of their short lives in the JIT compiler.
        ("DOTNET_EnableWriteXorExecute", "0"), ("DOTNET_TieredPGO", "0"), ("DOTNET_TC_CallCountThreshold", "800"),

        // They also keep calling new methods, and by default nothing is optimized until that has stopped for 100 ms.
        ("DOTNET_TC_CallCountingDelayMs", "0"),

        // All cores are busy, so a spinning thread only delays another process.
        ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"),
    ];

    // The compiler's default, the concurrent server collector, pays off only with spare cores.
    private static readonly (string Name, string Value)[] BuildSettings = Environment.ProcessorCount > 4
        ? []
        : [("DOTNET_gcServer", "0"), ("DOTNET_gcConcurrent", "0"), ("DOTNET_GCgen0size", "0x4000000")];

    /// <summary>The SDK's host that runs this program, so that no other one on the path is mixed in.</summary>
    public static string Host { get; } = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } path
        ? path
        : "dotnet";

    /// <summary>Runs <c>dotnet</c> in the checkout and waits for it.</summary>
    public static DotNetRun Run(TimeSpan limit, params IEnumerable<string> arguments) => Run(limit, static _ => { }, null, arguments);

    /// <summary>Runs <c>dotnet</c> at a priority that its child processes inherit.</summary>
    public static DotNetRun Run(TimeSpan limit, ProcessPriorityClass? priority, IEnumerable<string> arguments) =>
        Run(limit, static _ => { }, priority, arguments);

    /// <summary>Runs <c>dotnet</c> and passes each output line to a callback.</summary>
    public static DotNetRun Run(TimeSpan limit, Action<string> onLine, params IEnumerable<string> arguments) => Run(limit, onLine, null, arguments);

    private static DotNetRun Run(TimeSpan limit, Action<string> onLine, ProcessPriorityClass? priority, IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(Host, arguments)
        {
            WorkingDirectory = Repository.Root,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // Error codes are read from the text, and no build server may outlive the command or hold its output open.
        start.Environment["DOTNET_CLI_UI_LANGUAGE"] = "en";
        start.Environment["DOTNET_NOLOGO"] = "1";
        start.Environment["MSBUILDTERMINALLOGGER"] = "off";
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        var settings = start.ArgumentList is ["build", ..] ? [.. RuntimeSettings, .. BuildSettings] : RuntimeSettings;
        foreach (var (name, value) in settings) start.Environment.TryAdd(name, value);

        var lines = new List<string>();
        void Capture(object sender, DataReceivedEventArgs e)
        {
            if (e.Data is null) return;
            lock (lines) lines.Add(e.Data);
            onLine(e.Data);
        }

        using var process = new Process { StartInfo = start };
        process.OutputDataReceived += Capture;
        process.ErrorDataReceived += Capture;
        process.Start();
        if (priority is { } wanted) Lower(process, wanted);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        var ended = process.WaitForExit(limit);
        if (!ended) process.Kill(entireProcessTree: true);
        // The overload without a limit also waits until both streams are read to their end.
        process.WaitForExit();
        lock (lines) return new DotNetRun(ended ? process.ExitCode : null, [.. lines]);
    }

    private static void Lower(Process process, ProcessPriorityClass priority)
    {
        try
        {
            process.PriorityClass = priority;
        }
        catch (Exception e) when (e is Win32Exception or InvalidOperationException)
        {
            // Under "nice" the priority is already lower, and only root may raise it. Or the process has exited.
        }
    }
}
