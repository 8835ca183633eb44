using Dynamo.Core;
using Dynamo.Testing;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>Real locks on a virtual cluster, with cancellations, pauses, skewed clocks and node failures.</summary>
/// <remarks>Set <c>DYNAMO_LOCK_SEEDS</c> to run more seeds.</remarks>
public sealed class LockSimulationTests
{
    private static readonly int Seeds =
        int.TryParse(Environment.GetEnvironmentVariable("DYNAMO_LOCK_SEEDS"), out var seeds) ? seeds : 20;

    // Without a synchronization context, every continuation of a lock runs on the simulation's thread.
    [Fact]
    public Task Holders_never_overlap_tokens_increase_and_an_abandoned_lock_can_be_taken() => Task.Run(static () =>
    {
        var (acquisitions, losses, cancellations, abandoned) = (0, 0, 0, 0);
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var run = new Simulation(seed, maxDrift: 0.1);
            run.RunWithFaults();
            Assert.True(run.Violation is null, $"Seed {seed}: {run.Violation}");
            if (run.CrashClients()) abandoned++;
            Assert.True(run.FirstAttemptSucceeds(), $"Seed {seed}: the lock has no holder, but could not be taken.");
            Assert.True(run.Violation is null, $"Seed {seed}: {run.Violation}");
            acquisitions += run.Acquisitions;
            losses += run.Losses;
            cancellations += run.Cancellations;
        }

        Assert.True(
            acquisitions > 5 * Seeds && losses > Seeds / 2 && cancellations > Seeds && abandoned > Seeds / 2,
            $"{acquisitions} acquisitions, {losses} losses, {cancellations} cancelled, {abandoned} abandoned.");
    });

    [Fact]
    public Task Clock_rates_outside_the_assumptions_make_holders_overlap() => Task.Run(static () =>
        Assert.Contains(Enumerable.Range(1, 50), static seed =>
        {
            var run = new Simulation(seed, maxDrift: 0.7);
            run.RunWithFaults();
            return run.Violation is not null;
        }));

    private sealed class Simulation
    {
        private const int StepsPerSecond = 50, FaultySeconds = 60;
        private static readonly TimeSpan Duration = TimeSpan.FromSeconds(4);
        private static readonly TimeSpan Step = TimeSpan.FromSeconds(1) / StepsPerSecond;
        private static readonly Key Key = Key.Of("locks", "b", "k");

        private readonly Prng _random;
        private readonly double _maxDrift;
        private readonly VirtualCluster _cluster;
        private readonly List<Process> _processes = [];
        private NodeId _wiped;
        private long _lastToken;

        public Simulation(int seed, double maxDrift)
        {
            _random = new Prng((ulong)seed);
            _maxDrift = maxDrift;
            _cluster = new VirtualCluster(nodes: 3, (ulong)seed, partitions: 8);
            foreach (var node in _cluster.Nodes) Restart(node);
            _cluster.Run(TimeSpan.FromSeconds(5));
            var consistent = new BucketProperties { Consistent = true };
            Assert.IsType<Stored>(_cluster.SetProperties(_cluster.Nodes[0], TypedBucket.OfType("locks"), consistent));
            _cluster.Run(TimeSpan.FromSeconds(5));
            for (var i = 0; i < 4; i++) _processes.Add(StartProcess(usesAges: i > 0));
        }

        public string? Violation { get; private set; }

        public int Acquisitions { get; private set; }

        public int Losses { get; private set; }

        public int Cancellations { get; private set; }

        public void RunWithFaults()
        {
            for (var step = 0; step < FaultySeconds * StepsPerSecond; step++)
            {
                if (AboutEvery(seconds: 3)) ChangeCluster();
                for (var i = 0; i < _processes.Count; i++)
                {
                    if (AboutEvery(seconds: 40)) _processes[i] = StartProcess(usesAges: i > 0);
                    Act(_processes[i]);
                }

                Advance();
            }
        }

        // Returns whether a holder was among them.
        public bool CrashClients()
        {
            _cluster.Heal();
            foreach (var node in _cluster.Nodes.Where(node => !_cluster.IsUp(node))) Restart(node);
            for (var step = 0; step < 30 * StepsPerSecond && !_processes.Exists(static p => p.IsHolder); step++)
            {
                foreach (var process in _processes) Act(process);
                Advance();
            }

            var hadHolder = _processes.Exists(static process => process.IsHolder);
            _processes.Clear();
            return hadHolder;
        }

        // A majority restarts and stays up. The third node is down, or has only just started.
        public bool FirstAttemptSucceeds()
        {
            var third = _wiped.IsNone ? _cluster.Nodes[_random.Below(3)] : _wiped;
            foreach (var node in _cluster.Nodes.Where(_ => _random.Chance(0.5))) Restart(node);
            _cluster.Kill(third);
            _cluster.Run(Duration + TimeSpan.FromSeconds(2));
            var hasUnfinishedWrite = HasUnfinishedWrite(third);
            if (_random.Chance(0.5)) Restart(third);
            _cluster.Run(TimeSpan.FromSeconds(2));

            // The one exception to the bound. A round may complete that write, and no node can tell how long the third
            // one was down. The write could thus be a moment old, so its age must count from that node's return.
            if (hasUnfinishedWrite && _cluster.IsUp(third)) _cluster.Run(Duration);

            var process = StartProcess(usesAges: true);
            process.Client.HasSlowNetwork = false;
            _processes.Add(process);
            var attempt = process.Lock.TryAcquireAsync();
            process.Attempts.Add(attempt);
            for (var step = 0; step < StepsPerSecond; step++) Advance();
            return process.IsHolder;
        }

        // Returns whether a node has accepted a lock record that outranks the rows of the others, which both lack it.
        private bool HasUnfinishedWrite(NodeId node)
        {
            var row = RowAt(node);
            return row.Record.Siblings is [{ IsTombstone: false }]
                && _cluster.Nodes.Where(other => other != node).Select(RowAt)
                    .All(other => other.Accepted < row.Accepted && !other.Record.HasSameVersions(row.Record));
        }

        private ConsistentRow RowAt(NodeId node) =>
            ConsistentRow.Of(_cluster.Store(node).Read(_cluster.Ring.PartitionOf(Key), Key).Stored);

        private bool AboutEvery(double seconds) => _random.Chance(1 / (seconds * StepsPerSecond));

        private double NextRate() => 1 + (_maxDrift * (_random.Below(3) - 1));

        private Process StartProcess(bool usesAges)
        {
            var client = new VirtualLockClient(_cluster, Key, _random, NextRate(), usesAges) { HasSlowNetwork = true };
            var jitter = new Random(_random.Below(1000));
            return new Process(client, new LockOptions { Duration = Duration, TimeProvider = client, Random = jitter });
        }

        private void Restart(NodeId node, bool wipe = false)
        {
            _cluster.Kill(node, wipe);
            _cluster.Clocks[node] = TimeSpan.FromSeconds(_random.Below(41) - 20);
            _cluster.CounterRates[node] = NextRate();
            _cluster.Start(node);
        }

        // Only one node ever loses its disk, so a majority keeps its data.
        private void ChangeCluster()
        {
            var node = _cluster.Nodes[_random.Below(3)];
            _cluster.Heal();
            foreach (var down in _cluster.Nodes.Where(n => !_cluster.IsUp(n) && _random.Chance(0.7))) Restart(down);
            switch (_random.Below(8))
            {
                case 0 or 1:
                    _cluster.Kill(node);
                    break;
                case 2 or 3:
                    _cluster.Partition([node], [.. _cluster.Nodes.Where(other => other != node)]);
                    break;
                case 4:
                    Restart(node);
                    break;
                case 5 when _wiped.IsNone || _wiped == node:
                    _wiped = node;
                    Restart(node, wipe: true);
                    break;
            }
        }

        private void Act(Process process)
        {
            if (_cluster.Now < process.PausedUntil) return;
            if (AboutEvery(seconds: process.IsHolder ? 4 : 30))
            {
                process.PausedUntil = _cluster.Now + (Duration * (_random.Below(150) / 100.0));
            }
            else if (process.Handle is { } handle)
            {
                if (handle.IsHeld && !AboutEvery(seconds: 1.5)) return;
                if (!handle.IsHeld) Losses++;
                _ = handle.ReleaseAsync();
                process.Handle = null;
            }
            else if (process.Cancellation is { } cancellation)
            {
                if (!AboutEvery(seconds: process.IsImpatient ? 0.08 : 5)) return;
                if (!process.Attempts.TrueForAll(static attempt => attempt.IsCompleted)) Cancellations++;
                cancellation.Cancel();
                process.Cancellation = null;
            }
            else if (AboutEvery(seconds: 0.3))
            {
                if (_random.Chance(0.5)) process.Lock = new DistributedLock(process.Client, process.Options);
                process.Cancellation = new CancellationTokenSource();
                process.IsImpatient = _random.Chance(0.7);
                var token = process.Cancellation.Token;
                if (_random.Chance(0.5)) process.Attempts.Add(process.Lock.TryAcquireAsync(token));
                else process.Attempts.Add(process.Lock.AcquireAsync(token)!);
            }
        }

        private void Advance()
        {
            _cluster.Run(Step);
            foreach (var process in _processes.Where(process => _cluster.Now >= process.PausedUntil))
            {
                process.Client.Step();
                foreach (var attempt in process.Attempts.FindAll(static attempt => attempt.IsCompleted))
                {
                    process.Attempts.Remove(attempt);
                    if (attempt.Exception?.InnerException is { } fault and not DynamoException) throw fault;
                    if (attempt is { IsCompletedSuccessfully: true, Result: { } handle }) OnAcquired(process, handle);
                }
            }
        }

        // A paused process counts too, because it would rely on IsHeld if it resumed now.
        private void OnAcquired(Process process, LockHandle handle)
        {
            if (_processes.Exists(static other => other.IsHolder)) Violation ??= $"Two holders at {_cluster.Now}.";
            if (handle.FencingToken <= _lastToken) Violation ??= $"Token {handle.FencingToken} follows {_lastToken}.";
            _lastToken = handle.FencingToken;
            process.Handle = handle;
            process.Cancellation = null;
            Acquisitions++;
        }
    }

    private sealed class Process(VirtualLockClient client, LockOptions options)
    {
        public VirtualLockClient Client => client;

        public LockOptions Options => options;

        public DistributedLock Lock { get; set; } = new(client, options);

        public List<Task<LockHandle?>> Attempts { get; } = [];

        public CancellationTokenSource? Cancellation { get; set; }

        public bool IsImpatient { get; set; }

        public LockHandle? Handle { get; set; }

        public Instant PausedUntil { get; set; }

        public bool IsHolder => Handle is { IsHeld: true };
    }
}
