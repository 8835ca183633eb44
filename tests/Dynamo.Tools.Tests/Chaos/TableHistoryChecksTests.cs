using System.Text.Json;
using Dynamo.Chaos.Tables;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;
using SdkItem = System.Collections.Generic.Dictionary<string, Amazon.DynamoDBv2.Model.AttributeValue>;

namespace Dynamo.Chaos.Tests;

/// <summary>The checks of a table's stream and restores report planted faults.</summary>
public class TableHistoryChecksTests
{
    private const long Second = 1_000_000;

    private static readonly RestorePoint Histories = new(
        [Transfer(1, 10 * Second), Transfer(2, 20 * Second)],
        [new() { Id = 1, Key = "p5", Action = RegisterAction.Put, Began = 30 * Second }],
        [new(0, RegisterOutcome.Ok, 1, 1, 40 * Second, 41 * Second)]);

    [Theory]
    [InlineData("INSERT 0 1, MODIFY 1 2, REMOVE 2 0, INSERT 0 3", null)]
    [InlineData("INSERT 0 1, MODIFY 2 3", "does not follow")]
    [InlineData("INSERT 0 1, MODIFY 1 3, MODIFY 1 3", "does not follow")]
    [InlineData("INSERT 0 3, MODIFY 3 3", "changes nothing")]
    [InlineData("MODIFY 0 3", "should be INSERT")]
    [InlineData("INSERT 0 1, MODIFY 1 2", "the table lacks")]
    [InlineData("INSERT 0 1, REMOVE 1 0", "missed 1")]
    public void A_stream_must_have_each_change_once_and_end_with_the_table(string records, string? violation)
    {
        var mirror = new StreamMirror();
        foreach (var record in records.Split(", ").Select(static record => record.Split(' ')))
        {
            mirror.Apply(JsonElement.Parse($$"""
                { "eventName":"{{record[0]}}",
                  "dynamodb":{ {{Image("Old", record[1])}} {{Image("New", record[2])}} "Keys":{"pk":{"S":"a"} } } }
                """));
        }

        var difference = mirror.Compare([new() { ["pk"] = new("a"), ["n"] = ChaosTable.Number(3) }]);
        var found = string.Concat(mirror.Violations) + difference;
        if (violation is null) Assert.Empty(found);
        else Assert.Contains(violation, found);

        static string Image(string name, string n) =>
            n == "0" ? "" : $$""" "{{name}}Image":{"pk":{"S":"a"},"n":{"N":"{{n}}"} },""";
    }

    [Fact]
    public void A_restore_must_have_whole_transfers_and_all_but_the_latest()
    {
        SdkItem[] first = [Account("a", 1, -5), Account("b", 1, 5)];

        Assert.Empty(Check(first, 25));
        Assert.Contains("total of -2", Assert.Single(Check([Account("a", 2, -7), first[1]], 25)));
        Assert.Contains("lacks a transfer", Assert.Single(Check(first, 90)));
    }

    [Fact]
    public void A_restore_must_have_no_later_write_of_any_client()
    {
        var hot = new SdkItem(ChaosTable.KeyOf("hot")) { [HotItemClients.Total] = ChaosTable.Number(1) };
        (SdkItem Item, long Began)[] writes = [(Account("a", 2, 0), 20), (ChaosTable.ItemOf("p5", 1), 30), (hot, 40)];
        foreach (var (item, began) in writes)
        {
            Assert.Empty(Check([item], began));
            Assert.Contains("began later", Assert.Single(Check([item], began - 1)));
            Assert.Empty(Histories.Check([item], (began - 1) * Second, tolerance: Second));
        }
    }

    private static IEnumerable<string> Check(SdkItem[] table, long seconds) =>
        Histories.Check(table, seconds * Second, tolerance: 0);

    private static SdkItem Account(string name, long writer, long balance) =>
        new(ChaosTable.ItemOf(name, writer)) { [ChaosTable.Balance] = ChaosTable.Number(balance) };

    private static MapOperation Transfer(long id, long began) => new()
    {
        Id = id,
        Accesses = [new("a", AccessKind.Put), new("b", AccessKind.Put)],
        Began = began,
        Ended = began + Second,
        Outcome = RegisterOutcome.Ok,
    };
}
