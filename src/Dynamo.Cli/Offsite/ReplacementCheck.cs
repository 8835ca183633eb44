using Dynamo.Cli.Copy;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Offsite;

/// <summary>Verifies the backups that replace a timeline, which could otherwise have the last intact copy.</summary>
/// <param name="location">The storage.</param>
/// <param name="allowsMissingKey">Whether a timeline that cannot be opened passes, unless it is damaged.</param>
/// <param name="cancel">Stops the downloads.</param>
internal sealed class ReplacementCheck(OffsiteLocation location, bool allowsMissingKey, CancellationToken cancel)
{
    /// <summary>Returns the first of some timelines whose tables continue from the end of an old one.</summary>
    /// <exception cref="CommandFailure">None has all of the old one's tables.</exception>
    public async Task<string> FindSuccessor(string oldId, IEnumerable<string> newer)
    {
        var (timeline, end, old) = await ReadNewest(oldId);
        var dropped = await OffsitePruning.FindDropped(timeline, end);
        List<string>? fewest = null;
        foreach (var id in newer)
        {
            // A clone of the disks has the same ids, but has not committed the last round.
            var (_, _, point) = await ReadNewest(id);
            var continues = point.Next.Continues is { } last && last.Id == oldId && last.Round >= end.Round;
            List<string> lacking =
                [.. from table in old.Round.Tables where !Has(table.Key) select table.Value.Name, .. dropped];
            if (lacking is []) return id;
            if (fewest is null || lacking.Count < fewest.Count) fewest = lacking;

            bool Has(string source)
            {
                var lineage = OffsiteRestoreState.LineageOf(end, source);
                return point.Round.Tables.Any(table => table.Value.Base is not null
                    && (table.Key == source ? continues : table.Key.StartsWith(lineage, StringComparison.Ordinal)));
            }
        }

        throw new CommandFailure(
            ExitCode.Failure,
            $"The newer timeline lacks {string.Join(", ", fewest!)}. A table counts only if it continues from the last "
            + $"restore point, {OffsiteCommit.Show(end.Time)}. Restore these tables first, or pass --abandon-tables.");
    }

    /// <summary>Throws unless the newest image of a timeline has every key in that of an old one.</summary>
    public async Task RequireKeys(string oldId, string newId, string? keyFile)
    {
        var directory = Directory.CreateTempSubdirectory("dynamo-images-");
        try
        {
            using var old = await Fetch(oldId);
            using var newer = await Fetch(newId);
            List<CopyBucket> lacking = [];
            foreach (var type in (await old.Types([], cancel)).Where(static type => type.Name != TableType.Name))
                await foreach (var bucket in old.Buckets(type.Name, "", cancel).Select(type.Bucket))
                    if (await LacksKey(old, newer, bucket)) lacking.Add(bucket);
            if (lacking.Count > 0)
                throw new OffsiteException($"The newest image lacks keys of {string.Join(", ", lacking)}. "
                    + "Unless they were deleted on purpose, copy them and upload another image.");
        }
        catch (Exception error) when (error is OffsiteException or CommandFailure)
        {
            throw new CommandFailure(
                ExitCode.Failure,
                $"Nothing was deleted. {TerminalText.Escape(error.Message)} --abandon-buckets skips this comparison.");
        }
        finally
        {
            directory.Delete(recursive: true);
        }

        async Task<BackupSource> Fetch(string id)
        {
            var (timeline, path) = (await location.Open(id, cancel), Path.Combine(directory.FullName, id));
            await ImageTransfer.Fetch(timeline, (await OffsiteImage.List(timeline))[^1], path, cancel);
            return BackupSource.Open(path, allowStale: true, keyFile);
        }
    }

    /// <summary>Throws if the newest restore point of a timeline is damaged.</summary>
    public async Task RequireIntactPoint(string id)
    {
        if (await Open(id) is not { } timeline) return;
        var newest = OffsitePoint.Among(await timeline.ListCommits())[^1];
        ThrowIfDamaged(await OffsiteVerifier.Run(timeline, [newest]));
    }

    /// <summary>Throws if the newest image of a timeline is damaged.</summary>
    public async Task RequireIntactImage(string id)
    {
        if (await Open(id) is not { } timeline) return;
        var newest = (await OffsiteImage.List(timeline))[^1];
        var verifier = new OffsiteVerifier(timeline);
        await verifier.Try(() => newest.Verify(timeline));
        ThrowIfDamaged(verifier);
    }

    private static void ThrowIfDamaged(OffsiteVerifier verifier)
    {
        if (verifier.Damage.Min is not { } damage) return;
        throw new CommandFailure(
            ExitCode.Failure,
            $"Nothing was deleted, because the newer backup is damaged. {damage} Repeat this after an intact backup.");
    }

    private async Task<bool> LacksKey(BackupSource old, BackupSource newer, CopyBucket bucket)
    {
        await foreach (var page in old.Keys(bucket, "", cancel))
        {
            List<Key> keys = [];
            if (page.Any(name => bucket.PartsOf(name, keys) is not null)) return true;
            var reads = keys.ConvertAll(ReadRequest.Of);
            var pairs = (await old.Read(reads, 0, cancel)).Zip(await newer.Read(reads, 0, cancel));
            if (pairs.Any(static pair => pair is ({ Status: not ReadStatus.Absent }, { Status: not ReadStatus.Found })))
                return true;
        }

        return false;
    }

    private async Task<(Timeline Timeline, OffsiteCommit Commit, OffsitePoint Point)> ReadNewest(string id)
    {
        var timeline = await location.Open(id, cancel);
        var newest = OffsitePoint.Among(await timeline.ListCommits())[^1];
        return (timeline, newest, await OffsitePoint.Read(timeline, newest));
    }

    private async Task<Timeline?> Open(string id)
    {
        try
        {
            return await location.Open(id, cancel);
        }
        catch (OffsiteException error) when (allowsMissingKey && error is not DamagedObjectException)
        {
            return null;
        }
    }
}
