using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Dynamo.Platform;

/// <summary>A large private file that is synced in small steps while it is written.</summary>
/// <remarks>
/// One large sync would delay every other sync on the disk, and with them a node's writes. See "Large files" in
/// docs/design/storage.md.
/// </remarks>
internal sealed class SteadyFile : FileStream
{
    /// <summary>The bytes between two syncs. Each has a fixed cost, so smaller steps slow the writer.</summary>
    public const int StepBytes = 2 << 20;

    // FICLONE on Linux.
    private const nuint Clone = 0x40049409;

    private readonly SafeFileHandle _handle;
    private int _unsynced;
    private IOException? _failure;

    /// <summary>Opens the file as <see cref="PrivateFiles.Open"/> does.</summary>
    public SteadyFile(string path, FileMode mode)
        : base(path, PrivateFiles.OptionsFor(mode)) => _handle = SafeFileHandle;

    /// <summary>A test hook that runs before each step, and can fail it with an <see cref="IOException"/>.</summary>
    public static AsyncLocal<Action?> BeforeStep { get; } = new();

    /// <summary>Whether a sync has failed. Reads may then return content that is not on the disk.</summary>
    public bool HasFailed => _failure is not null;

    /// <summary>Counts a write to any large file, and returns whether its writer must now sync it.</summary>
    public static bool EndsStep(ref int unsynced, int written)
    {
        if ((unsynced += written) < StepBytes) return false;
        unsynced = 0;
        BeforeStep.Value?.Invoke();
        return true;
    }

    /// <summary>Copies a file to a new, private one, and syncs that. It shares the blocks where it can.</summary>
    /// <param name="source">The path of the file.</param>
    /// <param name="target">The path of its copy.</param>
    /// <param name="pause">Called after each part that is copied.</param>
    /// <exception cref="IOException">The target exists, or a read, write or sync failed.</exception>
    public static void Copy(string source, string target, Action? pause = null)
    {
        if (OperatingSystem.IsMacOS())
        {
            // This clones the file on APFS, including its mode.
            File.Copy(source, target);
            PrivateFiles.TryRestrict(target);
            DiskSync.File(target);
            return;
        }

        using var from = File.OpenRead(source);
        using var to = new SteadyFile(target, FileMode.CreateNew);
        if (!OperatingSystem.IsLinux() || Control(to._handle, Clone, from.SafeFileHandle) != 0)
        {
            var buffer = new byte[StepBytes / 2];
            for (int read; (read = from.Read(buffer)) > 0; pause?.Invoke()) to.Write(buffer, 0, read);
        }

        to.Sync();
    }

    /// <summary>Makes the content and the length durable, which the steps do not.</summary>
    /// <exception cref="IOException">This sync or an earlier step failed.</exception>
    public void Sync() => Sync(isFinal: true, written: 0);

    // In a derived class, FileStream's asynchronous methods call this one too.
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (Math.Min(buffer.Length, StepBytes - _unsynced) is > 0 and var count)
        {
            RandomAccess.Write(_handle, buffer[..count], Position);
            Position += count;
            buffer = buffer[count..];
            Sync(isFinal: false, count);
        }
    }

    private void Sync(bool isFinal, int written)
    {
        try
        {
            // Linux reports a failed sync only once.
            if (_failure is not null) throw new IOException(_failure.Message, _failure);
            if (isFinal) DiskSync.Data(_handle, Name);
            else if (EndsStep(ref _unsynced, written)) DiskSync.Step(_handle, Name);
        }
        catch (IOException fault)
        {
            _failure ??= fault;
            throw;
        }
    }

    [DllImport("libc", EntryPoint = "ioctl")]
    private static extern int Control(SafeFileHandle file, nuint request, SafeFileHandle argument);
}
