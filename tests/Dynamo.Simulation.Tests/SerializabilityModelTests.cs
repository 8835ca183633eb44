using System.Collections.Immutable;
using Dynamo.Core;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Simulation.Tests;

/// <summary>Checks generated histories, and compares the verdicts with those of an exhaustive search.</summary>
public class SerializabilityModelTests
{
    private static readonly string[] Keys = ["a", "b", "c"];

    [Fact]
    public void The_checker_agrees_with_an_exhaustive_search_on_short_histories()
    {
        var rejected = 0;
        for (var seed = 1UL; seed <= 10_000; seed++)
        {
            var random = new Prng(seed);
            var history = Generate(random, count: 7, blindShare: 0.5);
            // Moving an operation in time often leaves no valid order.
            var moved = random.Below(history.Count);
            var shift = random.Below(120) - 60;
            history[moved] = history[moved] with { Began = history[moved].Began + shift, Ended = history[moved].Ended + shift };
            var expected = HasOrder([.. history.SelectMany(Split)], new long[Keys.Length]);

            if (expected != (SerializabilityChecker.Check(history) is null))
                Assert.Fail($"The exhaustive search returns {expected} for:\n{string.Join('\n', history)}");
            if (!expected) rejected++;
        }

        Assert.InRange(rejected, 500, 9_500);
    }

    [Fact]
    public void A_long_history_with_many_unknown_outcomes_is_accepted_until_a_read_is_stale()
    {
        var history = Generate(new Prng(1), count: 10_000, blindShare: 0);
        Assert.InRange(history.Count(static o => o.Outcome == RegisterOutcome.Unknown), 1_000, 10_000);
        var old = history.First(static o => o is { IsRead: true, Range: null, Accesses: [{ Value: > 0 }, ..] });
        history.Add(old with { Id = 10_001, Began = 1_000_000, Ended = 1_000_001 });

        Assert.StartsWith("Read 10001 ", SerializabilityChecker.Check(history), StringComparison.Ordinal);
    }

    // Executes operation i at time 10 i, and widens its interval by up to three operations.
    private static List<MapOperation> Generate(Prng random, int count, double blindShare)
    {
        var history = new List<MapOperation>();
        long[] values = new long[Keys.Length], seen = new long[Keys.Length];
        for (var id = 1; id <= count; id++)
        {
            int[] keys = [.. Enumerable.Range(0, Keys.Length).OrderBy(_ => random.Next()).Take(1 + random.Below(Keys.Length))];
            var operation = new MapOperation
            {
                Id = id,
                Accesses = [.. keys.Select(key => new KeyAccess(Keys[key], AccessKind.Get) { Value = values[key] })],
                Began = (10L * id) - random.Below(30),
                Ended = (10L * id) + random.Below(30),
                Outcome = RegisterOutcome.Ok,
            };
            if (random.Chance(0.4))
            {
                foreach (var key in keys) seen[key] = values[key];
                history.Add(keys.Length == Keys.Length && random.Chance(0.5) ? AsRange(operation) : operation);
                continue;
            }

            ImmutableArray<KeyAccess> accesses = [.. keys.Select(key => RandomWrite(key, random.Chance(blindShare)))];
            var outcome = random.Chance(0.15) ? RegisterOutcome.NotApplied
                : accesses.Any(static access => access.HasFailed) ? RegisterOutcome.ConditionFailed
                : RegisterOutcome.Ok;
            operation = operation with { Accesses = accesses, Outcome = random.Chance(0.3) ? RegisterOutcome.Unknown : outcome };
            if (outcome == RegisterOutcome.Ok) values = Apply(operation, values);
            history.Add(operation);
        }

        return history;

        KeyAccess RandomWrite(int key, bool isBlind)
        {
            var kind = random.Chance(0.6) ? AccessKind.Put
                : random.Chance(blindShare) ? AccessKind.Delete
                : AccessKind.Check;
            var access = new KeyAccess(Keys[key], kind)
            {
                Condition = isBlind ? (RegisterCondition)random.Below(3)
                    : seen[key] == 0 ? RegisterCondition.Absent
                    : RegisterCondition.Unchanged,
                Expected = seen[key],
            };
            return access with { HasFailed = !Holds(access, values) };
        }
    }

    private static MapOperation AsRange(MapOperation read) => read with
    {
        Range = new RangeBounds(Keys[0], Keys[^1], IsDescending: false) { IsComplete = true },
        Accesses = [.. read.Accesses.Where(static item => item.Value != 0).OrderBy(static item => item.Key, StringComparer.Ordinal)],
    };

    // Returns the parts of an operation that each happen at one instant.
    private static IEnumerable<MapOperation> Split(MapOperation operation) => operation switch
    {
        { Outcome: RegisterOutcome.NotApplied } => [],
        { Outcome: RegisterOutcome.ConditionFailed } => operation.Accesses.Where(static access => access.HasFailed)
            .Select(access => operation with { Accesses = [access] }),
        { Range: not null } => Keys.Select(key => operation with
        {
            Accesses = [operation.Accesses.FirstOrDefault(item => item.Key == key) ?? new KeyAccess(key, AccessKind.Get)],
        }),
        _ => [operation],
    };

    // Tries every order, straight from the definition. Parts that change nothing need no backtracking.
    private static bool HasOrder(List<MapOperation> left, long[] values)
    {
        var required = left.FindAll(static o => o.Outcome != RegisterOutcome.Unknown);
        var enabled = left.FindAll(next => required.TrueForAll(other => other.Ended >= next.Began) && Fits(next));
        if (enabled.Find(static o => o.IsRead || o.Outcome == RegisterOutcome.ConditionFailed) is { } read)
            return HasOrder(Without(read), values);
        return required.Count == 0 || enabled.Exists(next => HasOrder(Without(next), Apply(next, values)));

        bool Fits(MapOperation next) =>
            next.Accesses.All(access => Holds(access, values) != (next.Outcome == RegisterOutcome.ConditionFailed));

        List<MapOperation> Without(MapOperation done) => left.FindAll(other => !ReferenceEquals(other, done));
    }

    private static long[] Apply(MapOperation write, long[] values)
    {
        long[] result = [.. values];
        foreach (var access in write.Accesses.Where(static access => access.Kind != AccessKind.Check))
            result[Array.IndexOf(Keys, access.Key)] = access.Kind == AccessKind.Put ? write.Id : 0;
        return result;
    }

    private static bool Holds(KeyAccess access, long[] values) => (access, values[Array.IndexOf(Keys, access.Key)]) switch
    {
        ({ Kind: AccessKind.Get }, var value) => value == access.Value,
        ({ Condition: RegisterCondition.Absent }, var value) => value == 0,
        ({ Condition: RegisterCondition.Exists }, var value) => value != 0,
        ({ Condition: RegisterCondition.Unchanged }, var value) => value == access.Expected,
        _ => true,
    };
}
