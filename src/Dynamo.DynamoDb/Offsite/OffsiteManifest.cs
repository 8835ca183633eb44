using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;

namespace Dynamo.DynamoDb;

/// <summary>The stored description of a round.</summary>
/// <param name="Round">The round's number, from 1.</param>
/// <param name="Time">A trusted time before the round began.</param>
/// <param name="Previous">The name of the previous manifest, or null.</param>
/// <param name="Packs">The objects with the round's changes, in order.</param>
internal sealed record OffsiteManifest(long Round, DateTimeOffset Time, string? Previous, ChangePack[] Packs)
{
    /// <summary>The name of an object with all tables as of some round, or null if there were none.</summary>
    public string? Snapshot { get; init; }

    /// <summary>The tables that differ from the snapshot, by id. Null stands for a deleted table.</summary>
    public Dictionary<string, OffsiteTable?> Changed { get; set; } = [];

    /// <summary>The size of <see cref="Changed"/>, summed over all manifests since the snapshot.</summary>
    public int ChangedInAll { get; init; }

    /// <summary>The id and region of the cluster, for operators; from level 11.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Cluster { get; init; }

    /// <summary>The same cluster's previous timeline, unless it has lost data since; from level 11.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TimelineEnd? Continues { get; init; }
}

/// <summary>A timeline's id, and the last of its rounds that a cluster has committed.</summary>
internal sealed record TimelineEnd(string Id, long Round);

/// <summary>An object with changes, and the number of log pages that it has of each table, by id.</summary>
internal sealed record ChangePack(string Name, Dictionary<string, long> Pages);

/// <summary>A table at the cut of a round.</summary>
/// <param name="Name">The table's name.</param>
/// <param name="Definition">Its stored definition.</param>
internal sealed record OffsiteTable(string Name, string Definition)
{
    /// <summary>The archived log and its epoch, or null while capture is incomplete.</summary>
    public string? Log { get; init; }

    /// <summary>The number of each shard's first page after the cut.</summary>
    public long[] Ends { get; set; } = [];

    /// <summary>The base from which the table is restored, or null if the table is unprotected.</summary>
    public OffsiteBase? Base { get; init; }

    /// <summary>The base that is being uploaded, or null.</summary>
    public OffsiteBase? NextBase { get; init; }

    public static OffsiteTable Of(TableDefinition table) =>
        new(table.Name, Encoding.UTF8.GetString(TableCodec.Encode(table).Body.Span));

    public static string LogOf(TableDefinition table) => $"{table.History?.Log} {table.History?.Epoch}";

    public IEnumerable<OffsiteBase> Bases() => new[] { Base, NextBase }.OfType<OffsiteBase>();

    public TableDefinition Decode() => TableCodec.Decode(new Value { Body = Encoding.UTF8.GetBytes(Definition) });
}

/// <summary>A scan of a table that began after a round's cut. A restore replays all later rounds over it.</summary>
/// <param name="Round">That round.</param>
/// <param name="Pages">The number of the log's pages before that cut.</param>
internal sealed record OffsiteBase(long Round, long Pages)
{
    /// <summary>The name of its last object, or null if it is empty. Each object names the previous one.</summary>
    public string? Head { get; init; }

    /// <summary>The first later round in which the table has changed, or null.</summary>
    public long? ChangedIn { get; init; }

    /// <summary>The time of that round.</summary>
    public DateTimeOffset? ChangedAt { get; init; }
}

/// <summary>A manifest with all of its tables, by id.</summary>
internal sealed record OffsiteRound(string Name, OffsiteManifest Manifest, Dictionary<string, OffsiteTable> Tables)
{
    /// <summary>The first round whose changes this or any later round needs.</summary>
    public long Floor =>
        Tables.Values.SelectMany(static table => table.Bases()).Min(static found => found.ChangedIn) ?? Manifest.Round;

    public static async Task<OffsiteRound> Read(Timeline timeline, string name)
    {
        var manifest = await timeline.GetJson<OffsiteManifest>(name);
        var tables = manifest.Snapshot is null ? []
            : await timeline.GetJson<Dictionary<string, OffsiteTable>>(manifest.Snapshot);
        foreach (var (id, table) in manifest.Changed)
        {
            if (table is null) tables.Remove(id);
            else tables[id] = table;
        }

        return new OffsiteRound(name, manifest, tables);
    }

    /// <summary>Returns whether no item, definition or base has changed since an earlier round.</summary>
    public bool HasSameTablesAs(OffsiteRound earlier) => Tables.Count == earlier.Tables.Count && Tables.All(table =>
        earlier.Tables.TryGetValue(table.Key, out var old) && old.Ends.SequenceEqual(table.Value.Ends)
        && old with { Ends = table.Value.Ends } == table.Value);

    /// <summary>Returns whether it protects a copy of a table that was restored from a point.</summary>
    public bool HasCopyOf(string id, OffsiteCommit point)
    {
        var lineage = OffsiteRestoreState.LineageOf(point, id);
        return Tables.Any(own => own.Value.Base is not null && own.Key.StartsWith(lineage, StringComparison.Ordinal));
    }

    public string[] Unprotected() => [.. from table in Tables.Values where table.Base is null select table.Name];
}

/// <summary>The commit of a round, which makes the round before it a restore point. Its name has all of this.</summary>
/// <param name="Round">The committed round.</param>
/// <param name="Time">The time of the restore point, in whole milliseconds.</param>
/// <param name="Kind">The kind of the restore point.</param>
/// <param name="Hash">The hash of the committed manifest.</param>
internal sealed record OffsiteCommit(long Round, DateTimeOffset Time, PointKind Kind, string Hash)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmssfff'Z'";

    public static string PrefixOf(long? round) => $"commits/{round:D10}";

    /// <summary>Returns a time as it is in the names of objects.</summary>
    public static string StampOf(DateTimeOffset time) =>
        time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture);

    public static DateTimeOffset? ParseStamp(string stamp) => DateTimeOffset.TryParseExact(
        stamp, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time : null;

    /// <summary>Returns a time for a message, precise enough to select the same restore point again.</summary>
    public static string Show(DateTimeOffset time) => $"{time.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff}Z";

    public static OffsiteCommit? Parse(string name) =>
        name.Split('/', '-') is [_, var number, var stamp, var word, { Length: 64 } hash]
        && long.TryParse(number, CultureInfo.InvariantCulture, out var round) && ParseStamp(stamp) is { } time
        && Enum.TryParse<PointKind>(word, out var kind)
            ? new OffsiteCommit(round, time, kind, hash)
            : null;

    public string Name() => $"{PrefixOf(Round)}-{StampOf(Time)}-{Kind}-{Hash}";

    public string Manifest() => Timeline.GroupOf(Round, "manifest") + Hash;
}

/// <summary>The extent to which a round can be restored. Both the names and the numbers are stored.</summary>
internal enum PointKind
{
    /// <summary>The next round lacks changes, and so may lack the rest of a transaction.</summary>
    None = 0,

    /// <summary>Some tables have no base.</summary>
    Partial = 1,

    Complete = 2,
}
