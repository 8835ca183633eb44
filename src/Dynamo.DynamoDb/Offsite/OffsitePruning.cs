namespace Dynamo.DynamoDb;

/// <summary>Deletes old backups on request. It needs no cluster, and writes nothing until it has freed space.</summary>
internal static class OffsitePruning
{
    private const int ParallelReads = 16;

    /// <summary>Deletes the restore points and images before the last up to a time, and counts them.</summary>
    /// <exception cref="OffsiteException">
    /// The oldest or the newest of those that would stay is damaged, a restore needs one of the others, or they have
    /// the last copy of a table that is not abandoned.
    /// </exception>
    public static async Task<(int Points, int Images, List<string> Abandoned)> Run(
        Timeline timeline, DateTimeOffset time, bool abandonsTables = false)
    {
        var (points, images) = (OffsitePoint.Among(await timeline.ListCommits()), await OffsiteImage.List(timeline));
        var complete = points.FindAll(static point => point.Kind == PointKind.Complete);
        var first = complete.FindLast(point => point.Time <= time);
        var firstImage = images.FindLast(image => image.Time <= time);

        var verifier = new OffsiteVerifier(timeline);
        foreach (var point in first is null ? [] : new[] { first, complete[^1] }.Distinct())
            verifier.Damage.UnionWith((await OffsiteVerifier.Run(timeline, [point])).Damage);
        foreach (var image in firstImage is null ? [] : new[] { firstImage, images[^1] }.Distinct())
            await verifier.Try(() => image.Verify(timeline));
        if (verifier.Damage.Min is { } damage)
            throw new OffsiteException($"Nothing was deleted, because a backup that would stay is damaged. {damage}");

        var dropped = first is null ? [] : await FindDropped(timeline, first);
        if (dropped.Count > 0 && !abandonsTables)
            throw new OffsiteException("Nothing was deleted, because only these backups have "
                + $"{string.Join(", ", dropped)}. Restore them first, or pass --abandon-tables.");
        await RestoreHold.RequireNone(timeline, first?.Round ?? 0);
        await OffsiteImage.Delete(timeline, taken => taken < firstImage?.Time);
        if (first is not null)
        {
            await OffsiteRetention.DeleteBefore(timeline, (await OffsitePoint.Read(timeline, first)).Round);
            await timeline.RetainFrom(first.Round);
        }

        var deletedImages = images.Count(old => old.Time < firstImage?.Time);
        return (points.Count(old => old.Round < first?.Round), deletedImages, dropped);
    }

    /// <summary>Describes the tables that only the restore points before one have, each with its last time.</summary>
    public static async Task<List<string>> FindDropped(Timeline timeline, OffsiteCommit kept)
    {
        var known = (await OffsitePoint.Read(timeline, kept)).Round.Tables.Keys.ToHashSet();
        var earlier = OffsitePoint.Among(await timeline.ListCommits()).Where(point => point.Round < kept.Round);
        List<string> dropped = [];
        foreach (var batch in earlier.Reverse().Chunk(ParallelReads))
            foreach (var (point, tables) in batch.Zip(await Task.WhenAll(batch.Select(TablesOf))))
                foreach (var (id, table) in tables)
                    if (table.Base is not null && known.Add(id))
                        dropped.Add($"{table.Name} (deleted after {OffsiteCommit.Show(point.Time)})");
        return dropped;

        async Task<Dictionary<string, OffsiteTable>> TablesOf(OffsiteCommit point)
        {
            try
            {
                return (await OffsitePoint.Read(timeline, point)).Round.Tables;
            }
            catch (DamagedObjectException)
            {
                // Nothing can be restored from this point.
                return [];
            }
        }
    }
}
