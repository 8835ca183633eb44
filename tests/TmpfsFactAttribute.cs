using System.Diagnostics;

namespace Dynamo;

/// <summary>A test that is skipped unless this process may mount a tmpfs.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class TmpfsFactAttribute : FactAttribute
{
    public TmpfsFactAttribute()
    {
        var probe = Directory.CreateTempSubdirectory("dynamo-tmpfs-");
        var canMount = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
            && Run("mount", "-t", "tmpfs", "dynamo-test", probe.FullName) && Run("umount", probe.FullName);
        probe.Delete();
        Skip = canMount ? null : "Needs root on Linux, to mount a tmpfs.";
    }

    public static bool Run(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        process.WaitForExit();
        return process.ExitCode == 0;
    }
}
