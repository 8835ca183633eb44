using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace Dynamo.Bench.Processes;

/// <summary>The write counter of a Linux block device, which includes file system metadata and every process.</summary>
internal sealed class BlockDevice
{
    // The kernel counts in units of 512 bytes, whatever the device's sector size.
    private const int SectorBytes = 512, SectorsWrittenField = 6;

    // struct statx has the same layout on all architectures.
    private const int StatxBytes = 256, DeviceMajorOffset = 136, DeviceMinorOffset = 140, CurrentDirectory = -100;
    private readonly string _statFile;

    private BlockDevice(string statFile) => _statFile = statFile;

    /// <summary>
    /// Returns the device that holds an existing directory. Returns null on other systems than Linux, and for file
    /// systems without a single device, such as tmpfs, overlayfs and Btrfs.
    /// </summary>
    public static BlockDevice? Of(string directory)
    {
        if (!OperatingSystem.IsLinux()) return null;
        var status = new byte[StatxBytes];
        if (Statx(CurrentDirectory, Encoding.UTF8.GetBytes(directory + '\0'), 0, 0, status) != 0) return null;
        var major = BitConverter.ToUInt32(status, DeviceMajorOffset);
        var minor = BitConverter.ToUInt32(status, DeviceMinorOffset);
        var statFile = $"/sys/dev/block/{major}:{minor}/stat";
        return File.Exists(statFile) ? new BlockDevice(statFile) : null;
    }

    /// <summary>Returns the bytes written according to the contents of a device's <c>stat</c> file.</summary>
    public static long ParseBytesWritten(string stat) => SectorBytes * long.Parse(
        stat.Split(' ', StringSplitOptions.RemoveEmptyEntries)[SectorsWrittenField], CultureInfo.InvariantCulture);

    /// <summary>Writes all dirty pages to disk, then returns the bytes written to the device since boot.</summary>
    public long SyncAndCount()
    {
        Sync();
        return Count();
    }

    /// <summary>Returns the bytes written to the device since boot.</summary>
    public long Count() => ParseBytesWritten(File.ReadAllText(_statFile));

    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, [Out] byte[] status);

    [DllImport("libc", EntryPoint = "sync")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void Sync();
}
