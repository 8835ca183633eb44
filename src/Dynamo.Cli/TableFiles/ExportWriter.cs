using Dynamo.DynamoDb;
using Dynamo.Platform;

namespace Dynamo.Cli.TableFiles;

/// <summary>Writes a table as an <see cref="ExportDirectory"/>, or as one file of JSON lines.</summary>
/// <remarks>An unfinished export never looks like a complete one, and a complete one is never overwritten.</remarks>
internal static class ExportWriter
{
    // Of items. An import into DynamoDB reads files in parallel, and takes at most 50,000.
    private const long DataFileBytes = 128 << 20;

    private static readonly string[] Extensions = [".json", ".jsonl", ".ndjson", ".gz"];

    /// <summary>Writes and verifies an export. The extension of the path selects a single file.</summary>
    /// <exception cref="CommandFailure">The path is in use, or the export has failed.</exception>
    public static Task Write(
        string path, TableDefinition table, IAsyncEnumerable<Item> items, CancellationToken cancel) =>
        Extensions.Contains(Path.GetExtension(path), StringComparer.OrdinalIgnoreCase) && !Directory.Exists(path)
            ? WriteFile(path, items, cancel)
            : WriteDirectory(path, table, items, cancel);

    private static async Task WriteFile(string path, IAsyncEnumerable<Item> items, CancellationToken cancel)
    {
        if (Path.Exists(path)) throw Failure($"{path} exists. Name another file.");
        var unfinished = $"{path}.unfinished";
        using (var file = new ItemFileWriter(unfinished, path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)))
        {
            await foreach (var item in items) file.Write(item);
            await file.Finish(cancel);
        }

        Rename.File(unfinished, path);
        DiskSync.ParentOf(path);
    }

    private static async Task WriteDirectory(
        string directory, TableDefinition table, IAsyncEnumerable<Item> items, CancellationToken cancel)
    {
        var marker = Path.Combine(PrivateFiles.CreateDirectory(directory), ExportManifest.UnfinishedName);
        var started = Time.GetUtcNow();
        if (!File.Exists(marker) && Directory.EnumerateFileSystemEntries(directory).Any())
            throw Failure($"{directory} is not empty. Name another directory.");
        await using (PrivateFiles.Open(marker, FileMode.OpenOrCreate))
        {
            File.Delete(Path.Combine(directory, ExportManifest.SummaryName));
            var data = PrivateFiles.CreateDirectory(Path.Combine(directory, ExportManifest.DataName));
            foreach (var earlier in Directory.GetFiles(data, "part-*.json.gz")) File.Delete(earlier);
            var files = await WriteData(directory, items, cancel);
            DiskSync.Directory(data);

            PrivateFiles.WriteAllBytes(
                Path.Combine(directory, ExportManifest.DefinitionName),
                TableCodec.Encode(table with { Replicas = null, Triggers = [] }).Body.ToArray());
            var id = $"{started.ToUnixTimeMilliseconds():D14}-00000000";
            var summary = ExportManifest.Summary(table.Arn, table.Id, id, started, Time.GetUtcNow(), files);
            foreach (var (name, text) in ExportManifest.Of(summary, files))
                PrivateFiles.WriteAllBytes(Path.Combine(directory, name), text);
        }

        File.Delete(marker);
        DiskSync.Directory(directory);
    }

    private static async Task<List<ExportedFile>> WriteData(
        string directory, IAsyncEnumerable<Item> items, CancellationToken cancel)
    {
        var files = new List<ExportedFile>();
        await using var next = items.GetAsyncEnumerator(cancel);
        for (var hasItem = await next.MoveNextAsync(); hasItem;)
        {
            var key = $"{ExportManifest.DataName}/part-{files.Count + 1:D5}.json.gz";
            using var file = new ItemFileWriter(Path.Combine(directory, key), isCompressed: true);
            for (; hasItem && file.Bytes < DataFileBytes; hasItem = await next.MoveNextAsync())
                file.Write(next.Current);
            await file.Finish(cancel);
            await using var written = File.OpenRead(Path.Combine(directory, key));
            files.Add(new ExportedFile(key, file.Items, file.Bytes, ExportManifest.ChecksumOf(written)));
        }

        return files;
    }
}
