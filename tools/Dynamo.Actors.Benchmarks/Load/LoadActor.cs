using System.Diagnostics;
using Akka.Actor;
using Dynamo.Cli.Bench;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>The base class of load generators. Subclasses send the requests and parse the responses.</summary>
/// <remarks>
/// In a closed loop, each operation starts when another ends. In an open loop, operations start on a schedule and
/// latency counts from the scheduled time, which avoids coordinated omission. An operation is attributed to the
/// interval in which it began.
/// </remarks>
internal abstract class LoadActor(LoadPlan plan, string program, TaskCompletionSource<LoadReport> done)
    : UntypedActor, IWithTimers
{
    private const int MostTries = 2_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);
    private readonly Random _random = new(plan.Seed);
    private readonly BenchKeyDistribution _keys = BenchKeyDistribution.Of(plan.KeyChoice, plan.Keys);
    private readonly List<Operation> _slots = [];
    private readonly Stack<Operation> _free = [];
    private readonly LoadTally _measured = new(), _apart = new(), _warmingUp = new();
    private readonly LoadTimes _times = new(plan);
    private readonly CancellationTokenSource _stopped = new();
    private TimeSpan _processorAtBegin;
    private double? _loadSeconds;
    private long _loaded, _scheduled;
    private int _tries;
    private bool _isLoading, _isMeasuring;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The payload, with varied bytes so that it cannot be compressed.</summary>
    protected byte[] Value { get; } = MakeValue(plan.ValueBytes);

    /// <summary>A key's name.</summary>
    internal static string NameOf(long key) => $"k{key}";

    /// <summary>Returns the operation with the number that a response carries.</summary>
    protected Operation At(ulong number) => _slots[(int)number];

    /// <summary>Sends the operation's current request.</summary>
    protected abstract void Send(Operation operation);

    /// <summary>Handles every message that the base class does not, such as responses.</summary>
    protected abstract void OnResponse(object message);

    protected override void PreStart()
    {
        if (plan.Loads) BeginLoading();
        else BeginDriving();
    }

    protected override void PostStop() => _stopped.Cancel();

    // Any exception ends the measurement, because a restarted actor would produce invalid results.
    protected override void PreRestart(Exception reason, object message)
    {
        _stopped.Cancel();
        done.TrySetException(reason);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Due:
                BeginDue();
                break;
            case Again again:
                Send(again.Operation);
                break;
            case GiveUp giveUp:
                if (giveUp.WhenLoading == _isLoading) End();
                break;
            default:
                OnResponse(message);
                break;
        }
    }

    /// <summary>Records the response to an operation's request. <paramref name="error"/> is null on success.</summary>
    protected void Ended(Operation operation, string? error)
    {
        if (_isLoading)
        {
            Loaded(operation, error);
            return;
        }

        if (error is null && operation is { Step: BenchOperation.ReadThenPut, IsPut: false })
        {
            operation.IsPut = true;
            Send(operation);
            return;
        }

        var now = Stopwatch.GetTimestamp();
        // Tally warm-up operations too, so that this code is JIT-compiled before the measurement begins.
        var tally = _times.IsApart(operation.Began) ? _apart : _times.IsMeasured(operation.Began) ? _measured : _warmingUp;
        if (error is null) tally.Record(operation.Step, Stopwatch.GetElapsedTime(operation.Began, now));
        else tally.Fail(error);

        _free.Push(operation);
        if (plan.Rate == 0 && now < _times.End) Begin(now);
        else if (_free.Count == _slots.Count && IsOver(now)) End();
    }

    private void BeginLoading()
    {
        _isLoading = true;
        _times.Start();
        Alarm(plan.PreloadTimeout, new GiveUp(WhenLoading: true));
        for (var i = 0; i < plan.InFlight; i++) _free.Push(Place());
        while (_free.Count > 0 && _loaded < plan.Keys) Load(_free.Pop());
    }

    private void Load(Operation operation)
    {
        (operation.Key, operation.Step, operation.IsPut) = (_loaded++, BenchOperation.Put, true);
        Send(operation);
    }

    // A failed preload write is retried after a delay.
    private void Loaded(Operation operation, string? error)
    {
        // The retry limit applies to consecutive failures, so that it does not depend on the key count.
        if (error is null) _tries = 0;
        if (error is not null && ++_tries < MostTries) Alarm(Pause, new Again(operation));
        else if (error is not null) done.TrySetException(new InvalidOperationException($"Keys could not be stored: {error}"));
        else if (_loaded < plan.Keys) Load(operation);
        else _free.Push(operation);
        if (_free.Count != _slots.Count) return;
        _loadSeconds = Math.Round(_times.Elapsed.TotalSeconds, 3);
        _isLoading = false;
        BeginDriving();
    }

    private void BeginDriving()
    {
        _times.Start();
        Alarm(plan.WarmUp + plan.Length + MaxWait, new GiveUp(WhenLoading: false));
        if (plan.Rate > 0)
        {
            var self = Self;
            new Thread(() => _times.Tick(() => self.Tell(Due.Instance, ActorRefs.NoSender), _stopped.Token)) { IsBackground = true, Name = "arrivals" }.Start();
            return;
        }

        var now = Stopwatch.GetTimestamp();
        for (var i = 0; i < plan.InFlight; i++) Begin(now);
    }

    private void BeginDue()
    {
        var now = Stopwatch.GetTimestamp();
        for (; _times.DueAt(_scheduled) is var due && due <= now && due < _times.End; _scheduled++) Begin(due);
        if (_free.Count == _slots.Count && IsOver(now)) End();
    }

    private void Begin(long at)
    {
        if (!_isMeasuring && _times.IsMeasured(at))
        {
            _isMeasuring = true;
            _processorAtBegin = Environment.CpuUsage.TotalTime;
            Console.WriteLine("measuring");
        }

        var operation = _free.Count > 0 ? _free.Pop() : Place();
        (operation.Began, operation.Key, operation.Step) = (at, _keys.Next(_random), plan.Mix.Next(_random));
        (operation.IsPut, operation.Context) = (operation.Step == BenchOperation.Put, default);
        Send(operation);
    }

    private bool IsOver(long now) => plan.Rate == 0 ? now >= _times.End : _times.DueAt(_scheduled) >= _times.End;

    private void End()
    {
        var processor = Environment.CpuUsage.TotalTime - _processorAtBegin;
        if (_isLoading)
            done.TrySetException(new TimeoutException($"Only {_loaded} of {plan.Keys} keys were written in {plan.PreloadTimeout.TotalMinutes:0} minutes."));
        if (_slots.Count - _free.Count is var lost and > 0) _measured.Fail("no answer", lost);
        var apart = plan.Apart is { } span ? span.To - span.From : TimeSpan.Zero;
        done.TrySetResult(new LoadReport(
            program, plan.Mix.Name, plan.KeyChoice, plan.Keys, plan.ValueBytes,
            plan.Rate == 0 ? plan.InFlight : null, plan.Rate == 0 ? null : plan.Rate,
            _measured.Over(plan.Length - apart), plan.Apart is null ? null : _apart.Over(apart), Math.Round(processor.TotalSeconds, 3), _loadSeconds));
        Context.Stop(Self);
    }

    private Operation Place()
    {
        var place = new Operation((ulong)_slots.Count);
        _slots.Add(place);
        return place;
    }

    private void Alarm(TimeSpan after, object message) => Timers.StartSingleTimer(message, message, after);

    private static byte[] MakeValue(int bytes)
    {
        var value = new byte[bytes];
        new Random(bytes).NextBytes(value);
        return value;
    }

    private sealed class Due
    {
        public static readonly Due Instance = new();
    }

    private sealed record Again(Operation Operation);

    private sealed record GiveUp(bool WhenLoading);
}
