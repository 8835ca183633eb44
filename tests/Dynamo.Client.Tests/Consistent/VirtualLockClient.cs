using Dynamo.Core;
using Dynamo.Testing;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>A client process of a <see cref="VirtualCluster"/>: a clock, and a connection to a lock's key.</summary>
/// <remarks>Timers and responses run only in <see cref="Step"/>, so a process that is not stepped is paused.</remarks>
/// <param name="cluster">The cluster.</param>
/// <param name="key">The lock's key.</param>
/// <param name="random">The source of the nodes to use and of network delays.</param>
/// <param name="rate">The rate of this process's clock.</param>
/// <param name="usesAges">False for a client of version 0.4.0.</param>
internal sealed class VirtualLockClient(VirtualCluster cluster, Key key, Prng random, double rate, bool usesAges)
    : TimeProvider, ILockStore
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    private readonly Instant _started = cluster.Now;
    private readonly List<VirtualTimer> _timers = [];
    private readonly List<Func<bool>> _requests = [];

    /// <summary>Whether requests are sometimes delayed beyond their timeout.</summary>
    public bool HasSlowNetwork { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => ((cluster.Now - _started) * rate).Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new VirtualTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        _timers.Add(timer);
        return timer;
    }

    /// <summary>Delivers the responses that have arrived, and runs the timers that are due.</summary>
    public void Step()
    {
        foreach (var request in _requests.ToArray())
            if (request()) _requests.Remove(request);
        foreach (var timer in _timers.ToArray()) timer.RunIfDue();
        _timers.RemoveAll(static timer => timer.IsDisposed);
    }

    public async Task<LockState> Read(CancellationToken cancellationToken)
    {
        var get = new GetRequest(key, new GetOptions { IncludeAge = usesAges, Timeout = RequestTimeout * 0.9 });
        var outcome = await Send(get).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (!outcome.IsSuccess) throw new DynamoException(key, outcome);
        var version = Convert.ToBase64String(VirtualCluster.ContextOf(outcome).Span);
        return outcome is Found found
            ? new LockState(LockRecord.Parse(key, found.Siblings[0].Value!), version, found.Age)
            : new LockState(null, version, TimeSpan.Zero);
    }

    public async Task<ConditionalResult> CompareAndSet(string version, LockRecord? record)
    {
        var options = new PutOptions { Ttl = record?.Ttl, Timeout = RequestTimeout * 0.9 };
        var write = new ConsistentWriteRequest(key, record?.ToValue(), WriteCondition.Unchanged, options)
        {
            Context = Convert.FromBase64String(version),
        };
        return await Send(write).ConfigureAwait(false) switch
        {
            Stored stored => new ConditionalResult(Convert.ToBase64String(stored.Context.Span), stored.Version),
            ConditionFailed => new ConditionalResult(null, 0),
            var outcome => throw new DynamoException(key, outcome),
        };
    }

    public void ReportUnreleased(Exception fault) => Assert.True(DistributedLock.IsRetryable(fault), fault.Message);

    private Task<Outcome> Send(ClientRequest request)
    {
        var result = new TaskCompletionSource<Outcome>();
        var deadline = cluster.Now + RequestTimeout;
        var delay = TimeSpan.FromMilliseconds(HasSlowNetwork && random.Chance(0.05) ? random.Below(3000) : 0);
        var arrivesAt = cluster.Now + delay;
        List<Outcome>? outcomes = null;
        _requests.Add(() =>
        {
            if (outcomes is null && cluster.Now >= arrivesAt)
            {
                var running = cluster.Nodes.Where(cluster.IsUp).ToList();
                outcomes = running.Count == 0 ? [] : cluster.Begin(running[random.Below(running.Count)], request);
            }
            else if (outcomes is [var outcome])
            {
                result.TrySetResult(outcome);
            }

            if (cluster.Now >= deadline)
                result.TrySetResult(new TimedOut(QuorumKind.PW, 2, 0, MayTakeEffect: request is not GetRequest));
            return outcomes is not null && result.Task.IsCompleted;
        });
        return result.Task;
    }

    private sealed class VirtualTimer(TimeProvider time, Action callback) : ITimer
    {
        private long _dueAt;
        private TimeSpan _period;

        public bool IsDisposed { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _dueAt = dueTime < TimeSpan.Zero ? long.MaxValue : time.GetTimestamp() + dueTime.Ticks;
            _period = period;
            return true;
        }

        public void RunIfDue()
        {
            if (IsDisposed || time.GetTimestamp() < _dueAt) return;
            Change(_period, _period);
            callback();
        }

        public void Dispose() => IsDisposed = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
