using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tests;

/// <summary>Shows that the checkers of the triggers profile find the bugs that they are meant for.</summary>
[Trait("Speed", "Slow")]
public sealed class TriggerProfileTests
{
    [Fact]
    public void The_checker_catches_a_timeout_that_is_acknowledged() => AssertCaught(
        TriggerRun.Complete, static response => response.Status == 200 ? new(200, "null") : response);

    [Fact]
    public void The_checker_catches_an_outage_that_counts_as_an_attempt() => AssertCaught(
        TriggerRun.Blame, static response => response.Status > 500 ? new(200, HasErrorHeader: true) : response);

    private static void AssertCaught(string checker, Func<HandlerResponse, HandlerResponse> misread) => Assert.Contains(
        Enumerable.Sequence(1UL, 30UL, 1UL)
            .Select(static seed => Simulations.Generate(seed, Simulations.FindProfile(Simulations.Triggers)!))
            .SelectMany(environment => TriggerRun.Run(environment, new Misread(misread), null).Verdict.Findings),
        finding => finding.Checker == checker);

    private sealed class Misread(Func<HandlerResponse, HandlerResponse> misread) : TableMutant
    {
        public override Task<Outcome> Execute(TableProcess process, ClientRequest request) => process.Execute(request);

        public override async Task<HandlerResponse> Await(Task<HandlerResponse> call) => misread(await call);
    }
}
