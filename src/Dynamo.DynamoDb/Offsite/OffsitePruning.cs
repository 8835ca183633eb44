namespace Dynamo.DynamoDb;

/// <summary>Deletes old backups on request. It needs no cluster, and writes nothing until it has freed space.</summary>
internal static class OffsitePruning
{
    /// <summary>Deletes the restore points and images before the last up to a time, and counts them.</summary>
    /// <param name="timeline">The timeline.</param>
    /// <param name="time">The time.</param>
    /// <param name="abandonsTables">Whether the last restore point of a deleted table may go.</param>
    /// <param name="findLastCopies">Returns the reasons not to delete some images, given those that stay.</param>
    /// <exception cref="OffsiteException">
    /// The oldest or the newest of those that would stay is damaged, a restore needs one of the others, or they have
    /// the last copy of something that is not abandoned.
    /// </exception>
    public static async Task<(int Points, int Images)> Run(
        Timeline timeline, DateTimeOffset time, bool abandonsTables = false,
        Func<List<OffsiteImage>, List<OffsiteImage>, Task<IEnumerable<string>>>? findLastCopies = null)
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
        var oldImages = images.FindAll(image => image.Time < firstImage?.Time);

        // One error names everything, because the option that it suggests abandons everything.
        List<string> reasons = [];
        if (findLastCopies is not null) reasons.AddRange(await findLastCopies(oldImages, images[oldImages.Count..]));
        if (dropped.Count > 0)
            reasons.Insert(0, $"Only old restore points have {string.Join(", ", dropped)}. "
                + "Restore each with that --time, or pass --abandon-tables.");
        if (reasons.Count > 0) throw new OffsiteException($"Nothing was deleted. {string.Join(' ', reasons)}");
        await RestoreHold.RequireNone(timeline, first?.Round ?? 0);
        await OffsiteImage.Delete(timeline, taken => taken < firstImage?.Time);
        if (first is not null)
        {
            await OffsiteRetention.DeleteBefore(timeline, (await OffsitePoint.Read(timeline, first)).Round);
            await timeline.RetainFrom(first.Round);
        }

        return (points.Count(old => old.Round < first?.Round), oldImages.Count);
    }
}
