using Dynamo.Cli.Copy;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Offsite;

/// <summary>Finds the buckets, tables and table backups that only the images to be pruned have.</summary>
/// <remarks>Keys are not compared, because those of one timeline change and are deleted all the time.</remarks>
/// <param name="timeline">The timeline.</param>
/// <param name="keyFile">The key file of encrypted nodes, or null.</param>
/// <param name="cancel">Stops the downloads.</param>
internal sealed class LastCopies(Timeline timeline, string? keyFile, CancellationToken cancel)
{
    public required bool ChecksTables { get; init; }

    public required bool ChecksBuckets { get; init; }

    /// <summary>Returns the reasons not to delete some images. It downloads one image at a time.</summary>
    public async Task<IEnumerable<string>> Find(List<OffsiteImage> old, List<OffsiteImage> kept)
    {
        if (!ChecksTables && !ChecksBuckets) return [];
        var points = OffsitePoint.Among(await timeline.ListCommits());
        OrderedDictionary<string, Content> last = [];
        foreach (var image in old)
        {
            var restorable = await TablesAround(image, points);
            foreach (var content in await Read(image))
                if (!restorable.Contains(content.Id)) last[content.Id] = content;
        }

        foreach (var image in kept.TakeWhile(_ => last.Count > 0))
            foreach (var content in await Read(image)) last.Remove(content.Id);
        return from content in last.Values
               group $"{content.Name} (--time {OffsiteCommit.Show(content.Time)})" by content.Option into names
               select $"Only old images have {TerminalText.Escape(string.Join(", ", names))}. "
                   + $"Fetch each with that --time, or pass {names.Key}.";
    }

    // The tables of restore points have their own check, which knows whether a deleted one was restored.
    private async Task<HashSet<string>> TablesAround(OffsiteImage image, List<OffsiteCommit> points)
    {
        HashSet<string> ids = [];
        OffsiteCommit?[] neighbors =
            [points.FindLast(point => point.Time <= image.Time), points.Find(point => point.Time > image.Time)];
        foreach (var point in neighbors.OfType<OffsiteCommit>().Where(_ => ChecksTables))
        {
            await new OffsiteVerifier(timeline).Try(async () => ids.UnionWith(
                from table in (await OffsitePoint.Read(timeline, point)).Round.Tables
                where table.Value.Base is not null
                select table.Key));
        }

        return ids;
    }

    private async Task<List<Content>> Read(OffsiteImage image)
    {
        DirectoryInfo? directory = null;
        try
        {
            directory = Directory.CreateTempSubdirectory("dynamo-images-");
            await ImageTransfer.Fetch(timeline, image, directory.FullName, cancel);
            using var source = BackupSource.Open(directory.FullName, allowStale: true, keyFile);
            var tables = ChecksTables ? await ImageComparison.TablesIn(new(source), cancel) : [];
            return
            [
                .. from table in tables
                   where table is { Filling: null, Transfer: null }
                   select new Content(table.Id, ImageComparison.NameOf(table), "--abandon-tables", image.Time),
                .. from bucket in ChecksBuckets ? await BucketsIn(source).ToListAsync(cancel) : []
                   let name = $"the bucket {bucket}"
                   select new Content(name, name, "--abandon-buckets", image.Time),
            ];
        }
        catch (DamagedObjectException damage) when (!damage.IsArchived)
        {
            // Nothing can be fetched from this image.
            return [];
        }
        catch (Exception error) when (error is IOException and not ObjectStoreException or CommandFailure)
        {
            throw new OffsiteException($"Nothing was deleted. {ImageComparison.Explain(error)}");
        }
        finally
        {
            directory?.Delete(recursive: true);
        }
    }

    private async IAsyncEnumerable<CopyBucket> BucketsIn(BackupSource image)
    {
        foreach (var type in (await image.Types([], cancel)).Where(static type => type.Name != TableType.Name))
            await foreach (var bucket in image.Buckets(type.Name, "", cancel).Select(type.Bucket))
                if (await HasValue(image, bucket)) yield return bucket;
    }

    // A bucket can be listed although all of its keys are deleted or expired.
    private async Task<bool> HasValue(BackupSource image, CopyBucket bucket)
    {
        await foreach (var page in image.Keys(bucket, "", cancel))
        {
            List<Key> keys = [];
            foreach (var name in page) _ = bucket.PartsOf(name, keys);
            var reads = await image.Read(keys.ConvertAll(ReadRequest.Of), 0, cancel);
            if (reads.Any(static read => read.Status == ReadStatus.Found)) return true;
        }

        return false;
    }

    private sealed record Content(string Id, string Name, string Option, DateTimeOffset Time);
}
