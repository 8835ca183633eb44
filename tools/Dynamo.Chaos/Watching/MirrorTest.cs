using System.Diagnostics;
using Dynamo.Core;

namespace Dynamo.Chaos.Watching;

/// <summary>Writes to a watched bucket during the faults, and then compares its mirror with the store.</summary>
/// <remarks>
/// Each key is written only for a few seconds. Otherwise a later event would repair the effect of a lost one.
/// </remarks>
internal sealed class MirrorTest(WatchedBucket bucket) : IDisposable
{
    private const int Writers = 3, ActiveKeys = 16, WritesPerKey = 6, MaxTtlSeconds = 3, MaxPauseMilliseconds = 200;
    private const int MaxFindings = 10;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private readonly CancellationTokenSource _stopWriters = new(), _stopMirror = new();
    private Task _writing = Task.CompletedTask, _mirroring = Task.CompletedTask;
    private long _writes, _lasting, _expiring, _deletes;

    public HttpMirror Mirror { get; } = new(bucket);

    /// <summary>Whether the mirror has received events, and every kind of write has succeeded.</summary>
    public bool IsConclusive => Mirror.Changes > 0 && _lasting > 0 && _expiring > 0 && _deletes > 0;

    /// <summary>Enables the watch, and starts the mirror and the writers.</summary>
    public async Task Start(ulong seed, CancellationToken cancel)
    {
        await bucket.Enable(cancel);
        _mirroring = Mirror.Run(_stopMirror.Token);
        _writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(i => Write(new Prng(seed + (ulong)i))));
    }

    public async Task StopWriting()
    {
        await _stopWriters.CancelAsync();
        await _writing;
    }

    /// <summary>Waits for the mirror to equal the store, after the faults have healed. Returns the findings.</summary>
    public async Task<List<string>> Check(TimeSpan timeout, Action<string> log, CancellationToken cancel)
    {
        var waited = Stopwatch.StartNew();
        List<string> differences;
        do
        {
            // The store is not read while an expiry is outstanding, because a read can itself discard the value.
            while (Expiring().Any() && waited.Elapsed < timeout) await Task.Delay(PollInterval, cancel);
            var overdue = Expiring().ToList();
            differences = await Differences(cancel);
            differences.AddRange(overdue.Union(Expiring()).Select(static key => $"the expiry of {key} is missing"));
            if (differences.Count > 0) await Task.Delay(PollInterval, cancel);
        }
        while (differences.Count > 0 && waited.Elapsed < timeout);

        await _stopMirror.CancelAsync();
        await _mirroring;
        List<string> findings = [.. differences];
        if (Mirror.Rejection is { } rejection) findings.Insert(0, $"a node rejected the watch: {rejection.Trim()}");
        if (!IsConclusive) findings.Add("the check is inconclusive without events, puts, expiring puts and deletes");
        log($"watch      {bucket.Path}: {_lasting} puts, {_expiring} expiring puts, {_deletes} deletes; "
            + $"{Mirror.Changes} events, {Mirror.Resets} resets, {Mirror.Reconnects} reconnects; "
            + $"{Mirror.Values.Count} keys mirrored, {differences.Count} differ");
        return [.. findings.Take(MaxFindings).Select(finding => $"Watch on {bucket.Path}: {finding}.")];
    }

    public void Dispose()
    {
        _stopWriters.Cancel();
        _stopMirror.Cancel();
        bucket.Dispose();
        _stopWriters.Dispose();
        _stopMirror.Dispose();
    }

    private IEnumerable<string> Expiring() => Mirror.Values
        .Where(static entry => entry.Value.Contains(WatchedBucket.ExpiringSuffix, StringComparison.Ordinal))
        .Select(static entry => entry.Key);

    // Reads every key that may have been written, so that the result does not depend on a listing.
    private async Task<List<string>> Differences(CancellationToken cancel)
    {
        var differences = new List<string>();
        for (var number = 0L; number < (_writes / WritesPerKey) + ActiveKeys; number++)
        {
            cancel.ThrowIfCancellationRequested();
            var key = KeyName(number);
            var stored = await bucket.Read((int)(number % bucket.Nodes), key);
            var mirrored = Mirror.Values.GetValueOrDefault(key, "");
            if (stored is null) differences.Add($"{key} cannot be read");
            else if (stored != mirrored) differences.Add($"{key} is [{stored}], but [{mirrored}] in the mirror");
        }

        return differences;
    }

    private async Task Write(Prng random)
    {
        while (!_stopWriters.IsCancellationRequested)
        {
            var number = Interlocked.Increment(ref _writes);
            var (node, key) = (random.Below(bucket.Nodes), KeyName((number / WritesPerKey) + random.Below(ActiveKeys)));
            switch (random.Below(4))
            {
                case 0:
                    if (await bucket.Delete(node, key)) Interlocked.Increment(ref _deletes);
                    break;
                case 1:
                    if (await bucket.Put(node, key, number, 1 + random.Below(MaxTtlSeconds)))
                        Interlocked.Increment(ref _expiring);
                    break;
                default:
                    if (await bucket.Put(node, key, number, ttlSeconds: 0)) Interlocked.Increment(ref _lasting);
                    break;
            }

            await Task.Delay(random.Below(MaxPauseMilliseconds));
        }
    }

    private static string KeyName(long number) => $"k{number}";
}
