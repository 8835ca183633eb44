using Dynamo.Core;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Consistent;

/// <summary>Many clients that increment one key by compare-and-set.</summary>
/// <remarks>An increment is retried until it is acknowledged or its outcome is unknown.</remarks>
internal sealed class CounterTest(RegisterHttp http, int nodes, string key, int increments)
{
    public const int Clients = 64;
    private const int MaxBackoffMilliseconds = 256;
    private static readonly TimeSpan MaxStall = TimeSpan.FromMinutes(3);
    private int _begun, _acknowledged, _unknown, _conflicts;
    private long _lastProgress;

    /// <summary>Runs the increments, spread over <paramref name="duration"/>, or as fast as possible if it is zero.</summary>
    public Task Run(ulong seed, TimeSpan duration, CancellationToken cancel)
    {
        var start = _lastProgress = http.Now;
        return Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            var random = new Prng(seed + (ulong)client);
            while (Interlocked.Increment(ref _begun) - 1 is var number && number < increments)
            {
                // One increment for each client becomes due at the same moment, so that they all contend.
                var due = duration * (number - (number % Clients)) / increments;
                var wait = due - TimeSpan.FromMicroseconds(http.Now - start);
                if (wait > TimeSpan.Zero)
                {
                    await Task.Delay(wait, cancel);
                    Volatile.Write(ref _lastProgress, http.Now);
                }

                if (!await Increment(random, cancel)) return;
            }
        }));
    }

    /// <summary>Reads the counter, and returns it with the clients' totals.</summary>
    public async Task<CounterResult> Result(CancellationToken cancel)
    {
        RegisterResponse? read = null;
        await Fleet.Until(
            async () => (read = await Read(node: 0)).Operation.Outcome == RegisterOutcome.Ok,
            $"the counter {key} cannot be read", cancel);
        return new CounterResult(increments, _acknowledged, _unknown, _conflicts, read!.Count);
    }

    private Task<RegisterResponse> Read(int node) => http.Send(node, http.Begin(RegisterAction.Get, key));

    // Returns false if no client has made progress for a long time.
    private async Task<bool> Increment(Prng random, CancellationToken cancel)
    {
        for (var backoff = 4; http.Now - Volatile.Read(ref _lastProgress) < MaxStall.TotalMicroseconds; backoff *= 2)
        {
            var outcome = await TryIncrement(random.Below(nodes));
            if (outcome is RegisterOutcome.Ok or RegisterOutcome.Unknown)
            {
                Interlocked.Increment(ref outcome == RegisterOutcome.Ok ? ref _acknowledged : ref _unknown);
                Volatile.Write(ref _lastProgress, http.Now);
                return true;
            }

            if (outcome == RegisterOutcome.ConditionFailed) Interlocked.Increment(ref _conflicts);
            backoff = Math.Min(backoff, MaxBackoffMilliseconds);
            await Task.Delay(1 + random.Below(backoff), cancel);
        }

        return false;
    }

    private async Task<RegisterOutcome> TryIncrement(int node)
    {
        var (read, context, count) = await Read(node);
        if (read.Outcome != RegisterOutcome.Ok) return RegisterOutcome.NotApplied;
        var put = http.Begin(RegisterAction.Put, key) with
        {
            Condition = read.Value == 0 ? RegisterCondition.Absent : RegisterCondition.Unchanged,
            Expected = read.Value,
        };
        return (await http.Send(node, put, context, count + 1)).Operation.Outcome;
    }
}

/// <summary>The totals of a counter test.</summary>
/// <param name="Increments">The increments to make.</param>
/// <param name="Acknowledged">The increments that were acknowledged.</param>
/// <param name="Unknown">The increments with an unknown outcome.</param>
/// <param name="Conflicts">The attempts whose condition failed.</param>
/// <param name="Value">The counter's final value.</param>
internal sealed record CounterResult(int Increments, int Acknowledged, int Unknown, int Conflicts, long Value)
{
    /// <summary>Whether every increment was acknowledged and counted once.</summary>
    public bool IsExact => Acknowledged == Increments && Value == Increments;

    /// <summary>Whether all increments ended, some were acknowledged, and the unknown ones explain any excess.</summary>
    public bool IsWithinBounds =>
        Acknowledged + Unknown == Increments && Acknowledged > 0 && Value >= Acknowledged && Value <= Acknowledged + Unknown;

    public override string ToString() =>
        $"value {Value} after {Acknowledged} acknowledged and {Unknown} unknown of {Increments} increments, {Conflicts} conflicts";
}
