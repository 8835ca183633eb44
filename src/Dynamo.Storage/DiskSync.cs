using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Dynamo.Storage;

/// <summary>The sync operations that .NET does not offer.</summary>
internal static class DiskSync
{
    private const int ReadOnly = 0, Interrupted = 4, InvalidArgument = 22;

    /// <summary>Makes a file's content and length durable.</summary>
    /// <remarks>
    /// <c>fsync</c> also flushes the modification time, which takes a journal commit on ext4, so Linux uses
    /// <c>fdatasync</c>.
    /// </remarks>
    /// <exception cref="IOException">The sync failed.</exception>
    public static void Data(SafeFileHandle file)
    {
        if (!OperatingSystem.IsLinux()) RandomAccess.FlushToDisk(file);
        else if (TryData(file) is var error and not 0) throw ErrorOf(error);
    }

    /// <summary>Calls <c>fdatasync</c>, and returns its error number or 0. Linux only.</summary>
    public static int TryData(SafeFileHandle file)
    {
        while (SyncData(file) != 0)
            if (Marshal.GetLastPInvokeError() is var error and not Interrupted) return error;
        return 0;
    }

    /// <summary>Makes the names of a directory's files durable. Windows needs no such step.</summary>
    /// <exception cref="IOException">The sync failed.</exception>
    public static void Directory(string path)
    {
        if (OperatingSystem.IsWindows()) return;
        var descriptor = Open(Encoding.UTF8.GetBytes(path + '\0'), ReadOnly);
        if (descriptor < 0) throw ErrorOf(Marshal.GetLastPInvokeError());
        using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        // Some network file systems cannot sync a directory, and report an invalid argument.
        if (Sync(directory) != 0 && Marshal.GetLastPInvokeError() is var error and not InvalidArgument)
            throw ErrorOf(error);
    }

    private static IOException ErrorOf(int error) => new(Marshal.GetPInvokeErrorMessage(error), error);

    [DllImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static extern int SyncData(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Sync(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);
}
