using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Telemetry;

/// <summary>Derives the rate and the remaining time of transfers to a node. Not thread-safe.</summary>
internal sealed class TransferMeter(TimeProvider time)
{
    private static readonly TimeSpan RateWindow = TimeSpan.FromSeconds(30), SampleInterval = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<TransferKind, Transfer> _transfers = [];

    public void Add(Observation.TransferProgress progress)
    {
        if (progress.PartsLeft == 0)
        {
            _transfers.Remove(progress.Kind);
            return;
        }

        if (!_transfers.TryGetValue(progress.Kind, out var transfer))
            _transfers.Add(progress.Kind, transfer = new Transfer());
        transfer.Add(progress, time.GetElapsedTime(0));
    }

    /// <summary>Returns the unfinished transfers that have received data.</summary>
    public ImmutableArray<TransferReading> Read() =>
    [
        .. _transfers.Select(entry => entry.Value.Read(entry.Key, time.GetElapsedTime(0)))
            .Where(static reading => reading.Bytes > 0),
    ];

    private sealed class Transfer
    {
        // The bytes that had been received before each of these times.
        private readonly List<(TimeSpan At, long Bytes)> _samples = [];
        private long _bytes, _partsLeft, _finishedParts, _finishedBytes;

        public void Add(Observation.TransferProgress progress, TimeSpan now)
        {
            if (_bytes == 0) _samples.Clear();
            if (_samples.Count == 0 || now - _samples[^1].At >= SampleInterval) _samples.Add((now, _bytes));
            DropOldSamples(now);
            _bytes += progress.Bytes;

            // Empty parts finish first, and say nothing about the size of the others.
            if (progress.PartsLeft < _partsLeft && _bytes - progress.OpenBytes > _finishedBytes)
            {
                _finishedParts += _partsLeft - progress.PartsLeft;
                _finishedBytes = _bytes - progress.OpenBytes;
            }

            _partsLeft = progress.PartsLeft;
        }

        public TransferReading Read(TransferKind kind, TimeSpan now)
        {
            DropOldSamples(now);
            var rate = _samples is [var first, ..]
                ? (_bytes - first.Bytes) / Math.Max((now - first.At).TotalSeconds, SampleInterval.TotalSeconds)
                : 0;
            var total = _finishedBytes + (long)((double)_finishedBytes / Math.Max(1, _finishedParts) * _partsLeft);
            return new TransferReading(kind, _bytes, (long)rate, total > _bytes ? total : null);
        }

        private void DropOldSamples(TimeSpan now) => _samples.RemoveAll(sample => now - sample.At > RateWindow);
    }
}

/// <summary>The progress of a transfer to a node.</summary>
/// <param name="Kind">The kind of data.</param>
/// <param name="Bytes">The bytes received so far.</param>
/// <param name="BytesPerSecond">The rate during the last 30 seconds.</param>
/// <param name="TotalBytes">The size, extrapolated from the finished parts, or null if it is unknown.</param>
internal sealed record TransferReading(TransferKind Kind, long Bytes, long BytesPerSecond, long? TotalBytes)
{
    /// <summary>The estimated seconds until the end, or null if the size is unknown or nothing arrives.</summary>
    public long? SecondsLeft => BytesPerSecond == 0 ? null : (TotalBytes - Bytes + BytesPerSecond - 1) / BytesPerSecond;

    /// <summary>The name of the kind in the administration API.</summary>
    public string Name => Kind switch
    {
        TransferKind.Consistent => "consistent",
        TransferKind.Buckets => "buckets",
        _ => "missed_writes",
    };
}
