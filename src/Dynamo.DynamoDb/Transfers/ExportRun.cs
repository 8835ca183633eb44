using System.IO.Compression;
using System.Text.Json.Nodes;

namespace Dynamo.DynamoDb;

/// <summary>An item of an export.</summary>
/// <param name="Last">The last row of the hidden backup that belongs to it.</param>
/// <param name="New">The item at the exported time, or null.</param>
/// <param name="Old">The item at the start of an incremental export's period, or null.</param>
/// <param name="Time">The time of its last change in that period, in microseconds since the Unix epoch.</param>
internal sealed record ExportedItem(Key Last, Item? New, Item? Old = null, long Time = 0);

/// <summary>Uploads an export's hidden backup as data files, and then its manifests.</summary>
/// <remarks>
/// A file's name and items depend only on the backup. An attempt that repeats one therefore leaves no duplicates for
/// readers that ignore the manifests.
/// </remarks>
internal sealed class ExportRun(TransferAttempt attempt, TableDefinition backup, ExportRequest request)
{
    public const string Root = "AWSDynamoDB";

    private const int MaxFileBytes = 16 << 20, SmallTablesPerFile = 16;

    private readonly Func<Item, bool> _filter = request.FilterFor(backup);
    private readonly IObjectStore _objects = attempt.Open(request.Headers);

    // GZipStream can write nothing at all for no data, which is not a valid gzip file.
    private static ReadOnlySpan<byte> EmptyGzip => [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 3, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];

    private TransferRecord Record => attempt.Record;

    private TableStore Store => attempt.Service.Store;

    /// <summary>Returns the key of a file in an export's directory, relative to the requested prefix.</summary>
    public static string KeyOf(TransferRecord export, string name) => $"{Root}/{export.Id}/{name}";

    /// <summary>Returns the result, or null if the backup is still being copied.</summary>
    public async Task<TransferResult?> Run()
    {
        // The table is copied only once the storage has responded, so that an outage cannot fill the disks.
        if (Record.FileList is null)
        {
            await Put(ExportManifest.StartedName, default);
            await attempt.Save(Record with { FileList = ExportManifest.DataName });
        }

        if (backup.Filling is not null && Record.Since is null)
        {
            await StartCopy();
            return null;
        }

        if (backup.Filling is not null) await new ChangeSpool(attempt, backup).Fill();
        while (Record.After is not null) await WriteDataFile();
        if (Record.Since is null && Record.Processed != backup.Archived!.ItemCount)
            throw new TaskAbandonedException($"it has read {Record.Processed} of {backup.Archived.ItemCount} items");
        await WriteManifests();
        return TransferResult.Completed;
    }

    private Task Put(string name, ReadOnlyMemory<byte> content) =>
        _objects.Put(KeyOf(Record, name), content, attempt.Cancel);

    private async Task StartCopy()
    {
        // The time that the copy takes does not count as a failure, even if another node lacks the settings.
        if (Record.FailingSince is not null) await attempt.Save(Record);
        if (!backup.Transfer!.Fills) return;

        // A write that began before recovery was enabled is not in the log, so no incremental export would have it.
        var source = await attempt.Service.Catalog.Read(backup.Filling!.SourceName);
        if (source is { IsServing: true, History.AwaitsBackfill: true } && source.Id == backup.Filling.SourceId) return;
        await attempt.Service.Catalog.TryChange(backup, static current =>
            current.Transfer is { } mark ? current with { Transfer = mark with { Fills = false } } : current);
        attempt.Service.Jobs.Wake();
    }

    private async Task WriteDataFile()
    {
        using var content = new MemoryStream();
        var next = await Compress(content);

        // An export without items has one empty file, so that it can be imported too.
        if (next.Items > Record.Items || next is { After: null, Files: 0 })
        {
            var name = $"{ExportManifest.DataName}/{Record.Id}-{Record.Files + 1:D6}.json.gz";
            var key = Record.Since is null ? KeyOf(Record, name) : $"{Root}/{name}";
            if (content.Length == 0) content.Write(EmptyGzip);
            content.Position = 0;
            var file = new ExportedFile(
                Record.Location.KeyOf(key), next.Items - Record.Items, next.Bytes - Record.Bytes,
                ExportManifest.ChecksumOf(content));

            // An attempt that was paused may have read a backup that is being purged, and must not replace a good file.
            await attempt.ReadTarget();
            await _objects.Put(key, content.GetBuffer().AsMemory(0, (int)content.Length), attempt.Cancel);
            await attempt.Store.WriteFiles(Record, Record.Files, [file]);
            next = next with { Files = Record.Files + 1 };
        }

        if (next.After is null) next = next with { WrittenAt = Store.Time.GetUtcNow() };
        await attempt.Save(next, next.After is null ? 1 : (double)next.Partition / Store.Node.Ring.PartitionCount);
    }

    // Returns the progress after the next file.
    private async Task<TransferRecord> Compress(MemoryStream content)
    {
        using var gzip = new GZipStream(content, CompressionLevel.Optimal, leaveOpen: true);
        using var writer = new JsonItemWriter(gzip);
        var (next, count) = (Record with { After = null }, 0L);
        var rows = Scan(new ScanCursor(new PartitionId(Record.Partition), Record.After));
        await foreach (var item in (Record.Since is null ? rows : ChangeSpool.Merge(rows)))
        {
            Write(writer, item);
            if (++count < SmallTablesPerFile * Store.Limits.SmallTableItems && writer.Bytes < MaxFileBytes) continue;
            next = next with { Partition = Store.Node.Ring.PartitionOf(item.Last).Index, After = [.. item.Last.Name] };
            break;
        }

        writer.Flush();
        return next with
        {
            Processed = next.Processed + count,
            Items = next.Items + writer.Items,
            Bytes = next.Bytes + writer.Bytes,
        };
    }

    private void Write(JsonItemWriter writer, ExportedItem item)
    {
        if ((item.New ?? item.Old) is not { } latest || Equals(item.Old, item.New) || !_filter(latest)) return;
        var old = request.View == ExportRequest.BothImages ? request.Project(item.Old) : null;
        if (Record.Since is null) writer.Write(request.Project(latest)!);
        else writer.WriteChange(item.Time, backup.KeyAttributesOf(latest), old, request.Project(item.New));
    }

    private async IAsyncEnumerable<ExportedItem> Scan(ScanCursor? next)
    {
        while (next is { } from)
        {
            var page = await attempt.Retry(() => Store.Scan(backup.Bucket, from));
            foreach (var (key, found) in page.Items) yield return new ExportedItem(key, StoredItem.From(found));
            await attempt.EndPage();
            next = page.Next;
        }
    }

    private async Task WriteManifests()
    {
        var files = await attempt.Store.ReadFiles<ExportedFile>(Record);

        // This proves that the list was read before any cleanup. Every attempt writes the same manifests.
        await attempt.ReadTarget();
        Invariant.Holds(files.Count >= Record.Files, "An export's manifest lists every data file.");
        var summary = ExportManifest.Summary(
            backup.Arn, Record.TableId, Record.Id, Record.StartedAt, Record.WrittenAt!.Value, files);
        summary["s3Bucket"] = Record.Location.Bucket;
        summary["s3Prefix"] = request.Destination.Prefix is "" ? null : request.Destination.Prefix;
        summary["s3SseAlgorithm"] = request.Algorithm;
        summary["s3SseKmsKeyId"] = request.Headers.KmsKeyId;
        summary["manifestFilesS3Key"] = Record.Location.KeyOf(KeyOf(Record, ExportManifest.FilesName));
        if (Record.ReadRequest().Element("FilterSpecification") is { } filter)
            summary["filterSpecification"] = JsonObject.Create(filter);
        if (Record.Since is { } since)
        {
            summary.Remove("exportTime");
            summary["version"] = "2023-08-01";
            summary["exportType"] = ExportManifest.Incremental;
            summary["exportFromTime"] = ExportManifest.Format(since.RestoredTo);
            summary["exportToTime"] = ExportManifest.Format(Record.Until);
            summary["outputView"] = request.View;
        }
        else
        {
            summary["exportTime"] = ExportManifest.Format(Record.Until);
            var definition = backup.WithoutHistory().WithId(Record.TableId) with { Transfer = null };
            await Put(ExportManifest.DefinitionName, TableCodec.Encode(definition).Body);
        }

        foreach (var (name, text) in ExportManifest.Of(summary, files)) await Put(name, text);
    }
}
