using System.Diagnostics;
using System.Threading.Channels;

namespace Dynamo.Cli.Bench;

/// <summary>The parameters of a benchmark run.</summary>
internal sealed record BenchPlan
{
    /// <summary>The proportions of reads and writes.</summary>
    public required Mix Mix { get; init; }

    /// <summary>One of <see cref="BenchKeyDistribution.Names"/>.</summary>
    public required string Keys { get; init; }

    /// <summary>The number of keys, 1 or more.</summary>
    public required long KeyCount { get; init; }

    /// <summary>Clients of a closed loop, or the connections that an open loop may use, 1 or more.</summary>
    public required int Clients { get; init; }

    /// <summary>The timeout of an operation.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>The phases, in order.</summary>
    public required IReadOnlyList<BenchPhase> Phases { get; init; }
}

/// <summary>Generates the load that a plan describes.</summary>
/// <remarks>
/// An open loop starts operations on schedule, whether or not earlier ones have completed, and measures latency from
/// the scheduled time, including any wait for a connection. Otherwise a stalled cluster would receive few requests
/// and appear fast (coordinated omission).
/// </remarks>
internal sealed class BenchRun(IBenchTarget target, BenchPlan plan)
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);
    private readonly Channel<Arrival> _arrivals = Channel.CreateUnbounded<Arrival>(
        new UnboundedChannelOptions { SingleWriter = true });

    private readonly List<IBenchConnection> _connections = [];
    private readonly List<Tally> _seconds = [];
    private long _startedAt;

    /// <summary>The operations completed in each second of the run, including the warm-up.</summary>
    public IReadOnlyList<Tally> Seconds => _seconds;

    /// <summary>The average CPU usage of this process, in cores.</summary>
    public double OwnCpuCores { get; private set; }

    /// <summary>Runs the plan.</summary>
    /// <param name="onSecond">Called after each second with its number, its results and its phase.</param>
    /// <param name="cancel">Ends the run early.</param>
    public async Task Execute(Action<int, Tally, BenchPhase> onSecond, CancellationToken cancel)
    {
        var length = plan.Phases.Sum(static s => s.Length.TotalSeconds) + plan.Timeout.TotalSeconds;
        for (var i = 0; i <= (int)length + 2; i++) _seconds.Add(new Tally());
        for (var i = 0; i < plan.Clients; i++) _connections.Add(target.Connect(i));
        var cpuTime = Process.GetCurrentProcess().TotalProcessorTime;
        _startedAt = Stopwatch.GetTimestamp();
        var at = _startedAt;
        foreach (var phase in plan.Phases)
        {
            phase.Begin = at;
            at = phase.End;
        }

        // Clients run on the thread pool; only the open loop's scheduler needs a dedicated thread.
        var clients = plan.Phases[0].Rate > 0
            ? Task.Factory.StartNew(() => Task.WhenAll(ScheduleOpenLoop(cancel)), cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap()
            : Task.WhenAll(_connections.Select((c, i) => Task.Run(() => RunClosedLoop(c, i, cancel), cancel)));
        await Watch(clients, onSecond, cancel);
        OwnCpuCores = (Process.GetCurrentProcess().TotalProcessorTime - cpuTime) / Stopwatch.GetElapsedTime(_startedAt);
        foreach (var connection in _connections) connection.Dispose();
    }

    // Reports each second's results and times out slow operations.
    private async Task Watch(Task clients, Action<int, Tally, BenchPhase> onSecond, CancellationToken cancel)
    {
        for (var second = 0; ; second++)
        {
            // Task.Delay rounds down to whole milliseconds.
            var rest = TimeSpan.FromSeconds(second + 1) + Tick - Stopwatch.GetElapsedTime(_startedAt);
            var ended = await Task.WhenAny(clients, Task.Delay(rest > TimeSpan.Zero ? rest : TimeSpan.Zero, cancel)) == clients;
            onSecond(second, _seconds[Math.Min(second, _seconds.Count - 1)], PhaseAt(_startedAt + (second * Stopwatch.Frequency)));
            // If this loop has fallen behind, the clients may have ended several seconds later.
            if (ended && _seconds.Skip(second + 1).All(static later => later.All == 0)) break;
            var before = Stopwatch.GetTimestamp() - Ticks(plan.Timeout);
            foreach (var connection in _connections) connection.TimeOutIfStartedBefore(before);
        }

        await clients;
    }

    private async Task RunClosedLoop(IBenchConnection connection, int number, CancellationToken cancel)
    {
        var worker = new Worker(plan, number);
        var end = plan.Phases[^1].End;
        for (var now = Stopwatch.GetTimestamp(); now < end && !cancel.IsCancellationRequested; now = Stopwatch.GetTimestamp())
        {
            var outcome = await worker.Run(connection);
            Record(PhaseAt(now), now, outcome);
            // Back off after a failure or rejection, to avoid a busy loop.
            if (outcome is BenchOutcome.Failed or BenchOutcome.Refused) await Task.Delay(10, cancel);
        }
    }

    // Schedules an open loop's operations and returns the client tasks. A client is added only when an operation has
    // to queue, so their number tracks the actual concurrency.
    private List<Task> ScheduleOpenLoop(CancellationToken cancel)
    {
        List<Task> clients = [];
        foreach (var phase in plan.Phases)
        {
            var interval = Stopwatch.Frequency / phase.Rate;
            var count = (long)(phase.Length.TotalSeconds * phase.Rate);
            for (var next = 0L; next < count && !cancel.IsCancellationRequested;)
            {
                var now = Stopwatch.GetTimestamp();
                for (; next < count && phase.Begin + (long)(next * interval) <= now; next++)
                {
                    _arrivals.Writer.TryWrite(new Arrival(phase.Begin + (long)(next * interval), phase));
                    if (_arrivals.Reader.Count == 0 || clients.Count == _connections.Count) continue;
                    var number = clients.Count;
                    clients.Add(Task.Run(() => Serve(_connections[number], number, cancel), cancel));
                }

                Thread.Sleep(Tick);
            }
        }

        _arrivals.Writer.Complete();
        return clients;
    }

    // One client of an open loop. It uses ReadAsync because WaitToReadAsync would wake every waiting client.
    private async Task Serve(IBenchConnection connection, int number, CancellationToken cancel)
    {
        var worker = new Worker(plan, number);
        while (true)
        {
            Arrival arrival;
            try
            {
                arrival = await _arrivals.Reader.ReadAsync(cancel);
            }
            catch (ChannelClosedException)
            {
                return;
            }

            var isExpired = Stopwatch.GetElapsedTime(arrival.At) > plan.Timeout;
            var outcome = isExpired ? BenchOutcome.TimedOut : await worker.Run(connection);
            Record(arrival.Phase, arrival.At, outcome);
            if (outcome == BenchOutcome.Failed) await Task.Delay(10, cancel);
        }
    }

    private void Record(BenchPhase phase, long startedAt, BenchOutcome outcome)
    {
        var now = Stopwatch.GetTimestamp();
        var latency = Stopwatch.GetElapsedTime(startedAt, now);
        phase.Tally.Record(outcome, latency);
        var second = (int)((now - _startedAt) / Stopwatch.Frequency);
        _seconds[Math.Min(second, _seconds.Count - 1)].Record(outcome, latency);
    }

    private BenchPhase PhaseAt(long time) => plan.Phases.FirstOrDefault(s => time < s.End) ?? plan.Phases[^1];

    private static long Ticks(TimeSpan span) => (long)(span.TotalSeconds * Stopwatch.Frequency);

    // A scheduled operation: its start time as a Stopwatch timestamp, and its phase.
    private readonly record struct Arrival(long At, BenchPhase Phase);

    // Generates one connection's operations, from a fixed seed so that runs are repeatable.
    private sealed class Worker(BenchPlan plan, int number)
    {
        private readonly Random _random = new(number + 1);
        private readonly BenchKeyDistribution _keys = BenchKeyDistribution.Of(plan.Keys, plan.KeyCount);

        public async ValueTask<BenchOutcome> Run(IBenchConnection connection)
        {
            var key = _keys.Next(_random);
            switch (plan.Mix.Next(_random))
            {
                case BenchOperation.Get:
                    return await connection.Get(key);
                case BenchOperation.Put:
                    return await connection.Put(key, withContext: false);
                default:
                    var read = await connection.Get(key);
                    return read is BenchOutcome.Ok or BenchOutcome.NotFound ? await connection.Put(key, withContext: true) : read;
            }
        }
    }
}
