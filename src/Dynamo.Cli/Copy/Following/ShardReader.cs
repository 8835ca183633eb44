using System.Diagnostics;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.DynamoDb;
using Dynamo.Storage;

namespace Dynamo.Cli.Copy.Following;

/// <summary>Reads all shards of a stream into the checkpoint's queue of changed keys, and detects gaps.</summary>
/// <remarks>Records serve only as keys, so shards are read in any order. Their lineage only reveals gaps.</remarks>
/// <param name="streams">The source's Streams API.</param>
/// <param name="checkpoint">Holds the queue, and the position in each shard.</param>
/// <param name="prefix">The name of the queue, and the prefix of the settings.</param>
/// <param name="parallel">The maximum number of concurrent requests.</param>
internal sealed class ShardReader(StreamsClient streams, CopyNotes checkpoint, string prefix, int parallel)
{
    private const int BacklogRecords = 100, MaxReadsPerTurn = 20, ShardsPerPage = 100;

    // AWS keeps records for 24 hours. After that, whole shards may have come and gone without a trace.
    private const long MaxPauseSeconds = 23 * 3600;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<string, Shard> _shards = [];
    private long _readUntil;

    /// <summary>An estimate of the time up to which all records have been queued, in Unix seconds.</summary>
    public long ReadUntil => Volatile.Read(ref _readUntil);

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    private string ListedNote => $"{prefix}listed";

    /// <summary>Records the shards that exist before a scan starts.</summary>
    /// <remarks>The scan sees every write of a shard that is already closed, so such a shard is not read.</remarks>
    public void Begin(ShardListing listing) => SaveListed(listing.Shards.Select(
        static shard => new Position(shard.Id, shard.FirstSequence, IsInitial: true, IsFinished: shard.IsClosed)));

    /// <summary>Reads until the stream has ended and returns null, or until a gap and returns its cause.</summary>
    /// <param name="arn">The stream.</param>
    /// <param name="isDisabled">Returns whether the table shows the stream as disabled.</param>
    /// <param name="cancel">Cancels the reading.</param>
    public async Task<string?> Run(string arn, Func<Task<bool>> isDisabled, CancellationToken cancel)
    {
        _shards.Clear();
        foreach (var text in checkpoint.GetSettings($"{prefix}shard "))
            Add(JsonSerializer.Deserialize<Position>(text)!);
        _readUntil = ListedAt();
        try
        {
            while (true)
            {
                var listing = await streams.List(arn, isDisabled, cancel);
                if (FindGap(listing) is { } gap) return gap;
                Update(listing);

                // Only a listing that began after the stream was disabled has all of its shards.
                if (listing.Status == "DISABLED" && Unfinished().Count == 0) return null;
                await Poll(arn, TimeSpan.FromSeconds(1 + (listing.Shards.Count / ShardsPerPage)), cancel);
            }
        }
        catch (ApiException error) when (error.Code
            is "TrimmedDataAccessException" or "ResourceNotFoundException" or StreamsClient.Undescribable)
        {
            return $"{error.Message.TrimEnd('.')}.";
        }
    }

    private string? FindGap(ShardListing listing)
    {
        if (Now - ListedAt() > MaxPauseSeconds) return "The stream was not read for about a day.";
        var listed = listing.Shards.Select(static shard => shard.Id).ToHashSet();
        var orphan = listing.Shards.Find(shard => !_shards.ContainsKey(shard.Id)
            && shard.Parent is { } parent && !_shards.ContainsKey(parent) && !listed.Contains(parent));
        return orphan is null ? null : $"The shard {TerminalText.Escape(orphan.Parent!)} expired before it was read.";
    }

    private void Update(ShardListing listing)
    {
        var added = new List<Position>();
        foreach (var shard in listing.Shards)
        {
            if (!_shards.TryGetValue(shard.Id, out var known))
            {
                known = Add(new Position(shard.Id, shard.FirstSequence));
                added.Add(known.Position);
            }

            known.IsClosed = shard.IsClosed;
        }

        SaveListed(added);

        // An unfinished shard stays, so that its next read reports the gap.
        foreach (var id in _shards.Keys.Except(listing.Shards.Select(static shard => shard.Id)).ToList())
            if (_shards[id].Position.IsFinished && _shards.Remove(id)) checkpoint.Forget(NoteOf(id));
    }

    // Returns when the next listing is due.
    private async Task Poll(string arn, TimeSpan duration, CancellationToken cancel)
    {
        var started = Stopwatch.GetTimestamp();
        var options = new ParallelOptions { MaxDegreeOfParallelism = parallel, CancellationToken = cancel };
        do
        {
            var shards = Unfinished();
            await Parallel.ForEachAsync(shards, options, (shard, token) => Read(arn, shard, token));
            Volatile.Write(ref _readUntil, shards.Select(static shard => shard.ReadUntil).Append(Now).Min());
            await Task.Delay(PollInterval, cancel);
        }
        while (Stopwatch.GetElapsedTime(started) < duration && Unfinished().Count > 0);
    }

    private async ValueTask Read(string arn, Shard shard, CancellationToken cancel)
    {
        for (var reads = 0; reads < MaxReadsPerTurn && !shard.Position.IsFinished; reads++)
        {
            List<KeyRecord> records = [];
            try
            {
                shard.Iterator ??= await Seek(arn, shard.Position, cancel);
                if (shard.Iterator is { } iterator) (records, shard.Iterator) = await streams.Read(iterator, cancel);
            }
            catch (ApiException error) when (error.Code == "ExpiredIteratorException")
            {
                shard.Iterator = null;
                continue;
            }

            var position = shard.Position with
            {
                Last = records.Count > 0 ? records[^1].Sequence : shard.Position.Last,
                IsInitial = false,
                IsFinished = shard.Iterator is null,
            };
            if (position != shard.Position)
            {
                checkpoint.Enqueue(
                    prefix, records.Select(static record => (record.Key.Bytes.ToArray(), record.Time)),
                    [Setting(position)]);
            }

            shard.Position = position;

            // An empty page proves nothing, so a closed shard is read without pauses until it ends.
            var isBehind = shard.IsClosed && !position.IsFinished;
            shard.ReadUntil = records.Count > 0 ? records[^1].Time : isBehind ? shard.ReadUntil : Now;
            if (!isBehind && records.Count < BacklogRecords) return;
        }
    }

    // TRIM_HORIZON skips trimmed records without an error, which is safe only for those that precede the scan.
    private Task<string?> Seek(string arn, Position position, CancellationToken cancel) => position switch
    {
        { Last: { } last } => streams.Seek(arn, position.Shard, "AFTER_SEQUENCE_NUMBER", last, cancel),
        { IsInitial: true } => streams.Seek(arn, position.Shard, "TRIM_HORIZON", null, cancel),
        _ => streams.Seek(arn, position.Shard, "AT_SEQUENCE_NUMBER", position.First, cancel),
    };

    private Shard Add(Position position) =>
        _shards[position.Shard] = new Shard { Position = position, ReadUntil = ListedAt() };

    private List<Shard> Unfinished() => [.. _shards.Values.Where(static shard => !shard.Position.IsFinished)];

    private long ListedAt() => JsonSerializer.Deserialize<long>(checkpoint.GetSetting(ListedNote) ?? "0");

    private void SaveListed(IEnumerable<Position> added) =>
        checkpoint.Enqueue(prefix, [], [.. added.Select(Setting), (ListedNote, $"{Now}")]);

    private string NoteOf(string shard) => $"{prefix}shard {shard} position";

    private (string, string) Setting(Position position) => (NoteOf(position.Shard), JsonSerializer.Serialize(position));

    /// <summary>The stored position in a shard.</summary>
    /// <param name="Shard">The shard's id.</param>
    /// <param name="First">Its first sequence number, when it was first listed.</param>
    /// <param name="Last">The sequence number of the last queued record; null if there is none.</param>
    /// <param name="IsInitial">Whether the shard is older than the scan, and has not been read yet.</param>
    /// <param name="IsFinished">Whether it has no more records to queue.</param>
    private sealed record Position(
        string Shard, string First, string? Last = null, bool IsInitial = false, bool IsFinished = false);

    private sealed class Shard
    {
        public required Position Position { get; set; }

        public string? Iterator { get; set; }

        public bool IsClosed { get; set; }

        public long ReadUntil { get; set; }
    }
}
