using System.Diagnostics;
using System.Globalization;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks.Watching;

/// <summary>A watch that records when each key was first and last reported. Keys end in a dash and an index.</summary>
internal sealed class Watcher : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long[] _first, _last;
    private readonly Task _reading;

    public Watcher(IDynamoClient client, string bucket, string prefix, int keys)
    {
        (_first, _last) = (new long[keys], new long[keys]);
        _reading = Read(client, bucket, prefix);
    }

    /// <summary>The number of change events received.</summary>
    public long Events { get; private set; }

    /// <summary>The number of resets received.</summary>
    public int Resets { get; private set; }

    /// <summary>Waits until the watch has started, and throws if it was rejected.</summary>
    public async Task WhenStarted() => await await Task.WhenAny(_started.Task, _reading);

    /// <summary>Returns the <see cref="Stopwatch"/> timestamp of a key's first event, or 0 if there was none.</summary>
    public long FirstEventAt(int key) => Volatile.Read(ref _first[key]);

    /// <summary>Returns the <see cref="Stopwatch"/> timestamp of a key's last event, or 0 if there was none.</summary>
    public long LastEventAt(int key) => Volatile.Read(ref _last[key]);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reading;
        _stop.Dispose();
    }

    private async Task Read(IDynamoClient client, string bucket, string prefix)
    {
        try
        {
            await foreach (var change in client.WatchAsync(bucket, prefix, cancellationToken: _stop.Token))
            {
                if (change.Kind == WatchEventKind.Changed) Record(change.KeyBytes.Span);
                else if (change.Kind == WatchEventKind.Reset) Resets++;
                else _started.SetResult();
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // A watch ends only by cancellation.
        }
    }

    private void Record(ReadOnlySpan<byte> name)
    {
        var key = int.Parse(name[(name.LastIndexOf((byte)'-') + 1)..], CultureInfo.InvariantCulture);
        var now = Stopwatch.GetTimestamp();
        if (_first[key] == 0) Volatile.Write(ref _first[key], now);
        Volatile.Write(ref _last[key], now);
        Events++;
    }
}
