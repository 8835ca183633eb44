using Dynamo.Chaos.Beds;

namespace Dynamo.Bench.Loads;

/// <summary>
/// An open loop of gets and puts on uniformly random items, round-robin over the nodes that pass their health check.
/// Failed requests are not retried.
/// </summary>
internal sealed class BalancedLoad(HttpWorkload workload, Uri[] nodes, int items) : IAsyncDisposable
{
    public const int NoNode = -1;
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);
    private readonly HttpCalls _requests = new(nodes, default), _checks = new(nodes, default, timeoutSeconds: 2);
    private readonly TaskCompletionSource _stop = new();
    private readonly bool[] _isHealthy = new bool[nodes.Length];
    private readonly List<Task> _loops = [];
    private volatile EventRecord? _record;
    private volatile int _avoided = NoNode, _killed = NoNode, _watched;
    private int _lastNode;

    public int PerSecond { get; init; } = 500;

    /// <summary>The fraction of the requests that are gets.</summary>
    public double GetShare { get; init; } = 0.5;

    /// <summary>Starts the load on the initial members.</summary>
    public BalancedLoad Begin(int members)
    {
        while (_watched < members) AddNode();
        _loops.Add(Loop.Open(PerSecond, _stop.Task, (_, due) => _record?.Add(Request(due)) ?? (Task)Request(due)));
        return this;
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
        _stop.TrySetResult();
        return Task.WhenAll(_loops);
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        _requests.Dispose();
        _checks.Dispose();
    }

    private async Task CheckHealth(int node)
    {
        using var timer = new PeriodicTimer(CheckInterval);
        var address = new Uri(nodes[node], workload.HealthPath);
        while (await timer.WaitForNextTickAsync() && !_stop.Task.IsCompleted)
        {
            var error = await _checks.Send(new HttpRequestMessage(HttpMethod.Get, address));
            var isHealthy = error is null;
            if (isHealthy == _isHealthy[node]) continue;
            if (isHealthy && node == _killed) _killed = NoNode;
            Volatile.Write(ref _isHealthy[node], isHealthy);
            Note(node, isHealthy ? "is healthy" : $"is unhealthy: {error}");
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

    private async Task<RequestOutcome> Request(long due)
    {
        var (node, isGet) = (NextNode(), Random.Shared.NextDouble() < GetShare);
        var outcome = await RequestOutcome.Of(
            () => workload.Send(_requests, nodes[node], Random.Shared.Next(items), isGet), due);
        if (outcome.Error is null) return outcome;
        var error = $"[{Testbed.NameOf(node)} {(isGet ? "get" : "put")}: {outcome.Error}]";
        return outcome with { Error = error, HitKilledNode = node == _killed };
    }
}
