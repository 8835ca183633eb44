using Dynamo.DynamoDb;

namespace Dynamo.Cli.Offsite;

/// <summary>Verifies the backups that replace a timeline, which could otherwise have the last intact copy.</summary>
/// <param name="location">The storage.</param>
/// <param name="allowsMissingKey">Whether a timeline that cannot be opened passes, unless it is damaged.</param>
/// <param name="cancel">Stops the downloads.</param>
internal sealed class ReplacementCheck(OffsiteLocation location, bool allowsMissingKey, CancellationToken cancel)
{
    private const string SameId = " (it has the same id, but may be an earlier copy)";

    /// <summary>Returns the first of some timelines whose tables continue from the end of an old one.</summary>
    /// <exception cref="CommandFailure">None has all of the old one's tables.</exception>
    public async Task<string> FindSuccessor(string oldId, IEnumerable<string> newer)
    {
        var (timeline, end, old) = await ReadNewest(oldId);
        var dropped = await DroppedTable.Before(timeline, end);
        List<string>? fewest = null;
        foreach (var id in newer)
        {
            // A clone of the disks has the same ids, but has not committed the last round.
            var (_, _, point) = await ReadNewest(id);
            var continues = point.Next.Continues is { } last && last.Id == oldId && last.Round >= end.Round;
            var live = old.Round.Tables.Where(table => !point.Round.HasCopyOf(table.Key, end)
                && !(continues && point.Round.Tables.GetValueOrDefault(table.Key)?.Base is not null));
            List<string> lacking =
            [
                .. from table in live
                   select table.Value.Name + (point.Round.Tables.ContainsKey(table.Key) ? SameId : ""),
                .. from table in dropped where !point.Round.HasCopyOf(table.Id, table.Point) select $"{table}",
            ];
            if (lacking is []) return id;
            if (fewest is null || lacking.Count < fewest.Count) fewest = lacking;
        }

        throw Failure(
            $"The newer timeline lacks {string.Join(", ", fewest!)}. A table counts only if it continues from its last "
            + "restore point, which clusters record from protocol level 11. Restore these tables first, or check them "
            + "and pass --abandon-tables.");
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
        throw Failure(
            $"Nothing was deleted, because the newer backup is damaged. {damage} Repeat this after an intact backup.");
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
