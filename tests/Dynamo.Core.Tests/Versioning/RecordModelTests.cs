using CsCheck;

namespace Dynamo.Core.Tests;

/// <summary>After random puts, merges and lost rows, the siblings match those of a model without counters.</summary>
public class RecordModelTests
{
    private static readonly Gen<WorldStep> Steps = Gen.Select(
        Gen.Frequency<WorldStep>(
            (9, Gen.Int[0, 7].Select(static age => new WorldStep.Put(age))),
            (2, Gen.Const(new WorldStep.BlindPut())),
            (6, Gen.Select(Gen.Int[0, 3], Gen.Bool, static (store, isHint) => new WorldStep.Merge(store, isHint))),
            (1, Gen.Const(new WorldStep.LoseRow())),
            (2, Gen.Int[1, 3].Select(static count => new WorldStep.PutOtherKeys(count)))),
        Gen.Int[0, 3],
        Gen.Frequency((3, false), (1, true)),
        static (step, store, onHint) => step with { Store = store, OnHint = onHint });

    private static readonly Gen<(int Stores, WorldStep[] Steps)> Histories =
        Gen.Select(Gen.Int[2, 4], Steps.Array[1, 80]);

    [Fact]
    public void Records_agree_with_the_events_behind_them() => Property.ForAll(Histories, cases: 400)
        .Covering("more than three siblings", 5, static history => Replay(history).MaxSiblings > 3)
        .Check(static history => Assert.Null(FirstDisagreement(history, EventWorld.ClaimRule.AboveFloor)));

    [Theory]
    [InlineData(EventWorld.ClaimRule.AboveLastDot)]
    [InlineData(EventWorld.ClaimRule.ForgettingOtherRows)]
    public void The_model_catches_a_coordinator_that_claims_too_much(EventWorld.ClaimRule planted) => Property
        .ForAll(Histories, cases: 100)
        .Covering("the planted bug is caught", 10, history => FirstDisagreement(history, planted) is not null)
        .Check(static history => Assert.Null(FirstDisagreement(history, EventWorld.ClaimRule.AboveFloor)));

    private static string? FirstDisagreement((int Stores, WorldStep[] Steps) history, EventWorld.ClaimRule rule)
    {
        var world = new EventWorld(history.Stores, rule);
        foreach (var step in history.Steps)
        {
            world.Apply(step);
            if (world.FirstDisagreement() is { } disagreement) return disagreement;
        }

        world.MergeAll();
        return world.FirstDisagreement();
    }

    private static EventWorld Replay((int Stores, WorldStep[] Steps) history)
    {
        var world = new EventWorld(history.Stores, EventWorld.ClaimRule.AboveFloor);
        foreach (var step in history.Steps) world.Apply(step);
        return world;
    }
}
