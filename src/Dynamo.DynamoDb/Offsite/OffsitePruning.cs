namespace Dynamo.DynamoDb;

/// <summary>Deletes old backups on request. It needs no cluster, and writes nothing until it has freed space.</summary>
internal static class OffsitePruning
{
    /// <summary>Deletes the restore points and images before the last up to a time, and counts them.</summary>
    /// <exception cref="OffsiteException">
    /// The oldest or the newest of those that would stay is damaged, a restore needs one of the others, or they have
    /// the last copy of a table that is not abandoned.
    /// </exception>
    public static async Task<(int Points, int Images)> Run(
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

        var dropped = first is null || abandonsTables ? [] : await DroppedTable.Before(timeline, first);
        if (dropped.Count > 0)
            throw new OffsiteException("Nothing was deleted, because only these backups have "
                + $"{string.Join(", ", dropped)}. Restore each with that --time, or pass --abandon-tables.");
        await RestoreHold.RequireNone(timeline, first?.Round ?? 0);
        await OffsiteImage.Delete(timeline, taken => taken < firstImage?.Time);
        if (first is not null)
        {
            await OffsiteRetention.DeleteBefore(timeline, (await OffsitePoint.Read(timeline, first)).Round);
            await timeline.RetainFrom(first.Round);
        }

        return (points.Count(old => old.Round < first?.Round), images.Count(old => old.Time < firstImage?.Time));
    }
}
