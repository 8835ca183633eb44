using System.Text.Json;

namespace Dynamo.Simulation.Tables;

/// <summary>Changes a stream's trigger at random, and compares its records with those of the consumer.</summary>
internal sealed class TriggerOperator(TableCluster cluster, RunJournal journal, string table, StreamJournal stream)
{
    public const string Checker = "a trigger delivers its stream in order";

    private bool _exists;

    public SimulatedHandler Handler { get; } = new(cluster, table, $"trigger-{journal.NextId()}") { Flakiness = 0.2 };

    /// <summary>Creates the trigger, unless the upgrade is pending. The stream must stay enabled meanwhile.</summary>
    public async Task TryCreate()
    {
        if (_exists) return;
        _exists = (await cluster.Insist(
            "CreateTrigger", Handler.RandomSettings(), ApiResponse.Invalid, "LimitExceededException")).IsOk;
        if (_exists) cluster.Start($"delivering {stream.Arn} to {Handler.Name}", Run);
    }

    public static string KeyOf(JsonElement record) => $"{record.Find("dynamodb", "Keys")}";

    private async Task Run()
    {
        for (var changes = cluster.Random.Below(4); changes > 0 && !stream.IsConsumed; changes--)
        {
            await cluster.Delay(cluster.Random.Jitter(4 * Second));
            await cluster.Call(cluster.Pick(["PauseTrigger", "UpdateTrigger"]), Handler.RandomSettings());
            await cluster.Delay(cluster.Random.Jitter(Second));
            await cluster.Call("ResumeTrigger", Handler.Request());
        }

        while (!stream.IsConsumed) await cluster.Delay(Second);
        await cluster.Until(HasEnded);
        await Compare();
        await cluster.Insist("DeleteTrigger", Handler.Request(), ApiResponse.NotFound);
    }

    private async Task<bool> HasEnded()
    {
        if (await Handler.Status() is not { } status) return true;
        if (status.Text("state") == "paused")
            await cluster.Call("ResumeTrigger", Handler.Request(("TableDeleted", status.GetProperty("table_deleted"))));
        return status.Text("state") is "ended" or "stopped";
    }

    // Any reader can pass the end of a stream while that is being disabled, so later records are left out.
    private async Task Compare()
    {
        var description = await cluster.Insist("DescribeStream", new { StreamArn = stream.Arn });
        var ranges = description.Body.List("StreamDescription", "Shards").ToDictionary(
            static shard => shard.Text("ShardId")![^2..], static shard => shard.GetProperty("SequenceNumberRange"));
        var (expected, actual) = (ByItem(stream.Received), ByItem(Handler.Records));
        if (actual.Count > 0) journal.Situations.Add("a trigger's delivery");
        foreach (var key in expected.Concat(actual).Select(static item => item.Key))
            if (!expected[key].SequenceEqual(actual[key]))
                journal.Report(
                    Checker,
                    $"{Handler.Name} got [{string.Join(", ", actual[key])}], but {stream.Arn} has "
                    + $"[{string.Join(", ", expected[key])}].");

        ILookup<string, string> ByItem(List<JsonElement> records) => records.Where(IsInStream)
            .DistinctBy(static record => record.Text("eventID"))
            .ToLookup(KeyOf, static record => $"{record.Text("eventName")} {record.Find("dynamodb")}");

        bool IsInStream(JsonElement record)
        {
            var range = ranges[record.Text("eventID")![16..18]];
            var (first, last) = (range.Text("StartingSequenceNumber"), range.Text("EndingSequenceNumber"));
            return first != last && string.CompareOrdinal(record.Text("dynamodb", "SequenceNumber"), last) <= 0;
        }
    }
}
