using Dynamo.Core;

namespace Dynamo.Storage;

/// <content>The measurement of the disk's usage, on which healing depends.</content>
public sealed partial class SqliteEngine : IDiskUsage
{
    long IDiskUsage.MeasureRoom(int percent)
    {
        try
        {
            // As in df, blocks that are reserved for root count as neither used nor free.
            var disk = new DriveInfo(Path.GetFullPath(Folder));
            var used = disk.TotalSize - disk.TotalFreeSpace;
            var size = used + (Options.FreeBytes?.Invoke(Folder) ?? disk.AvailableFreeSpace);
            return size == 0 ? long.MaxValue : (size / 100 * percent) - used + FreePageBytes();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return -1;
        }
    }
}
