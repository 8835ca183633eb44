using System.Collections.Concurrent;
using System.Net;

namespace Dynamo.Chaos.Watching;

/// <summary>A copy of a bucket that is fed only by its event stream, and moves to the next node on failure.</summary>
internal sealed class HttpMirror(WatchedBucket bucket)
{
    // An idle stream has a keep-alive every five seconds.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(8), RetryDelay = TimeSpan.FromMilliseconds(50);
    private string? _cursor;
    private int _streamNode, _readNode;

    /// <summary>The siblings of each key that exists.</summary>
    public ConcurrentDictionary<string, string> Values { get; } = new(StringComparer.Ordinal);

    public int Changes { get; private set; }

    public int Resets { get; private set; }

    public int Reconnects { get; private set; }

    /// <summary>The first rejection of the watch, which no fault explains; null if there was none.</summary>
    public string? Rejection { get; private set; }

    /// <summary>Follows the bucket until it is stopped.</summary>
    public async Task Run(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await Follow(stop);
            }
            catch (Exception error) when (error is HttpRequestException or OperationCanceledException or IOException)
            {
                // The next node resumes from the cursor.
            }

            if (stop.IsCancellationRequested) return;
            Reconnects++;
            _streamNode = (_streamNode + 1) % bucket.Nodes;
            await Task.Delay(RetryDelay, CancellationToken.None);
        }
    }

    private async Task Follow(CancellationToken stop)
    {
        using var response = await bucket.Watch(_streamNode, _cursor, stop);
        if (response.StatusCode == HttpStatusCode.BadRequest)
            Rejection ??= await response.Content.ReadAsStringAsync(stop);
        response.EnsureSuccessStatusCode();
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(stop));
        var fields = new Dictionary<string, string>(StringComparer.Ordinal);
        while (await ReadLine(reader, stop) is { } line)
        {
            if (line.Split(": ", 2) is [var name, var value]) fields[name] = value;
            if (line.Length > 0) continue;
            if (!await Handle(fields.GetValueOrDefault("event"), fields.GetValueOrDefault("data", ""), stop)) return;
            _cursor = fields.GetValueOrDefault("id") ?? _cursor;
            fields.Clear();
        }
    }

    private static async Task<string?> ReadLine(StreamReader reader, CancellationToken stop)
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(stop);
        idle.CancelAfter(IdleTimeout);
        return await reader.ReadLineAsync(idle.Token);
    }

    // Returns false if the node cannot continue the stream.
    private async Task<bool> Handle(string? type, string data, CancellationToken stop)
    {
        switch (type)
        {
            case "started" or "reset":
                if (type == "reset") Resets++;
                var keys = await Retry(bucket.List, stop);
                Values.Clear();
                await Refresh(keys, stop);
                break;
            case "changed":
                var changed = WatchedBucket.KeysOf(data);
                Changes += changed.Count;
                await Refresh(changed, stop);
                break;
            case "rejected":
                Rejection ??= data;
                break;
        }

        return type is not ("rejected" or "unavailable");
    }

    private async Task Refresh(List<string> keys, CancellationToken stop)
    {
        foreach (var key in keys)
        {
            var siblings = await Retry(node => bucket.Read(node, key), stop);
            if (siblings.Length == 0) Values.TryRemove(key, out _);
            else Values[key] = siblings;
        }
    }

    private async Task<T> Retry<T>(Func<int, Task<T?>> request, CancellationToken stop)
        where T : class
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            if (await request(_readNode) is { } result) return result;
            _readNode = (_readNode + 1) % bucket.Nodes;
            await Task.Delay(RetryDelay, stop);
        }
    }
}
