using System.Globalization;
using System.Text.RegularExpressions;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Simulation.Tests;

/// <summary>Checks short histories whose verdict is evident.</summary>
/// <remarks>
/// An operation is "BEGAN-ENDED WORD...". Operations are numbered from 1, and a put writes its number. "a=1" is a read
/// of key a that returned 1, and 0 means absent. "+a" is a put, "-a" a delete and "?a" a check, with the suffixes ":1"
/// for the expected value, "!" for a failed condition, "t5" for a TTL and "v5" for a version. "a..c" is a range read,
/// which has more pages if it ends with "+". "again1" repeats operation 1 with the same token.
/// </remarks>
public partial class SerializabilityCheckerTests
{
    private const string Setup = "0-1 +a +b; ";

    [Theory]
    [InlineData("2-3 +a:1 +b:1; 4-5 a=2 b=2")]
    [InlineData("2-9 +a:1 +b:1; 3-4 a=1 b=1; 5-6 a=2; 7-8 b=2")]
    [InlineData("2-9 +a:1 ?b:1; 2-9 ?a:1! +b:1")]
    [InlineData("2-9 +a:1 ?b:1; 2-9 +b:1; 10-11 a=2 b=3")]
    [InlineData("2-3 +a:1 +b:1 unknown; 4-5 a=1 b=1; 50-51 a=2 b=2")]
    [InlineData("2-3 +a:1 +b:1 unknown; 4-5 +b:1!; 6-7 +a; 8-9 a=4")]
    [InlineData("2-3 -a -b unknown; 4-5 +a +b; 6-7 a=0 b=0")]
    [InlineData("2-3 +a:1 +b:1 rejected; 4-5 a=1 b=1")]
    [InlineData("2-3 +a +b unknown; 4-5 a=2; 6-7 +a; 8-9 again2 +a +b; 10-11 a=4 b=2")]
    [InlineData("2-3 +a:1 rejected; 4-5 a=1; 6-7 again2 +a:1; 8-9 a=2")]
    [InlineData("2-3 +a:0 unknown; 4-5 -a; 6-7 again2 +a:0!")]
    [InlineData("2-9 +a:0! +c:0!; 3-4 -a; 5-6 +c")]
    [InlineData("2-5 +a +b; 2-5 a..c a=1 b=2")]
    [InlineData("2-3 -a; 4-5 +c; 1-6 a..c b=1")]
    [InlineData("2-3 c..a+ b=1; 4-5 a..c+; 6-7 b..c b=1")]
    [InlineData("2-3 +ct10; 11-12 a=1 c=0")]
    [InlineData("2-3 +av7; 4-5 +av8; 6-7 a=3v8")]
    public void A_strictly_serializable_history_is_accepted(string history) =>
        Assert.Null(SerializabilityChecker.Check(Parse(Setup + history)));

    [Theory]
    [InlineData("a dirty read", "2-5 +a:1 +b:0!; 3-4 a=2", "must never take effect")]
    [InlineData("a dirty read of a rejected write", "2-5 +a +b rejected; 3-4 a=2 b=2", "must never take effect")]
    [InlineData("a dirty read that is undone", "2-3 +a +b unknown; 4-5 a=2; 6-7 a=1 b=1", "Read 4")]
    [InlineData("a lost update", "2-5 +a:1 +b:1; 2-6 +a:1 +c", "Write 3")]
    [InlineData("an update lost to a single write", "2-5 +a:1 +b:1; 2-6 +a:1", "Write 3")]
    [InlineData("write skew", "2-5 +a:1 ?b:1; 2-6 ?a:1 +b:1", "Write 3")]
    [InlineData("write skew on absent keys", "2-5 +c ?d:0; 2-6 ?c:0 +d", "Write 3")]
    [InlineData("a fractured read", "2-9 +a +b; 3-8 a=2 b=1", "Read 3")]
    [InlineData("a fracture across two reads", "2-9 +a +b; 3-4 a=2; 5-6 b=1", "Read 4")]
    [InlineData("a long fork", "2-9 +a; 2-9 +b; 3-7 a=2 b=1; 3-8 a=1 b=3", "Read 5")]
    [InlineData("a stale read", "2-3 +a +b; 4-5 a=1 b=1", "Read 3")]
    [InlineData("a causal reversal", "2-3 +a; 4-5 +b; 1-6 a=1 b=3", "Read 4")]
    [InlineData("half of an unknown write", "2-3 +a +b unknown; 4-5 a=2; 90-91 b=1", "Read 4")]
    [InlineData("half of an unread write", "2-3 -a +b unknown; 4-5 a=0; 6-7 b=1", "Read 4")]
    [InlineData("an unknown delete used twice", "2-3 -a unknown; 4-5 a=0; 6-7 +a; 8-9 a=0", "Read 5")]
    [InlineData("a key that was created and deleted", "2-3 +c +a; 4-5 -c +a; 1-6 a=2 c=0", "Read 4")]
    [InlineData("a false failure", "2-3 +a:1 +b:1!", "Write 2")]
    [InlineData("a token used twice", "2-3 +a unknown; 4-5 a=2; 6-7 +a; 8-9 again2 +a; 10-11 a=2", "Read 6")]
    [InlineData("an ignored token", "2-3 +a:1; 4-5 again2 +a:1!", "the same token")]
    [InlineData("a commit after a cancellation", "2-3 +a +b:0 unknown; 4-5 again2 +a +b:0!; 6-7 -b; 8-9 a=2", "must never take effect")]
    [InlineData("a repetition that lies", "2-3 +a unknown; 4-5 again2 +a; 6-7 a=1", "Read 4")]
    [InlineData("a missed item", "2-3 a..c b=1", "Range read 2")]
    [InlineData("a missed last item", "2-3 c..a b=1", "Range read 2")]
    [InlineData("an item missed in a partial read", "2-3 a..c+ b=1", "Range read 2")]
    [InlineData("a stale item", "2-3 +b; 4-5 a..c a=1 b=1", "Range read 3")]
    [InlineData("a deleted item", "2-3 -b; 4-5 a..c a=1 b=1", "Range read 3")]
    [InlineData("items out of order", "2-3 a..c b=1 a=1", "out of order")]
    [InlineData("a repeated item", "2-3 c..a b=1 b=1 a=1", "out of order")]
    [InlineData("an item out of bounds", "2-3 b..c a=1 b=1", "outside its bounds")]
    [InlineData("a value of another key", "2-3 c=1", "no client wrote")]
    [InlineData("a read from the future", "2-3 a=3; 4-5 +a", "had not begun")]
    [InlineData("an early expiry", "2-3 +ct10; 10-11 c=0", "Read 3")]
    [InlineData("a changed version", "2-3 a=1v7; 4-5 a=1v8", "two versions")]
    [InlineData("a falling version", "2-3 +av8; 4-5 +av7", "no higher version")]
    public void A_violation_is_reported(string violation, string history, string expected)
    {
        var finding = SerializabilityChecker.Check(Parse(Setup + history));

        Assert.True(finding is not null, $"The checker accepted {violation}.");
        Assert.Contains(expected, finding, StringComparison.Ordinal);
    }

    private static List<MapOperation> Parse(string history) =>
        [.. history.Split("; ").Select(static (text, index) => Parse(text.Split(' '), index + 1))];

    private static MapOperation Parse(string[] words, int id)
    {
        var times = words[0].Split('-');
        var first = new MapOperation
        {
            Id = id,
            Accesses = [],
            Began = Number(times[0]),
            Ended = Number(times[1]),
            Outcome = words.Any(static word => word.EndsWith('!')) ? RegisterOutcome.ConditionFailed : RegisterOutcome.Ok,
        };
        return words.Skip(1).Aggregate(first, static (operation, word) => word switch
        {
            "unknown" => operation with { Outcome = RegisterOutcome.Unknown },
            "rejected" => operation with { Outcome = RegisterOutcome.NotApplied },
            ['a', 'g', 'a', 'i', 'n', .. var original] => operation with { Repeats = Number(original) },
            [var from, '.', '.', var to, .. var more] => operation with
            {
                Range = new RangeBounds($"{(char)Math.Min(from, to)}", $"{(char)Math.Max(from, to)}", IsDescending: from > to)
                {
                    IsComplete = more.Length == 0,
                },
            },
            _ => operation with { Accesses = operation.Accesses.Add(AccessOf(AccessSyntax().Match(word).Groups)) },
        });
    }

    private static KeyAccess AccessOf(GroupCollection parts)
    {
        var kind = parts["kind"].Value switch
        {
            "+" => AccessKind.Put,
            "-" => AccessKind.Delete,
            "?" => AccessKind.Check,
            _ => AccessKind.Get,
        };
        Assert.True(parts["key"].Success, "The history has a syntax error.");
        return new KeyAccess(parts["key"].Value, kind)
        {
            Condition = parts["expected"].Value switch
            {
                "" => RegisterCondition.None,
                "0" => RegisterCondition.Absent,
                _ => RegisterCondition.Unchanged,
            },
            Expected = Number(parts["expected"].Value),
            Value = Number(parts["value"].Value),
            Ttl = Number(parts["ttl"].Value),
            Version = Number(parts["version"].Value),
            HasFailed = parts["failed"].Success,
        };
    }

    private static long Number(string text) => text.Length == 0 ? 0 : long.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^(?<kind>[-+?]?)(?<key>[a-d])(=(?<value>\d+))?(:(?<expected>\d+))?(t(?<ttl>\d+))?(v(?<version>\d+))?(?<failed>!)?$")]
    private static partial Regex AccessSyntax();
}
