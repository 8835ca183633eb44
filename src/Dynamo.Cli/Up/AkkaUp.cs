namespace Dynamo.Cli.Up;

/// <summary>Starts node processes on this machine, monitors them, and stops them together.</summary>
internal sealed class AkkaUp(string program, UpOptions options, UpOutput output) : IAsyncDisposable
{
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(2);

    // Allows ten seconds for in-flight requests, plus time to close the store.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);

    private readonly List<(string Name, Uri Url, NodeProcess Process)> _nodes = [];
    private readonly List<Task> _reports = [];

    private IEnumerable<(string Name, string Url)> DynamoDbEndpoints =>
        from index in options.IndexesToStart
        let port = options.DynamoDbPort(index)
        where port is not null
        select (options.Names[index], $"http://127.0.0.1:{port}");

    /// <summary>Runs the cluster until a stop is requested or its last node has exited.</summary>
    /// <returns>The exit code: success if a stop was requested and every remaining node stopped cleanly.</returns>
    /// <exception cref="CommandFailure">A node cannot be started.</exception>
    public async Task<int> Run(CancellationToken stop)
    {
        foreach (var index in options.IndexesToStart) Start(new NodeLaunch(program, options, index), stop);
        var ready = await WaitUntilReady(stop);
        if (ready)
        {
            output.Ready(
                "akka", options, [.. _nodes.Select(n => (n.Name, n.Url, n.Process.Id))],
                [.. DynamoDbEndpoints.Select(static node => node.Url)]);
            if (options.UnjoinedNodes is { Count: > 0 } newcomers)
                output.PrintError(
                    $"{string.Join(" and ", newcomers)} {(newcomers.Count == 1 ? "is not a member" : "are not members")} yet. To add {(newcomers.Count == 1 ? "it" : "them")}: "
                    + $"{string.Join(", ", newcomers.Select(static name => $"'dynamo cluster join {name}'"))}, then 'dynamo cluster commit --wait'.");
            var allEnded = Task.WhenAll(_nodes.Select(n => n.Process.Exited));
            await Task.WhenAny(allEnded, Task.Delay(Timeout.InfiniteTimeSpan, Time, stop));
            if (allEnded.IsCompleted && !stop.IsCancellationRequested) output.PrintError("Every node has exited.");
        }

        var stopRequested = stop.IsCancellationRequested;
        var clean = await StopAll();
        return stopRequested && clean ? ExitCode.Success : ExitCode.Failure;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (_, _, process) in _nodes) await process.DisposeAsync();
    }

    private void Start(NodeLaunch launch, CancellationToken stop)
    {
        var process = NodeProcess.Start(launch, output.PrintError);
        _nodes.Add((launch.Name, options.Url(launch.Index), process));
        _reports.Add(Report());

        // If one node exits, report it and keep the others running.
        async Task Report()
        {
            var code = await process.Exited;
            var isExpected = stop.IsCancellationRequested || process.IsStopping;
            if (code != 0 || !isExpected) output.PrintError($"{launch.Name} exited with code {code}.");
        }
    }

    private async Task<bool> WaitUntilReady(CancellationToken stop)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var readiness = new Readiness([.. _nodes.Select(static n => (n.Name, n.Url))], options.UnjoinedNodes)
        {
            DynamoDb = DynamoDbEndpoints.ToDictionary(static node => node.Name, static node => new Uri(node.Url)),
            IsNewCluster = options.Existing is null,
        };
        var ready = readiness.Wait(waiting.Token);
        var (stallDetector, began, isStalled) = (new StartupStallDetector(StallTimeout), Time.GetTimestamp(), false);
        // If a node exits during startup, the cluster can never become ready.
        List<Task> ends = [ready, .. _nodes.Select(n => n.Process.Exited)];
        Task first;
        while (!ends.Contains(first = await Task.WhenAny([.. ends, Task.Delay(ProgressInterval, Time, stop)]))
            && !stop.IsCancellationRequested && !isStalled)
        {
            isStalled = stallDetector.IsStalled(
                Time.GetElapsedTime(began), readiness.Missing, ProcessorTime(readiness.Unresponsive));
            if (!isStalled) output.PrintError($"Still waiting: {readiness.Missing}.");
        }

        await waiting.CancelAsync();
        if (first == ready && ready.IsCompletedSuccessfully) return true;
        if (!stop.IsCancellationRequested)
            output.PrintError(isStalled
                ? $"No progress for {StallTimeout.TotalMinutes:0} minutes: {readiness.Missing}. Stopping the nodes; their logs are in {options.Data}."
                : $"The cluster did not start; the nodes' logs are in {options.Data}.");
        return false;
    }

    private TimeSpan ProcessorTime(IReadOnlyList<string> names) =>
        _nodes.Where(n => names.Contains(n.Name)).Aggregate(TimeSpan.Zero, static (sum, n) => sum + n.Process.ProcessorTime);

    // Nodes that exited earlier have already been reported, and do not affect the result.
    private async Task<bool> StopAll()
    {
        var running = _nodes.Where(n => !n.Process.Exited.IsCompleted).ToList();
        var codes = await Task.WhenAll(running.Select(async n => (n.Name, Code: await n.Process.Stop(StopTimeout))));
        await Task.WhenAll(_reports);
        foreach (var (name, _) in codes.Where(c => c.Code is null))
            output.PrintError($"{name} did not stop within {StopTimeout.TotalSeconds:0} seconds and was killed.");
        return codes.All(c => c.Code == 0);
    }
}
