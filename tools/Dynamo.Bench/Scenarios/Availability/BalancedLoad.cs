using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Dynamo.Chaos.Beds;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>
/// An open loop of gets and puts on uniformly random items, round-robin over the nodes that pass their health check.
/// Failed requests are not retried.
/// </summary>
internal sealed partial class BalancedLoad(HttpWorkload workload, Uri[] nodes, int items) : IAsyncDisposable
{
    public const int NoNode = -1;
    private const int MaxErrorLength = 200;
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SetupTimeout = TimeSpan.FromMinutes(2);
    private readonly HttpClient _requests = Client(timeoutSeconds: 30), _checks = Client(timeoutSeconds: 2);
    private readonly bool[] _isHealthy = new bool[nodes.Length];
    private readonly List<Task> _loops = [];
    private volatile EventRecord? _record;
    private volatile int _avoided = NoNode, _killed = NoNode, _watched;
    private volatile bool _isStopping;
    private int _lastNode;

    public int PerSecond { get; init; } = 500;

    /// <summary>The fraction of the requests that are gets.</summary>
    public double GetShare { get; init; } = 0.5;

    /// <summary>Sends a request of the setup until it succeeds.</summary>
    public async Task Prepare(Func<HttpRequestMessage> request, CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        while (await Send(_requests, request(), body => !workload.IsPartial(body)) is { } error)
        {
            if (Stopwatch.GetElapsedTime(began) > SetupTimeout) throw new BenchException($"The setup failed: {error}");
            await Task.Delay(CheckInterval, cancel);
        }
    }

    /// <summary>Writes all items through the initial members, and then starts the load on them.</summary>
    public async Task Start(int members, CancellationToken cancel)
    {
        await Fill(members, cancel);
        Begin(members);
    }

    /// <summary>Writes all items through the initial members.</summary>
    public Task Fill(int members, CancellationToken cancel) =>
        Parallel.ForEachAsync(
            Enumerable.Range(0, items).Chunk(workload.Batches.Items).Index(),
            new ParallelOptions { MaxDegreeOfParallelism = workload.Batches.InFlight, CancellationToken = cancel },
            async (batch, token) =>
                await Prepare(() => workload.PutBatch(nodes[batch.Index % members], batch.Item), token));

    /// <summary>Starts the load on the initial members.</summary>
    public void Begin(int members)
    {
        while (_watched < members) AddNode();
        _loops.Add(Task.Factory.StartNew(
            Pace, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));
    }

    /// <summary>Starts checking the health of the next node.</summary>
    public void AddNode() => _loops.Add(CheckHealth(_watched++));

    /// <summary>Sends no requests to a node, whatever its health. <see cref="NoNode"/> ends that.</summary>
    public void Avoid(int node) => _avoided = node;

    /// <summary>Counts a node's failures separately until its health check recovers.</summary>
    public void MarkKilled(int node) => _killed = node;

    public bool IsHealthy(int node) => Volatile.Read(ref _isHealthy[node]) && node != _killed;

    public void Note(int node, string step) => _record?.Note(DateTime.UtcNow, $"{Testbed.NameOf(node)} {step}");

    /// <summary>Records the requests that are scheduled during an event, and waits for their outcomes.</summary>
    public async Task<EventRecord> Record(Func<Task> during, CancellationToken cancel)
    {
        var record = _record = new EventRecord();
        await during();
        _record = null;
        do await Task.Delay(CheckInterval, cancel);
        while (record.HasRequestsInFlight);
        return record;
    }

    /// <summary>Ends the load and the health checks.</summary>
    public Task Stop()
    {
        _isStopping = true;
        return Task.WhenAll(_loops);
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        _requests.Dispose();
        _checks.Dispose();
    }

    public static HttpClient Client(int timeoutSeconds) =>
        new(new SocketsHttpHandler { UseProxy = false, UseCookies = false, AllowAutoRedirect = false })
        {
            Timeout = TimeSpan.FromSeconds(timeoutSeconds),
        };

    /// <summary>Returns a request's error, or null on success.</summary>
    public static async Task<string?> Send(HttpClient http, HttpRequestMessage request, Func<byte[], bool>? isComplete)
    {
        try
        {
            using var response = await http.SendAsync(request);
            var body = await response.Content.ReadAsByteArrayAsync();
            if (response.IsSuccessStatusCode) return isComplete?.Invoke(body) is false ? "items are missing" : null;
            var text = Noise().Replace(Encoding.UTF8.GetString(body), "").ReplaceLineEndings(" ").Trim();
            return $"{(int)response.StatusCode} {text[..Math.Min(text.Length, MaxErrorLength)]}";
        }
        catch (HttpRequestException fault)
        {
            return fault.GetBaseException().Message;
        }
        catch (OperationCanceledException)
        {
            return "client timeout";
        }
        finally
        {
            request.Dispose();
        }
    }

    // JSON syntax, and the keys and numbers that would put each error in a group of its own.
    [GeneratedRegex("""__type[^#]*#|["{}]|\bk\d+|\d{2,}""")]
    private static partial Regex Noise();

    private async Task CheckHealth(int node)
    {
        using var timer = new PeriodicTimer(CheckInterval);
        var address = new Uri(nodes[node], workload.HealthPath);
        while (await timer.WaitForNextTickAsync() && !_isStopping)
        {
            var error = await Send(_checks, new HttpRequestMessage(HttpMethod.Get, address), isComplete: null);
            var isHealthy = error is null;
            if (isHealthy == _isHealthy[node]) continue;
            if (isHealthy && node == _killed) _killed = NoNode;
            Volatile.Write(ref _isHealthy[node], isHealthy);
            Note(node, isHealthy ? "is healthy" : $"is unhealthy: {error}");
        }
    }

    private void Pace()
    {
        var interval = Stopwatch.Frequency / PerSecond;
        for (var due = Stopwatch.GetTimestamp(); !_isStopping; due += interval)
        {
            var early = -Stopwatch.GetElapsedTime(due).TotalMilliseconds;
            if (early > 0) Thread.Sleep((int)Math.Ceiling(early));
            _ = Request(NextNode(), due, _record);
        }
    }

    // If no node is healthy, all are used: etcd's members all fail their checks during an election.
    private int NextNode()
    {
        for (var tried = 0; ; tried++)
        {
            _lastNode = (_lastNode + 1) % _watched;
            if (_lastNode != _avoided && (_isHealthy[_lastNode] || tried >= _watched)) return _lastNode;
        }
    }

    private async Task Request(int node, long due, EventRecord? record)
    {
        record?.Begin();
        var lag = Stopwatch.GetElapsedTime(due);
        var dueAt = DateTime.UtcNow - lag;
        var (item, isGet) = (Random.Shared.Next(items), Random.Shared.NextDouble() < GetShare);
        var error = isGet
            ? await Send(_requests, workload.Get(nodes[node], item), HttpWorkload.HasItem)
            : await Send(_requests, workload.Put(nodes[node], item), isComplete: null);
        if (error is not null) error = $"[{Testbed.NameOf(node)} {(isGet ? "get" : "put")}: {error}]";
        record?.End(new(dueAt, lag, Stopwatch.GetElapsedTime(due), error, error is not null && node == _killed));
    }
}
