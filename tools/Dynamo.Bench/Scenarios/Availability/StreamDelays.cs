using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Dynamo.Bench.Loads;
using Dynamo.Chaos;
using Dynamo.Chaos.Tables;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>Reads the stream of a <see cref="TableWorkload"/>, and notes when each write's record arrives.</summary>
/// <remarks>All times are <see cref="Stopwatch"/> timestamps. A delay begins when the write is sent.</remarks>
/// <param name="nodes">The endpoints to read from.</param>
internal sealed class StreamDelays(IEnumerable<string> nodes) : IAsyncDisposable
{
    public const string P99 = "delay_p99_ms";
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(25);

    private readonly SdkConnections _sdk = new(new SocketsHttpHandler(), nodes);
    private readonly ConcurrentQueue<(long Sent, long Read)> _records = new();
    private long[] _lastSent = [];
    private Task _reading = Task.CompletedTask;
    private volatile bool _isStopping;

    /// <summary>Starts one reader for each shard.</summary>
    public async Task Start(CancellationToken cancel)
    {
        ShardReader[]? shards = null;
        await Fleet.Until(
            async () => (shards = await ShardReader.OpenAll(_sdk, 0, TableWorkload.Table)) is not null,
            "the table's stream has no shards", cancel);
        _lastSent = new long[shards!.Length];
        _reading = Task.WhenAll(shards.Select(Read));
    }

    /// <summary>Returns whether every shard has delivered a write that was sent after the given time.</summary>
    /// <exception cref="BenchException">A reader has received an error that no fault explains.</exception>
    public bool HasReached(long time) => _sdk.UnexpectedResponses.FirstOrDefault() is { } error
        ? throw new BenchException(error)
        : _reading.IsCompleted || Array.TrueForAll(_lastSent, sent => sent > time);

    /// <summary>Summarizes the delays of the writes that were sent in an interval.</summary>
    public (string Name, double Value)[] Figures(long from, long to)
    {
        double[] sorted =
        [
            .. _records.Where(record => from <= record.Sent && record.Sent < to)
                .Select(static record => Stopwatch.GetElapsedTime(record.Sent, record.Read).TotalMilliseconds).Order(),
        ];
        return [("records", sorted.Length), ("delay_p50_ms", At(50)), (P99, At(99)), ("delay_max_ms", At(100))];

        double At(int percent) => sorted[((percent * sorted.Length) - 1) / 100];
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        using (_sdk) await _reading;
    }

    private static long SentAt(JsonElement record) => long.Parse(
        record.GetProperty("dynamodb").GetProperty("NewImage").GetProperty(TableWorkload.Sent)
            .GetProperty("N").GetString()!,
        CultureInfo.InvariantCulture);

    private async Task Read(ShardReader shard, int index)
    {
        while (!_isStopping)
        {
            var records = await shard.Read(index % _sdk.Count) ?? [];
            var now = Stopwatch.GetTimestamp();
            foreach (var sent in records.Select(SentAt))
            {
                _records.Enqueue((sent, now));
                Volatile.Write(ref _lastSent[index], sent);
            }

            await Task.Delay(PollPause);
        }
    }
}
