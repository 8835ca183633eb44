using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;

namespace Dynamo.DynamoDb;

/// <summary>A table's change log and its uses. See docs/design/dynamodb-streams.md.</summary>
/// <param name="Log">The log, which the table keeps until it is purged or a loss is accepted.</param>
/// <param name="Generation">The <see cref="LogExtent.Generation"/> in which the log was started.</param>
internal sealed record TableHistory(LogId Log, long Generation)
{
    private const int MinShards = 4;

    /// <summary>The streams that are still readable, oldest first. Only the last can be enabled.</summary>
    public ImmutableArray<StreamDefinition> Streams { get; set; } = [];

    /// <summary>The recovery period in days, or 0 if point-in-time recovery is disabled.</summary>
    public int RecoveryDays { get; init; }

    /// <summary>The timeline in which the log is archived, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public OffsiteMark? Offsite { get; init; }

    /// <summary>The number of times that capture has begun. The log has a gap between two epochs.</summary>
    public int Epoch { get; init; }

    /// <summary>
    /// The time from which the log has every change, or null while uncaptured writes may be in flight.
    /// </summary>
    public DateTimeOffset? CompleteAt { get; init; }

    /// <summary>Whether an uncaptured write that has timed out may take effect until a backfill has ended.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AwaitsBackfill { get; init; }

    /// <summary>The partitions that had items at <see cref="CompleteAt"/>; null if unknown, or if many had.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public IReadOnlyList<int>? InitialPartitions { get; init; }

    /// <summary>The logs of earlier generations, which have yet to be deleted.</summary>
    public ImmutableArray<LogId> ObsoleteLogs { get; set; } = [];

    /// <summary>Returns a new log for a cluster of the given size. One node publishes each shard.</summary>
    public static LogId NewLog(int nodes) =>
        new(TableRuntime.NextUInt64(), Math.Clamp(nodes / 2, MinShards, LogId.MaxShards));

    /// <summary>Returns the stream that is disabled but has no ends, because its log was stalled, or null.</summary>
    public StreamDefinition? DisablingStream() =>
        Streams is [.., { DisabledAt: not null, Ends.IsEmpty: true } last] ? last : null;

    public StreamDefinition? EnabledStream() => Streams is [.., { DisabledAt: null } last] ? last : null;

    /// <summary>Returns the history with a new stream, which begins at the given ends of the shards.</summary>
    public TableHistory WithStream(string viewType, DateTimeOffset now, IEnumerable<long> starts)
    {
        // The time is the stream's name, so it must differ from the previous one's.
        var createdAt = Math.Max(
            now.ToUnixTimeMilliseconds(), Streams.IsEmpty ? 0 : Streams[^1].CreatedAt.ToUnixTimeMilliseconds() + 1);
        var stream = new StreamDefinition(viewType, DateTimeOffset.FromUnixTimeMilliseconds(createdAt), [.. starts]);
        return this with { Streams = Streams.Add(stream) };
    }

    /// <summary>
    /// Gives a stream that the previous history lacks sequence numbers that are unique across its shards.
    /// </summary>
    public TableHistory WithUniqueNumbers(TableHistory? previous) =>
        EnabledStream() is { } stream && stream.CreatedAt != previous?.EnabledStream()?.CreatedAt
            ? this with { Streams = Streams.SetItem(Streams.Length - 1, stream with { HasUniqueNumbers = true }) }
            : this;

    /// <summary>Returns the history with its open stream, if any, ending at the given ends of the shards.</summary>
    /// <remarks>If there are no ends, the stream is left disabling.</remarks>
    public TableHistory WithoutStream(DateTimeOffset now, IEnumerable<long> ends) =>
        Streams is not [.., { Ends.IsEmpty: true } stream] ? this : this with
        {
            Streams = Streams.SetItem(Streams.Length - 1, stream with { DisabledAt = now, Ends = [.. ends] }),
        };

    /// <summary>Returns a history with the same settings, but an empty log and a new stream.</summary>
    public TableHistory Restart(long generation, DateTimeOffset now)
    {
        var log = Log with { Value = TableRuntime.NextUInt64() };
        var next = new TableHistory(log, generation) { RecoveryDays = RecoveryDays, Epoch = Epoch + 1 };
        return EnabledStream() is not { } stream
            ? next
            : next.WithStream(stream.ViewType, stream.NextCreatedAt(now), new long[log.Shards]);
    }

    /// <summary>Returns the history after a snapshot was restored. Its open stream keeps its records.</summary>
    /// <remarks>That stream gets a new name, because its consumers may be at positions that are used again.</remarks>
    public TableHistory StepBack(long generation, DateTimeOffset now) => this with
    {
        Generation = generation,
        Streams = Streams is not [.., { Ends.IsEmpty: true } open] ? Streams : Streams.SetItem(
            Streams.Length - 1,
            open with { CreatedAt = open.NextCreatedAt(now), FirstCreatedAt = open.FirstCreatedAt ?? open.CreatedAt }),
    };
}

/// <summary>A stream, which is a range of the pages of each shard of its table's log.</summary>
/// <param name="ViewType">The <c>StreamViewType</c>.</param>
/// <param name="CreatedAt">The time of its creation, in whole milliseconds.</param>
/// <param name="Starts">The number of each shard's first page.</param>
internal sealed record StreamDefinition(string ViewType, DateTimeOffset CreatedAt, ImmutableArray<long> Starts)
{
    /// <summary>Whether sequence numbers include the shard. It never changes, because consumers compare them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasUniqueNumbers { get; init; }

    /// <summary>The <see cref="CreatedAt"/> before a restore first renamed the stream, or null if none has.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTimeOffset? FirstCreatedAt { get; init; }

    public DateTimeOffset? DisabledAt { get; init; }

    /// <summary>The number after each shard's last page, or none while the stream is enabled or disabling.</summary>
    public ImmutableArray<long> Ends { get; set; } = [];

    /// <summary>Returns whether a time is the stream's <see cref="CreatedAt"/>, or was before a restore.</summary>
    public bool WasCreatedAt(DateTimeOffset time) => (FirstCreatedAt ?? CreatedAt) <= time && time <= CreatedAt;

    /// <summary>Returns the <see cref="CreatedAt"/> of a stream that replaces this one.</summary>
    public DateTimeOffset NextCreatedAt(DateTimeOffset now) => DateTimeOffset.FromUnixTimeMilliseconds(
        Math.Max(now.ToUnixTimeMilliseconds(), CreatedAt.AddSeconds(1).ToUnixTimeMilliseconds()));

    public string Label() => CreatedAt.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff", CultureInfo.InvariantCulture);

    public string ArnIn(TableDefinition table) => $"{table.Arn}/stream/{Label()}";
}

/// <summary>The identity of a backup, or of a deleted table that is kept for its streams or for recovery.</summary>
/// <remarks>0.6.0 drops the optional members when it rewrites an entry, which then counts as unverified.</remarks>
/// <param name="Id">The end of the backup's ARN.</param>
/// <param name="Name">The backup's name.</param>
/// <param name="CreatedAt">The time of the backup, or of the table's deletion.</param>
/// <param name="TableId">The id of the table that it stems from.</param>
internal sealed record ArchiveEntry(string Id, string Name, DateTimeOffset CreatedAt, string TableId)
{
    /// <summary>The name of the archive's sorted bucket.</summary>
    public const string Bucket = "archive";

    public bool IsDeletedTable { get; init; }

    /// <summary>Whether this is a backup that has been deleted, and awaits its removal.</summary>
    public bool IsDiscarded { get; init; }

    public long ItemCount { get; init; }

    public long SizeBytes { get; init; }

    /// <summary>The <see cref="ItemTally.Digest"/>, or null while the count and the size are estimates.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Digest { get; init; }

    /// <summary>The <see cref="LogExtent.Generation"/> in which the items were complete, or null if unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? Generation { get; init; }

    /// <summary>The number of pages that a deleted table's log had before its items were counted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long LogPages { get; init; }

    /// <summary>The description of the damage that a restore has found, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Damage { get; init; }

    /// <summary>The view type of the stream that the table had, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? StreamViewType { get; init; }

    /// <summary>Returns the key of an archived definition. A space sorts before every character of a name.</summary>
    public static Key KeyOf(string table, string id) => Key.OfSorted(TableType.Name, Bucket, "tables", $"{table} {id}");

    public static string IdOf(DateTimeOffset time, string randomId) =>
        $"{time.ToUnixTimeMilliseconds():D14}-{randomId[..8]}";

    public bool HasIdOf(string randomId) => Id.EndsWith(randomId[..8], StringComparison.Ordinal);
}

/// <summary>The work that fills a backup or a restored table.</summary>
/// <param name="Id">The id of the source's <see cref="CopyHold"/>.</param>
/// <param name="SourceName">The name of the source table.</param>
/// <param name="SourceId">The <see cref="TableDefinition.Id"/> of the source table or backup.</param>
/// <param name="RestoredTo">The time whose state is restored.</param>
internal sealed record CopyJob(string Id, string SourceName, string SourceId, DateTimeOffset RestoredTo)
{
    /// <summary>The ARN of the source if it is a backup, otherwise null.</summary>
    public string? BackupArn { get; init; }

    /// <summary>The <see cref="LogExtent.Generation"/> in which the job began.</summary>
    public long Generation { get; init; }

    /// <summary>The checkpoint from which later changes are undone, or null if the source cannot change.</summary>
    public Checkpoint? From { get; init; }

    /// <summary>Whether the changes after the checkpoint are kept as far as <see cref="RestoredTo"/>.</summary>
    public bool ReadsOn { get; init; }

    /// <summary>Whether the source is a backup whose items are restored even if they fail verification.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Salvages { get; init; }

    /// <summary>Whether the items come from off-site backups, whose own job loads them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsOffsite { get; init; }

    /// <summary>Whether an attempt has begun to write to the bucket, so that the next one needs another.</summary>
    public bool IsStarted { get; init; }
}

/// <summary>A mark on the source of a <see cref="CopyJob"/>, which keeps its items, its log and its capture.</summary>
internal sealed record CopyHold(string Id, DateTimeOffset Since);

/// <summary>The ends of a log's shards before and after a drain.</summary>
/// <param name="Log">The log.</param>
/// <param name="Epoch">The <see cref="TableHistory.Epoch"/> in which it was taken.</param>
/// <param name="Time">A trusted time after the drain.</param>
/// <param name="Before">The earlier ends. No change that committed after the checkpoint began precedes them.</param>
/// <param name="After">The later ends. Every change that committed before the checkpoint began precedes them.</param>
internal sealed record Checkpoint(
    LogId Log, int Epoch, DateTimeOffset Time, ImmutableArray<LogOffset> Before, ImmutableArray<LogOffset> After);
