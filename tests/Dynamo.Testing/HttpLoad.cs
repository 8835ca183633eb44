using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;

namespace Dynamo.Testing;

/// <summary>A steady load of HTTP puts and gets that checks every get against the acknowledged writes.</summary>
/// <remarks>
/// Each key has one writer, which numbers its writes and sends the context of its last response. A get is stale if it
/// returns only numbers below the last one acknowledged before it began. Workers pause between requests so that they do
/// not starve the nodes of CPU.
/// </remarks>
public sealed class HttpLoad : IAsyncDisposable
{
    private static readonly TimeSpan RequestPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);
    private readonly HttpClient _http;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _workers = [];
    private readonly Dictionary<string, LoadKey> _keys;
    private readonly string _query;
    private IReadOnlyList<string> _urls;
    private LoadPhase _phase = new("");
    private volatile bool _isAtFullRate;

    /// <summary>Creates a load without starting it.</summary>
    /// <param name="bucket">The bucket to use.</param>
    /// <param name="keys">The number of keys.</param>
    /// <param name="urls">The nodes to send requests to.</param>
    /// <param name="query">The query string of every request, such as "w=1&amp;r=1"; empty for the bucket's
    /// defaults.</param>
    /// <param name="handler">A handler that adds a token or trusts a private CA; null for the default.</param>
    public HttpLoad(string bucket, int keys, IReadOnlyList<string> urls, string query = "", HttpMessageHandler? handler = null)
    {
        _http = new HttpClient(handler ?? new SocketsHttpHandler()) { Timeout = TimeSpan.FromSeconds(30) };
        Bucket = bucket;
        _urls = urls;
        _query = query.Length == 0 ? "" : "?" + query;
        _keys = Enumerable.Range(0, keys).Select(i => new LoadKey($"key{i:0000}")).ToDictionary(static k => k.Name);
    }

    public string Bucket { get; }

    /// <summary>Whether workers pause longer while responses are slow, except in <see cref="AtFullRate"/>.</summary>
    /// <remarks>On a slow machine, the load would otherwise take the CPU from the work that the test waits for.</remarks>
    public bool BacksOff { get; init; }

    public IEnumerable<string> Keys => _keys.Keys;

    /// <summary>The highest number acknowledged for a key; 0 when none was.</summary>
    public int Acknowledged(string key) => _keys[key].Acknowledged;

    /// <summary>How many keys have at least one acknowledged write.</summary>
    public int KeysWritten => _keys.Values.Count(static k => k.Acknowledged > 0);

    /// <summary>The live counters of the current phase.</summary>
    public LoadPhase Now => _phase;

    /// <summary>Starts the given number of workers.</summary>
    public void Start(int workers)
    {
        var shares = _keys.Values.Chunk((_keys.Count + workers - 1) / workers);
        _workers.AddRange(shares.Select((share, i) => Task.Run(() => Work(share, i))));
    }

    /// <summary>Suspends <see cref="BacksOff"/> until a task that waits for the load's progress has ended.</summary>
    public async Task AtFullRate(Task progress)
    {
        _isAtFullRate = true;
        await progress;
        _isAtFullRate = false;
    }

    /// <summary>Starts a new phase, optionally against other nodes, and returns the previous phase.</summary>
    public LoadPhase Switch(string phase, IReadOnlyList<string>? urls = null)
    {
        if (urls is not null) Volatile.Write(ref _urls, urls);
        return Interlocked.Exchange(ref _phase, new LoadPhase(phase)).Ended();
    }

    /// <summary>Stops the load and returns the last phase.</summary>
    public async Task<LoadPhase> Stop()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_workers);
        return _phase.Ended();
    }

    /// <summary>Reads a key and returns the write numbers of its siblings.</summary>
    public async Task<(HttpStatusCode Status, int[] Numbers, string Context)> Read(string url, string key, string query = "")
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{url}/buckets/{Bucket}/keys/{key}{query}");
        request.Headers.Accept.ParseAdd("multipart/mixed");
        request.Headers.Accept.ParseAdd("*/*;q=0.5");
        using var response = await _http.SendAsync(request);
        var body = await response.Content.ReadAsStringAsync();
        var context = response.Headers.TryGetValues("X-Riak-Vclock", out var values) ? values.First() : "";
        int[] numbers = response.StatusCode is HttpStatusCode.OK or HttpStatusCode.MultipleChoices
            ? [.. body.Split('\n').Select(static line => line.Trim()).Where(static line => line.StartsWith("n=", StringComparison.Ordinal))
                .Select(static line => int.Parse(line.AsSpan(2), CultureInfo.InvariantCulture))]
            : [];
        return (response.StatusCode, numbers, context);
    }

    /// <summary>Returns the write numbers in one node's local store, without contacting other replicas.</summary>
    public async Task<int[]> ReadLocal(string url, string key)
    {
        using var response = await _http.GetAsync(new Uri($"{url}/admin/local/{Bucket}/{key}"));
        if (!response.IsSuccessStatusCode) return [];
        using var json = JsonDocument.Parse(await response.Content.ReadAsStreamAsync());
        var numbers = new List<int>();
        if (json.RootElement.TryGetProperty("record", out var record) && record.ValueKind == JsonValueKind.Object)
            foreach (var sibling in record.GetProperty("siblings").EnumerateArray())
                if (sibling.TryGetProperty("value", out var value) && value.ValueKind == JsonValueKind.String)
                    numbers.Add(int.Parse(Encoding.UTF8.GetString(value.GetBytesFromBase64()).AsSpan(2), CultureInfo.InvariantCulture));
        return [.. numbers];
    }

    /// <summary>Gets the JSON of an admin endpoint.</summary>
    public async Task<JsonElement> Admin(string url, string path)
    {
        using var json = JsonDocument.Parse(await _http.GetStringAsync(new Uri(url + path)));
        return json.RootElement.Clone();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_workers);
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task Work(LoadKey[] share, int worker)
    {
        var random = new Random(worker);
        var puts = 0;
        while (!_stop.IsCancellationRequested)
        {
            // Puts take the keys in turn, so that few requests are enough to write them all.
            var isPut = random.Next(2) == 0;
            var key = share[isPut ? puts++ % share.Length : random.Next(share.Length)];
            var started = Stopwatch.GetTimestamp();
            var phase = _phase;
            var urls = Volatile.Read(ref _urls);
            var url = urls[random.Next(urls.Count)];
            try
            {
                if (isPut) await Put(url, key, phase);
                else await Get(url, key, phase);
            }
            catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException or IOException)
            {
                phase.Failures.Enqueue($"{url} {key.Name}: {fault.Message}");
            }

            var backoff = Stopwatch.GetElapsedTime(started) * 10;
            var isBackingOff = BacksOff && !_isAtFullRate && backoff > RequestPause;
            await Task.Delay(isBackingOff ? (backoff < MaxPause ? backoff : MaxPause) : RequestPause);
        }
    }

    private async Task Put(string url, LoadKey key, LoadPhase phase)
    {
        var number = ++key.Written;
        using var request = new HttpRequestMessage(HttpMethod.Put, $"{url}/buckets/{Bucket}/keys/{key.Name}{_query}")
        {
            Content = new StringContent($"n={number}\n", Encoding.UTF8, "text/plain"),
        };
        if (key.Context.Length > 0) request.Headers.Add("X-Riak-Vclock", key.Context);
        using var response = await _http.SendAsync(request);
        if (response.IsSuccessStatusCode)
        {
            key.Context = response.Headers.GetValues("X-Riak-Vclock").First();
            key.Acknowledged = number;
            Interlocked.Increment(ref phase.PutsField);
        }
        else
        {
            phase.Failures.Enqueue($"PUT {url} {key.Name}: {(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}");
        }
    }

    private async Task Get(string url, LoadKey key, LoadPhase phase)
    {
        var expected = key.Acknowledged;
        var (status, numbers, context) = await Read(url, key.Name, _query);
        if (status is not (HttpStatusCode.OK or HttpStatusCode.MultipleChoices or HttpStatusCode.NotFound))
        {
            phase.Failures.Enqueue($"GET {url} {key.Name}: {(int)status}");
            return;
        }

        Interlocked.Increment(ref phase.GetsField);
        if (numbers.Length > 0) Interlocked.Increment(ref phase.FoundField);
        else if (expected > 0) Interlocked.Increment(ref phase.NotFoundField);
        if (numbers.DefaultIfEmpty(0).Max() < expected)
            phase.Stale.Enqueue($"{url} {key.Name}: {expected} was acknowledged, [{string.Join(",", numbers)}] was read");
        else if (numbers.Length > 1) key.Context = context;
    }

    private sealed class LoadKey(string name)
    {
        public string Name { get; } = name;
        public int Written { get; set; }
        public int Acknowledged { get; set; }
        public string Context { get; set; } = "";
    }
}

/// <summary>The counters of one phase of a load.</summary>
public sealed class LoadPhase(string name)
{
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    internal int PutsField, GetsField, FoundField, NotFoundField;

    public string Name { get; } = name;

    public int Puts => PutsField;

    public int Gets => GetsField;

    /// <summary>Gets that showed a value.</summary>
    public int Found => FoundField;

    /// <summary>Gets that found nothing although a write had been acknowledged. They also count as stale.</summary>
    public int NotFound => NotFoundField;

    /// <summary>Requests without success, a line each.</summary>
    public ConcurrentQueue<string> Failures { get; } = new();

    /// <summary>Gets that missed an acknowledged write, a line each.</summary>
    public ConcurrentQueue<string> Stale { get; } = new();

    /// <summary>The number of successful requests.</summary>
    public int Done => Puts + Gets;

    /// <summary>Whether every request was answered, and no get missed what was acknowledged.</summary>
    public bool IsClean => Failures.IsEmpty && Stale.IsEmpty && NotFound == 0;

    internal LoadPhase Ended()
    {
        _watch.Stop();
        return this;
    }

    public override string ToString() =>
        $"{Name}: {_watch.Elapsed.TotalSeconds:0.0} s, {Puts} puts, {Gets} gets ({Found} values), {Failures.Count} failures, {NotFound} not found, {Stale.Count} stale"
        + string.Concat(Failures.Take(3).Concat(Stale.Take(3)).Select(static line => $"\n    {line}"));
}
