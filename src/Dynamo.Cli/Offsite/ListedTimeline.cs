using Dynamo.DynamoDb;
using static Dynamo.Cli.Diagnosis.NodeNotes;

namespace Dynamo.Cli.Offsite;

/// <summary>A timeline in the output of <c>dynamo offsite list</c>.</summary>
internal sealed record ListedTimeline(
    string Id, int RestorePoints, DateTimeOffset? Oldest, DateTimeOffset? Newest, DateTimeOffset? NewestComplete,
    List<DateTimeOffset> Images)
{
    public const string NoImage = "Buckets and journals are NOT protected: there is no image.";

    /// <summary>The size of all of its objects.</summary>
    public long Bytes { get; init; }

    /// <inheritdoc cref="OffsiteManifest.Cluster"/>
    public string? Cluster { get; init; }

    /// <summary>The tables of the newest restore point.</summary>
    public List<ListedTable> Tables { get; init; } = [];

    /// <summary>The reason why the tables are unknown, such as a missing key, or null.</summary>
    public string? Error { get; init; }

    /// <summary>Returns the timelines of a location, oldest first.</summary>
    public static async Task<List<ListedTimeline>> In(OffsiteLocation location, CancellationToken cancel)
    {
        List<ListedTimeline> all = [];
        foreach (var id in await Timeline.ListIds(location.Store, cancel)) all.Add(await Read(location, id, cancel));
        return [.. all.OrderBy(static timeline => timeline.Oldest)];
    }

    public string?[] Describe() =>
    [
        $"timeline {Id}",
        Cluster is null ? null : $"  Cluster: {Cluster}",
        $"  Size: {Size(Bytes)}",
        Newest is null ? "  Tables are NOT protected: there is no restore point."
            : $"  Restore points of tables: {RestorePoints}, from {Show(Oldest)} to {Show(Newest)}",
        Newest == NewestComplete ? null
            : $"  Some tables are NOT in the newest. The last with all tables: {Show(NewestComplete)}",
        Error is null ? null : $"  The tables are unknown. {Error}",
        .. Tables.Select(static table => $"  Table {table.Name} ({table.Id}): " + (table.BaseBytes is { } bytes
            ? $"a base of {Size(bytes)}, and {(table.HasChanges ? "later" : "no")} changes"
            : "NOT protected")),
        Images is [] ? $"  {NoImage}" : $"  Images: {string.Join(", ", Images.Select(OffsiteCommit.Show))}",
    ];

    private static string Show(DateTimeOffset? time) => time is { } at ? OffsiteCommit.Show(at) : "none";

    // Only the cluster and the tables need the key.
    private static async Task<ListedTimeline> Read(OffsiteLocation location, string id, CancellationToken cancel)
    {
        var names = new Timeline(location.Store, id, key: null, cancel);
        var points = OffsitePoint.Among(await names.ListCommits());
        Dictionary<string, long> sizes = [];
        await foreach (var found in location.Store.List($"{id}/", cancel))
        {
            var group = found.Key[..(found.Key.LastIndexOf('-') + 1)];
            sizes[group] = sizes.GetValueOrDefault(group) + found.Size;
        }

        var listed = new ListedTimeline(
            id, points.Count, points.FirstOrDefault()?.Time, points.LastOrDefault()?.Time,
            points.FindLast(static point => point.Kind == PointKind.Complete)?.Time,
            (await OffsiteImage.List(names)).ConvertAll(static image => image.Time))
        {
            Bytes = sizes.Values.Sum(),
        };
        if (points is not [.., var newest]) return listed;
        try
        {
            var point = await OffsitePoint.Read(await location.Open(id, cancel), newest);
            var tables = point.Round.Tables.Select(table => TableOf(table.Key, table.Value))
                .OrderBy(static table => table.Name, StringComparer.Ordinal);
            return listed with { Cluster = point.Next.Cluster, Tables = [.. tables] };
        }
        catch (IOException error)
        {
            return listed with { Error = error.Message };
        }

        ListedTable TableOf(string tableId, OffsiteTable table) => new(
            table.Name, tableId,
            table.Base is { } used ? sizes.GetValueOrDefault($"{id}/{Timeline.GroupOf(used.Round, tableId)}") : null,
            HasChanges: table.Base?.ChangedIn is not null);
    }
}

/// <summary>A table of a restore point, with the stored size of its base, or null if it has none.</summary>
internal sealed record ListedTable(string Name, string Id, long? BaseBytes, bool HasChanges);
