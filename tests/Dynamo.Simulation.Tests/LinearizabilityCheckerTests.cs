using System.Globalization;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Tests;

/// <summary>Checks short histories whose verdict is evident.</summary>
/// <remarks>
/// An operation is "BEGAN-ENDED ACTION [CONDITION] [ttl=N] RESULT [vVERSION]". Operations are numbered from 1, and a
/// put writes its number, which is also the default version. "if=N" expects value N, and a get's result is a value.
/// </remarks>
public class LinearizabilityCheckerTests
{
    [Theory]
    [InlineData("0-1 get 0; 2-3 put absent ok; 4-5 put if=2 ok; 6-7 get 3; 8-9 delete if=3 ok; 10-11 get 0")]
    [InlineData("0-9 put ok; 1-2 get 0; 3-4 get 1")]
    [InlineData("0-9 put ok v5; 1-8 put ok v4; 10-11 get 1 v5")]
    [InlineData("0-5 put absent ok; 1-2 put absent failed")]
    [InlineData("0-1 put unknown; 2-3 get 0; 50-51 get 1")]
    [InlineData("0-1 put unknown v9; 2-3 put ok; 4-5 get 2; 6-7 get 1 v9")]
    [InlineData("0-1 put unknown; 2-3 put absent failed")]
    [InlineData("0-1 put ok; 2-3 put if=1 unknown; 4-5 get 1; 6-7 put if=1 failed")]
    [InlineData("0-1 delete unknown; 2-3 put ok; 4-5 get 0")]
    [InlineData("0-1 put ok; 2-3 put ttl=5 unknown; 20-21 get 0")]
    [InlineData("0-1 put ok; 2-3 delete rejected; 4-5 get 1")]
    [InlineData("0-1 put ttl=10 ok; 9-12 get 1; 9-12 get 0; 13-14 put absent ok")]
    [InlineData("0-1 put ok; 1-2 get 0")]
    public void A_linearizable_history_is_accepted(string history) =>
        Assert.Empty(LinearizabilityChecker.Check(Parse(history)));

    [Theory]
    [InlineData("a stale read", "0-1 put ok; 2-3 put ok; 4-5 get 1", "Get 3")]
    [InlineData("a lost write", "0-1 put ok; 2-3 get 0", "Get 2")]
    [InlineData("reads that flip", "0-1 put ok; 2-3 put unknown; 4-5 get 2; 6-7 get 1", "Get 4")]
    [InlineData("two creators", "0-5 put absent ok; 1-4 put absent ok", "cannot be linearized")]
    [InlineData("two winners", "0-1 put ok; 2-5 put if=1 ok; 2-6 put if=1 ok", "Put 3")]
    [InlineData("an unknown loser", "0-1 put ok; 2-3 put if=1 ok; 2-3 put if=1 unknown; 4-5 get 3", "Put 3")]
    [InlineData("a false conflict", "0-1 put ok; 2-3 put if=1 failed", "Put 2")]
    [InlineData("a conflict undone", "0-1 put ok; 2-3 put unknown; 4-5 put if=1 failed; 6-7 get 1", "Get 4")]
    [InlineData("a rejected write", "0-1 put rejected; 2-3 get 1", "must never take effect")]
    [InlineData("an adopted loser", "0-1 put ok; 2-3 put absent failed; 4-5 get 2", "must never take effect")]
    [InlineData("a rejected delete", "0-1 put ok; 2-3 delete rejected; 4-5 get 0", "Get 3")]
    [InlineData("a resurrection", "0-1 put ok; 2-3 delete ok; 4-5 get 1", "Get 3")]
    [InlineData("a put applied twice", "0-1 put unknown; 2-3 get 1; 4-5 put ok; 6-7 get 1 v9", "another version")]
    [InlineData("a delete applied twice", "0-1 delete unknown; 2-3 put ok; 4-5 get 0; 6-7 put ok; 8-9 get 0", "Get 5")]
    [InlineData("a delete from the future", "0-1 put ok; 2-3 get 0; 4-5 delete unknown", "Get 2")]
    [InlineData("a create over a value", "0-1 put ok; 2-3 put absent unknown; 4-5 put if=1 failed", "Put 3")]
    [InlineData("a replacement of nothing", "0-1 put exists ok", "Put 1")]
    [InlineData("a phantom", "0-1 get 7", "no client wrote")]
    [InlineData("a read from the future", "0-1 get 2; 2-3 put ok", "had not begun")]
    [InlineData("a repeated version", "0-1 put ok v5; 2-3 delete ok; 4-5 put ok v5", "same version")]
    [InlineData("a falling version", "0-1 put ok v5; 2-3 delete ok; 4-5 put ok v4", "lower version")]
    [InlineData("an early expiry", "0-1 put ttl=10 ok; 8-9 get 0", "Get 2")]
    [InlineData("a late expiry", "0-1 put ttl=10 ok; 12-13 get 1", "Get 2")]
    [InlineData("an expired value that blocks", "0-1 put ttl=10 ok; 12-13 put absent failed", "Put 2")]
    [InlineData("an expiry undone", "0-9 put ttl=10 ok; 11-12 get 0; 13-14 get 1", "Get 3")]
    public void A_violation_is_reported(string violation, string history, string expected)
    {
        var findings = LinearizabilityChecker.Check(Parse(history));

        Assert.True(findings.Count == 1, $"The checker accepted {violation}.");
        Assert.Contains(expected, findings[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0-1 put ttl=10 ok; 6-7 get 0")]
    [InlineData("0-1 put ttl=10 ok; 14-15 get 1")]
    public void Expiry_may_be_off_by_the_clock_skew_and_no_more(string history)
    {
        Assert.Empty(LinearizabilityChecker.Check(Parse(history), clockSkew: 3));
        Assert.Single(LinearizabilityChecker.Check(Parse(history), clockSkew: 2));
    }

    [Fact]
    public void Keys_are_independent() => Assert.Empty(LinearizabilityChecker.Check(
        Parse("0-1 put absent ok; 2-3 put absent ok").Select(static put => put with { Key = $"k{put.Id}" })));

    private static IEnumerable<RegisterOperation> Parse(string history) =>
        history.Split("; ").Select(static (text, index) => Parse(text.Split(' '), index + 1));

    private static RegisterOperation Parse(string[] words, int id)
    {
        var times = words[0].Split('-');
        var first = new RegisterOperation
        {
            Id = id,
            Key = "k",
            Action = Enum.Parse<RegisterAction>(words[1], ignoreCase: true),
            Began = Number(times[0]),
            Ended = Number(times[1]),
            Version = id,
        };
        return words.Skip(2).Aggregate(first, static (operation, word) => word switch
        {
            "absent" => operation with { Condition = RegisterCondition.Absent },
            "exists" => operation with { Condition = RegisterCondition.Exists },
            "ok" => operation with { Outcome = RegisterOutcome.Ok },
            "failed" => operation with { Outcome = RegisterOutcome.ConditionFailed },
            "rejected" => operation with { Outcome = RegisterOutcome.NotApplied },
            "unknown" => operation with { Outcome = RegisterOutcome.Unknown },
            ['i', 'f', '=', .. var value] =>
                operation with { Condition = RegisterCondition.Unchanged, Expected = Number(value) },
            ['t', 't', 'l', '=', .. var ttl] => operation with { Ttl = Number(ttl) },
            ['v', .. var version] => operation with { Version = Number(version) },
            _ => operation with { Outcome = RegisterOutcome.Ok, Value = Number(word), Version = Number(word) },
        });
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
