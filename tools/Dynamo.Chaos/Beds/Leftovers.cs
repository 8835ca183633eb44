using System.Globalization;

namespace Dynamo.Chaos.Beds;

/// <summary>Cleans up the processes, mounts and network namespaces of a run that was killed.</summary>
internal static class Leftovers
{
    private const string Namespaces = "/var/run/netns";

    /// <summary>Removes the resources of earlier runs. No other run may be in progress.</summary>
    /// <param name="root">The data directory, used only by chaos runs.</param>
    /// <param name="prefix">The prefix of the runs' namespace names.</param>
    public static void Remove(string root, string prefix)
    {
        if (!OperatingSystem.IsLinux()) return;
        foreach (var process in ProcessesOver(root)) Kernel.Signal(process, Kernel.SigKill);
        foreach (var mount in Mounts().Where(m => m.StartsWith(root + "/", StringComparison.Ordinal))) Shell.Try("umount", "-l", mount);
        if (!Directory.Exists(Namespaces)) return;
        foreach (var name in Directory.GetFiles(Namespaces, $"{prefix}*").Select(static path => Path.GetFileName(path)))
        {
            if (Shell.Try(out var inside, "ip", "netns", "pids", name) is null)
                foreach (var line in inside.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
                    Kernel.Signal(int.Parse(line, CultureInfo.InvariantCulture), Kernel.SigKill);
            Shell.Try("ip", "netns", "del", name);
        }
    }

    // Only processes started by a run have a directory under the root on their command line.
    private static IEnumerable<int> ProcessesOver(string root)
    {
        foreach (var folder in Directory.GetDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(folder), NumberStyles.None, CultureInfo.InvariantCulture, out var process)) continue;
            if (process == Environment.ProcessId) continue;
            var command = "";
            try
            {
                command = File.ReadAllText(Path.Combine(folder, "cmdline"));
            }
            catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
            {
                continue;
            }

            if (command.Contains($"dynamo.storage.folder={root}/", StringComparison.Ordinal)
                || command.Contains($"--run={root}/", StringComparison.Ordinal)) yield return process;
        }
    }

    private static IEnumerable<string> Mounts() =>
        File.ReadLines("/proc/mounts").Select(static line => line.Split(' ')).Where(static p => p.Length > 1).Select(static p => p[1]);
}
