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
        [Write(1, RegisterAction.Put, 30 * Second), Write(2, RegisterAction.Delete, 50 * Second)],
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
    public void A_restore_must_have_whole_transfers()
    {
        SdkItem[] first = [Account("a", 1, -5), Account("b", 1, 5)];

        Assert.Empty(Check(first, 21));
        Assert.Contains("total of -2", Assert.Single(Check([Account("a", 2, -7), first[1]], 21)));
    }

    [Fact]
    public void A_restore_must_have_every_acknowledged_write_of_any_client()
    {
        SdkItem[] accounts = [Account("a", 2, -5), Account("b", 2, 5)];
        var item = ChaosTable.ItemOf("p5", 1);
        var hot = new SdkItem(ChaosTable.KeyOf("hot")) { [HotItemClients.Total] = ChaosTable.Number(1) };
        (SdkItem[] Table, long Ended)[] states =
            [([], 11), (accounts, 31), ([.. accounts, item], 41), ([.. accounts, item, hot], 51)];
        foreach (var (table, ended) in states)
        {
            Assert.Empty(Check(table, ended));
            Assert.Contains("lacks 1 acknowledged", Assert.Single(Check(table, ended + 1)));
        }

        Assert.Empty(Check([.. accounts, hot], 60));
    }

    [Fact]
    public void A_restore_must_have_no_later_write_of_any_client()
    {
        var hot = new SdkItem(ChaosTable.KeyOf("hot")) { [HotItemClients.Total] = ChaosTable.Number(1) };
        (SdkItem Item, long Began)[] writes = [(Account("a", 2, 0), 20), (ChaosTable.ItemOf("p5", 1), 30), (hot, 40)];
        foreach (var (item, began) in writes)
        {
            Assert.Empty(Histories.Check([item], 0, began * Second));
            Assert.Contains("began later", Assert.Single(Histories.Check([item], 0, (began - 1) * Second)));
        }
    }

    private static IEnumerable<string> Check(SdkItem[] table, long seconds) =>
        Histories.Check(table, seconds * Second, seconds * Second);

    private static RegisterOperation Write(long id, RegisterAction action, long began) => new()
    {
        Id = id,
        Key = "p5",
        Action = action,
        Began = began,
        Ended = began + Second,
        Outcome = RegisterOutcome.Ok,
    };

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
