using System.Globalization;
using Dynamo.Core;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation;

/// <summary>Clients that contend for a few keys of a consistent bucket type, and the history that they observe.</summary>
internal sealed class ConsistentWorkload
{
    public const string BucketType = "accounts";

    // One key at a time gets most requests, and the others rest long enough to expire and be reaped.
    private const long HotKeyPeriod = 2 * Second;
    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly List<RegisterOperation> _history = [];
    private int _left, _inFlight;

    public ConsistentWorkload(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0xCA53);
        // The keys share a few groups, and thus their ballot floors.
        var (ring, groups) = (simulator.Ring, 1 + _random.Below(4));
        var first = _random.Below(ring.PartitionCount - groups + 1);
        Keys = [.. Enumerable.Range(0, int.MaxValue).Select(static i => $"k{i}")
            .Where(name => ring.PartitionOf(KeyOf(name)).Index - first is >= 0 and var group && group < groups)
            .Take(simulator.Environment.Keys)];
    }

    public IReadOnlyList<string> Keys { get; }

    /// <summary>Every operation that has begun, in the order of the ids, which start at 1.</summary>
    public IReadOnlyList<RegisterOperation> History => _history;

    /// <summary>The latest end of any pause that began while clients were running.</summary>
    /// <remarks>Input that a paused node has held back arrives at that time, even if the pause is cut short.</remarks>
    public long LastPauseEnd { get; private set; }

    public static Key KeyOf(string name) => Key.Of(BucketType, "registers", name);

    /// <summary>Runs new clients until they have completed some operations; returns false if one never ends.</summary>
    public bool Run(int operations)
    {
        _left = operations;
        var maxTtl = (int)_simulator.Environment.LongestTtl.TotalMilliseconds;
        for (var i = 1; i <= _simulator.Environment.Clients; i++) Continue($"c{i}", new RegisterClient(_random, maxTtl));
        return _simulator.Run(SafetyLimit, () =>
        {
            foreach (var node in _simulator.Nodes) LastPauseEnd = Math.Max(LastPauseEnd, node.PausedUntil);
            return _left == 0 && _inFlight == 0;
        });
    }

    /// <summary>Repeats an unconditional operation until it succeeds; returns null if it never does.</summary>
    public RegisterOperation? Insist(RegisterAction action, string key, long ttl = 0)
    {
        for (var limit = _simulator.Now + LivenessLimit; _simulator.Now < limit; _simulator.Run(Second / 2))
        {
            RegisterOperation? ended = null;
            var operation = new RegisterOperation
            {
                Id = _history.Count + 1,
                Key = key,
                Action = action,
                Ttl = ttl,
                Began = _simulator.Now,
            };
            SimulatedNode[] members = [.. _simulator.Members];
            Send("end", members[_random.Below(members.Length)], operation, default, (result, _) => ended = result);
            _simulator.Run(LivenessLimit, () => ended is not null);
            if (ended?.Outcome == RegisterOutcome.Ok) return ended;
        }

        return null;
    }

    private void Continue(string name, RegisterClient client) => _simulator.After(ThinkTime(), () =>
    {
        if (_left == 0) return;
        if (_simulator.ResponsiveTargets is not { Count: > 0 } targets)
        {
            Continue(name, client);
            return;
        }

        _left--;
        var key = _random.Chance(0.85) ? (int)(_simulator.Now / HotKeyPeriod % Keys.Count) : _random.Below(Keys.Count);
        var (operation, context) = client.Next(_history.Count + 1, Keys[key], _simulator.Now);
        Send(name, targets[_random.Below(targets.Count)], operation, context, (result, outcome) =>
        {
            client.OnResponse(result, WorkloadClient.TokenOf(outcome));
            Continue(name, client);
        });
    });

    // Clients work in bursts, so that a compare-and-set often follows its get closely enough to succeed.
    private long ThinkTime() => _random.Delay(_random.Chance(0.6) ? TimeSpan.FromMilliseconds(1) : _simulator.Environment.Think * 3);

    private void Send(
        string client, SimulatedNode node, RegisterOperation operation, ReadOnlyMemory<byte> context,
        Action<RegisterOperation, Outcome?> done)
    {
        _history.Add(operation);
        _inFlight++;
        var (wasRefused, hasEnded) = (node.Machine is null, false);
        if (_simulator.Trace.Tells)
            _simulator.Log(client, $"{operation.Action} {operation.Id} of {operation.Key} at {node.Name}");
        _simulator.Request(node, RequestOf(operation, context), outcome =>
        {
            if (hasEnded) return;
            hasEnded = true;
            _inFlight--;
            var result = wasRefused ? operation with { Outcome = RegisterOutcome.NotApplied } : ResultOf(operation, outcome);
            _history[(int)operation.Id - 1] = result = result with { Ended = _simulator.Now };
            if (_simulator.Trace.Tells)
                _simulator.Log(client, result.Outcome == RegisterOutcome.Ok ? $"{result}"
                    : $"{result} {outcome?.Sentence}");
            done(result, outcome);
        });
    }

    private ClientRequest RequestOf(RegisterOperation operation, ReadOnlyMemory<byte> context)
    {
        var key = KeyOf(operation.Key);
        if (operation.Action == RegisterAction.Get) return new GetRequest(key, GetOptions.None);
        var condition = operation.Condition switch
        {
            _ when !context.IsEmpty => WriteCondition.Unchanged,
            RegisterCondition.Absent => WriteCondition.Absent,
            RegisterCondition.Exists => WriteCondition.Exists,
            _ => WriteCondition.None,
        };
        var value = operation.Action == RegisterAction.Put
            ? Operation.ValueOf((int)operation.Id, _simulator.Environment.LongValues)
            : null;
        var options = new PutOptions { Ttl = operation.Ttl > 0 ? TimeSpan.FromMicroseconds(operation.Ttl) : null };
        return new ConsistentWriteRequest(key, value, condition, options) { Context = context };
    }

    private static RegisterOperation ResultOf(RegisterOperation operation, Outcome? outcome) => outcome switch
    {
        Found { Siblings: [{ Value: { } value } sibling] } => operation with
        {
            Outcome = RegisterOutcome.Ok,
            Value = long.Parse(value.Body.Span, CultureInfo.InvariantCulture),
            Version = (long)sibling.Dot.Counter,
        },
        NotFound when operation.Action == RegisterAction.Get => operation with { Outcome = RegisterOutcome.Ok },
        Stored stored => operation with { Outcome = RegisterOutcome.Ok, Version = stored.Version },
        ConditionFailed => operation with { Outcome = RegisterOutcome.ConditionFailed },
        null or Unavailable { MayTakeEffect: true } or TimedOut { MayTakeEffect: true } => operation,
        // A node rejects a key of a type that it does not know yet, for example after it has lost its disk.
        Unavailable or TimedOut or Overloaded or NotReady or BadRequest => operation with { Outcome = RegisterOutcome.NotApplied },
        _ => throw new InvalidOperationException($"{operation} got an unexpected response: {outcome.Sentence}"),
    };
}
