using Dynamo.Cli.Backup;
using Dynamo.Cli.Http;
using Dynamo.DynamoDb;
using Dynamo.Platform;
using Dynamo.Telemetry;

namespace Dynamo.Cli.Offsite;

/// <summary>Uploads and downloads the directory with the backups of all nodes.</summary>
internal static class ImageTransfer
{
    /// <summary>
    /// Runs a backup and, if its exit code is 0, uploads, verifies and records it. Returns that code.
    /// </summary>
    public static async Task<int> BackUp(
        NodeClient node, OffsiteLocation location, string folder, Func<Task<int>> backUp, CancellationToken cancel)
    {
        var begun = (await node.Tables.Offsite<OffsiteSummary>("CheckOffsite", cancel))!;
        var timeline = await location.Open(begun.Timeline, cancel);
        if (await backUp() is not ExitCode.Success and var failure) return failure;

        // The directory can also hold earlier backups, and the operator's own files.
        var paths = BackupSet.In(folder)
            .SelectMany(backup => Directory.GetFiles(Path.Combine(folder, backup.Node)))
            .Concat(Directory.GetFiles(folder, "cluster.json"));
        var (files, buffer) = (new Dictionary<string, List<string>>(), new byte[Timeline.ObjectBytes]);
        var prefix = OffsiteImage.PrefixOf(OffsiteImage.Chunks, begun.Now);
        foreach (var path in paths)
        {
            var chunks = files[Path.GetRelativePath(folder, path).Replace('\\', '/')] = [];
            await using var file = File.OpenRead(path);
            while (await file.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancel)
                is > 0 and var n)
                chunks.Add(await timeline.Put(prefix, buffer.AsMemory(0, n)));
        }

        foreach (var chunk in files.Values.SelectMany(static chunks => chunks)) await timeline.Get(chunk);
        var index = await timeline.Put(
            OffsiteImage.PrefixOf(OffsiteImage.Indexes, begun.Now), TableCodec.Serialize(files));
        await timeline.Get(index);
        await new OffsiteImage(begun.Now, index).PutReceipt(timeline);
        await node.Tables.Offsite<bool>("RecordOffsiteImage", cancel, begun);
        return ExitCode.Success;
    }

    /// <summary>Recreates an image in an empty or missing directory.</summary>
    public static async Task Fetch(Timeline timeline, OffsiteImage image, string folder, CancellationToken cancel)
    {
        if (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any())
            throw Failure($"{folder} is not empty. Choose another directory.");
        var files = await image.ReadFiles(timeline);
        PrivateFiles.CreateDirectory(folder);

        // A backup counts as complete once it has its manifest.
        foreach (var (name, chunks) in files.OrderBy(static file => Path.GetFileName(file.Key) == "manifest.json"))
        {
            var path = Path.GetFullPath(name, folder);
            if (!path.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal))
                throw timeline.Damaged(image.Index, []);
            PrivateFiles.CreateDirectory(Path.GetDirectoryName(path)!);
            await using var file = new SteadyFile(path, FileMode.CreateNew);
            foreach (var chunk in chunks) await file.WriteAsync(await timeline.Get(chunk), cancel);
            file.Sync();
            DiskSync.ParentOf(path);
        }
    }
}
