using Dynamo.Core;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Tests;

/// <summary>Checks generated histories, and compares the verdicts with those of an exhaustive search.</summary>
public class LinearizabilityModelTests
{
    [Fact]
    public void The_checker_agrees_with_an_exhaustive_search_on_short_histories()
    {
        var rejected = 0;
        for (var seed = 1UL; seed <= 10_000; seed++)
        {
            var random = new Prng(seed);
            var history = Generate(random, count: 7, overlap: 3, withTtl: false);
            // Moving an operation in time often leaves no valid order.
            var (moved, shift) = (random.Below(history.Count), random.Below(120) - 60);
            history[moved] = history[moved] with
            {
                Began = history[moved].Began + shift,
                Ended = history[moved].Ended + shift,
            };
            var expected = HasOrder([.. history.Where(static o => o.Outcome != RegisterOutcome.NotApplied)], 0, 0);

            Assert.True(expected == (LinearizabilityChecker.Check(history).Count == 0), string.Join('\n', history));
            if (!expected) rejected++;
        }

        Assert.InRange(rejected, 500, 9_500);
    }

    [Fact]
    public void A_long_history_with_thousands_of_unknown_outcomes_is_accepted_until_a_read_is_stale()
    {
        var history = Generate(new Prng(1), count: 10_000, overlap: 4, withTtl: true);
        Assert.True(history.Count(static o => o.Outcome == RegisterOutcome.Unknown) > 1_000, "Too few are unknown.");
        var old = history.First(static o => o is { Action: RegisterAction.Get, Value: > 0 });
        history.Add(old with { Id = 10_001, Began = 1_000_000, Ended = 1_000_001 });

        Assert.StartsWith("Get 10001 ", Assert.Single(LinearizabilityChecker.Check(history)), StringComparison.Ordinal);
    }

    // Executes operation i on a register at time 10 i, and widens its interval by up to `overlap` operations.
    private static List<RegisterOperation> Generate(Prng random, int count, int overlap, bool withTtl)
    {
        var history = new List<RegisterOperation>();
        long value = 0, expires = long.MaxValue, seen = 0;
        for (var id = 1; id <= count; id++)
        {
            var (at, action) = (10L * id, (RegisterAction)(random.Below(5) / 2));
            if (at >= expires) value = 0;
            var operation = new RegisterOperation
            {
                Id = id,
                Key = "k",
                Action = action,
                Condition = (RegisterCondition)(action == RegisterAction.Get ? 0 : random.Below(seen > 0 ? 4 : 3)),
                Expected = seen,
                Ttl = withTtl && action == RegisterAction.Put && random.Chance(0.2) ? 1 + random.Below(50) : 0,
                Began = at - random.Below(10 * overlap),
                Ended = at + random.Below(10 * overlap),
            };
            if (action == RegisterAction.Get)
            {
                history.Add(operation with { Outcome = RegisterOutcome.Ok, Value = seen = value, Version = value });
                continue;
            }

            var outcome = random.Chance(0.15) ? RegisterOutcome.NotApplied
                : Holds(operation, value) ? RegisterOutcome.Ok
                : RegisterOutcome.ConditionFailed;
            if (outcome == RegisterOutcome.Ok)
                (value, expires) = (action == RegisterAction.Put ? id : 0, operation.Ttl > 0 ? at + operation.Ttl : long.MaxValue);
            history.Add(operation with { Outcome = random.Chance(0.3) ? RegisterOutcome.Unknown : outcome, Version = id });
        }

        return history;
    }

    // Tries every order, straight from the definition. A value's version is the value itself.
    private static bool HasOrder(List<RegisterOperation> left, long value, long version)
    {
        var required = left.FindAll(static o => o.Outcome != RegisterOutcome.Unknown);
        return required.Count == 0 || left.Exists(next => required.TrueForAll(other => other.Ended >= next.Began) && Fits(next));

        bool Fits(RegisterOperation next)
        {
            var rest = left.FindAll(other => other.Id != next.Id);
            if (next.Action == RegisterAction.Get) return next.Value == value && HasOrder(rest, value, version);
            if (next.Outcome == RegisterOutcome.ConditionFailed) return !Holds(next, value) && HasOrder(rest, value, version);
            if (!Holds(next, value)) return false;
            if (next.Action == RegisterAction.Delete) return HasOrder(rest, 0, version);
            var isVersionKnown = next.Outcome == RegisterOutcome.Ok || rest.Exists(get => get.Value == next.Id);
            return isVersionKnown ? next.Id > version && HasOrder(rest, next.Id, next.Id) : HasOrder(rest, next.Id, version);
        }
    }

    private static bool Holds(RegisterOperation write, long value) => write.Condition switch
    {
        RegisterCondition.Absent => value == 0,
        RegisterCondition.Exists => value != 0,
        RegisterCondition.Unchanged => value == write.Expected,
        _ => true,
    };
}
