using System.Text.Json;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Copy.Following;

/// <summary>The stored position in a shard.</summary>
/// <param name="Shard">The shard's id.</param>
/// <param name="First">Its first sequence number, when it was first listed.</param>
/// <param name="Last">The sequence number of the last queued record; null if there is none.</param>
/// <param name="IsInitial">Whether the shard is older than the copy, and its needed part has not been reached.</param>
/// <param name="IsFinished">Whether it has no more records to queue.</param>
/// <param name="Since">The Unix time before which an export covers its records; null without an export.</param>
internal sealed record ShardPosition(
    string Shard, string First, string? Last = null, bool IsInitial = false, bool IsFinished = false,
    long? Since = null);

/// <summary>Reads one shard at its own pace. Other threads may use its properties meanwhile.</summary>
/// <remarks>
/// An open shard has no end, and empty pages may precede further records. While it may be behind, a shard is therefore
/// read without pauses, until it returns a new record or a long run of empty pages. Times are Unix seconds.
/// </remarks>
/// <param name="position">The position at which to start.</param>
/// <param name="readUntil">The time up to which the shard is assumed to have been read.</param>
/// <param name="iterator">An iterator for that position; null to request one.</param>
internal sealed class ShardCursor(ShardPosition position, long readUntil, string? iterator)
{
    /// <summary>The number of consecutive empty pages that is taken as the end of an open shard.</summary>
    public const int EmptyPagesAtEnd = 300;

    private const int BacklogRecords = 100, BehindSeconds = 30;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private long? _behindSince = Now;
    private int _emptyPages;

    public ShardPosition Position => position;

    /// <summary>Whether a listing has shown the shard as closed.</summary>
    public bool IsClosed { get; set; }

    /// <summary>An estimate of the time up to which all records have been queued.</summary>
    public long ReadUntil => Volatile.Read(ref readUntil);

    /// <summary>Whether unread records may follow the empty pages that the shard returns.</summary>
    public bool IsBehind
    {
        get
        {
            lock (_lock) return !position.IsFinished && (IsClosed || _behindSince is not null);
        }
    }

    private static long Now => Time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>Treats the shard as behind, so that its end is searched for again.</summary>
    public void CatchUp()
    {
        lock (_lock)
        {
            _behindSince = Now;
            _emptyPages = 0;
        }
    }

    /// <summary>Reads to the end of the shard, and passes on each new position with the records before it.</summary>
    /// <exception cref="ApiException">Records have been lost, or the source rejects a call.</exception>
    public async Task Run(
        StreamsClient streams, string arn, Action<ShardPosition, List<KeyRecord>> save, CancellationToken cancel)
    {
        while (!position.IsFinished)
        {
            if (await Read(streams, arn, cancel) is not { } records)
            {
                iterator = null;
                CatchUp();
                await Task.Delay(PollInterval, Time, cancel);
                continue;
            }

            var needed = records.SkipWhile(record => position.IsInitial && record.Time < position.Since).ToList();
            var next = position with
            {
                Last = needed.Count > 0 ? needed[^1].Sequence : position.Last,
                IsInitial = position is { IsInitial: true, Since: not null } && needed.Count == 0,
                IsFinished = iterator is null,
            };
            if (next != position) save(next, needed);
            Advance(next, records);
            if (!IsBehind && records.Count < BacklogRecords) await Task.Delay(PollInterval, Time, cancel);
        }
    }

    // Returns null if the shard needs a new iterator.
    private async Task<List<KeyRecord>?> Read(StreamsClient streams, string arn, CancellationToken cancel)
    {
        List<JsonElement> records = [];
        try
        {
            iterator ??= await Seek(streams, arn, cancel);
            if (iterator is not null) (records, iterator) = await streams.Read(iterator, cancel);
        }
        catch (ApiException error) when (error.Code == "ExpiredIteratorException"
            || (error.Code == "TrimmedDataAccessException" && IsTrimmingHarmless()))
        {
            return null;
        }
        catch (ApiException error) when (error.Code == "ResourceNotFoundException" && IsTrimmingHarmless())
        {
            iterator = null;
        }

        return records.ConvertAll(StreamsClient.KeyOf);
    }

    // After an export, the reading starts with the oldest records, which are expiring all the time.
    private bool IsTrimmingHarmless() =>
        position is { IsInitial: true, Since: { } since } && ShardReader.IsRetained(since);

    // TRIM_HORIZON skips trimmed records without an error, which is safe only for those that precede the copy.
    private Task<string?> Seek(StreamsClient streams, string arn, CancellationToken cancel) => position switch
    {
        { Last: { } last } => streams.Seek(arn, position.Shard, "AFTER_SEQUENCE_NUMBER", last, cancel),
        { IsInitial: true } when position.Since is null || IsTrimmingHarmless() =>
            streams.Seek(arn, position.Shard, "TRIM_HORIZON", null, cancel),
        _ => streams.Seek(arn, position.Shard, "AT_SEQUENCE_NUMBER", position.First, cancel),
    };

    private void Advance(ShardPosition next, List<KeyRecord> records)
    {
        lock (_lock)
        {
            position = next;
            if (records is [.., var last])
            {
                _emptyPages = 0;
                readUntil = last.Time;
            }
            else if (_behindSince is not null) _emptyPages++;

            if (_behindSince is null)
            {
                if (Now - readUntil > BehindSeconds) CatchUp();
            }
            else if (_emptyPages >= EmptyPagesAtEnd || (records.Count > 0 && readUntil > _behindSince))
                _behindSince = null;
            if (records.Count == 0 && !IsBehind) readUntil = Now;
        }
    }
}
