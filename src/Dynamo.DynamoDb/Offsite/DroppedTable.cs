namespace Dynamo.DynamoDb;

/// <summary>A deleted table, and the last restore point that has it.</summary>
internal sealed record DroppedTable(string Id, string Name, OffsiteCommit Point)
{
    private const int ParallelReads = 16;

    /// <summary>Returns the tables that only the restore points before one have, unless they were restored.</summary>
    /// <remarks>It reads one manifest per round, and each snapshot once.</remarks>
    public static async Task<List<DroppedTable>> Before(Timeline timeline, OffsiteCommit kept)
    {
        var commits = await timeline.ListCommits();
        var (points, byRound) = (OffsitePoint.Among(commits), commits.ToLookup(static commit => commit.Round));
        var known = (await OffsitePoint.Read(timeline, kept)).Round.Tables.Keys.ToHashSet();
        (string? Name, Dictionary<string, OffsiteTable?>? Tables) snapshot = default;
        List<DroppedTable> dropped = [];
        foreach (var batch in points.Where(point => point.Round < kept.Round).Reverse().Chunk(ParallelReads))
        {
            foreach (var (point, manifest) in batch.Zip(await Task.WhenAll(batch.Select(ManifestOf))))
            {
                if (manifest is null) continue;
                if (manifest.Snapshot != snapshot.Name)
                    snapshot = (manifest.Snapshot, await Read<Dictionary<string, OffsiteTable?>>(manifest.Snapshot));
                foreach (var (id, table) in manifest.Changed.UnionBy(snapshot.Tables ?? [], static pair => pair.Key))
                    if (table?.Base is not null && known.Add(id)) dropped.Add(new(id, table.Name, point));
            }
        }

        var last = points.FindLast(point => point.Round > kept.Round && point.Kind == PointKind.Complete) ?? kept;
        var newest = (await OffsitePoint.Read(timeline, last)).Round;
        return dropped.FindAll(table => !newest.HasCopyOf(table.Id, table.Point));

        async Task<OffsiteManifest?> ManifestOf(OffsiteCommit point) => await Read<OffsiteManifest>(
            byRound[point.Round - 1].ToList() is [var previous]
                ? previous.Manifest()
                : (await Read<OffsiteManifest>(point.Manifest()))?.Previous);

        async Task<T?> Read<T>(string? name)
            where T : class
        {
            try
            {
                return name is null ? null : await timeline.GetJson<T>(name);
            }
            catch (DamagedObjectException damage)
            {
                if (damage.IsArchived)
                    throw new OffsiteException("Nothing was deleted, because older backups may have the last copy of a "
                        + $"table. {damage.Message} --abandon-tables skips this check.");

                // Nothing can be restored from this point.
                return null;
            }
        }
    }

    public override string ToString() => $"{Name} (deleted after {OffsiteCommit.Show(Point.Time)})";
}
