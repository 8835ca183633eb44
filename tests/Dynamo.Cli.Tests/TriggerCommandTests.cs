using System.Text.RegularExpressions;
using Dynamo.Cli.Tests.Copy;

namespace Dynamo.Cli.Tests;

public sealed class TriggerCommandTests : TableCopyFixture
{
    [Fact]
    public async Task A_trigger_delivers_Lambda_events_and_reports_its_failures()
    {
        await using var handler = await MockHandler.Start();
        var clock = new TestClock();
        Time = clock;
        var cluster = await StartWithTables("source");
        await CreateFilled(cluster);
        await cluster.CreateTrigger(Orders, "index", new(handler.Url));
        Exits(0, await Trigger("create", "--to", handler.Url));
        Exits(0, await Trigger("pause"));
        Assert.Contains("exists, but is paused", Exits(1, await Trigger("create", "--to", handler.Url)).Error);
        Exits(0, await Trigger("resume"));
        Exits(0, await Trigger("update", "--events", "REMOVE,MODIFY"));
        Assert.Contains("other settings", Exits(1, await Trigger("create", "--to", handler.Url)).Error);
        Assert.Contains("own port", Exits(1, await Trigger("update", "--to", cluster.DynamoDbUrl)).Error);
        Assert.Contains("require each other", Exits(1, await Trigger("update", "--max-attempts", "3")).Error);

        await Sdk(cluster).PutItemAsync(
            Orders, new(KeyOf(4)) { ["expires"] = new() { N = $"{DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 1}" } });
        await clock.AdvanceUntil(Eventually(() => !handler.Records.IsEmpty));
        var expiry = handler.Records.First();
        Assert.Contains("table/orders/stream/", expiry.GetProperty("eventSourceARN").GetString());
        Assert.Equal(
            """{"principalId":"dynamodb.amazonaws.com","type":"Service"}""", $"{expiry.GetProperty("userIdentity")}");

        handler.Respond = static _ => throw new InvalidOperationException();
        await Put(cluster, 1, "paid");
        await Eventually(async () => (await Run(cluster, "trigger", "list")).Text.Contains("status 500"));
        Assert.Contains("The trigger index of orders is failing", (await Run(cluster, "status")).Text);
        using var http = new HttpClient();
        await Eventually(async () => (await http.GetStringAsync($"{cluster["node1"].Url}/metrics"))
            .Contains("""dynamo_trigger_failing{table="orders",trigger="index"} 1"""));

        Exits(0, await Trigger("pause"));
        var blocked = Regex.Match(Exits(1, await Run(cluster, "trigger")).Text, @"blocked at (\d+)").Groups[1].Value;
        Exits(0, await Trigger("skip", "--record", blocked));
        Exits(0, await Trigger("resume"));
        Assert.Contains("orders index: active, lag 0.0 s", Exits(0, await Run(cluster, "trigger", "list")).Text);
        Exits(0, await Trigger("delete"));
        Assert.Contains("has no trigger index", Exits(1, await Trigger("pause")).Error);

        Task<ToolRun> Trigger(string verb, params string[] options) =>
            Run(cluster, ["trigger", verb, Orders, "index", .. options]);
    }

    [Fact]
    public async Task A_copy_omits_triggers_and_says_so()
    {
        await using var handler = await MockHandler.Start();
        var (source, target) = (await StartWithTables("source"), await StartWithTables("target"));
        await CreateFilled(source);
        await source.CreateTrigger(Orders, "index", new(handler.Url));
        var copy = Exits(0, await Run(target, "copy", "--from", source["node1"].Url, "--notes", PathOf("notes")));
        Assert.Contains("the trigger index is not copied", copy.Text + copy.Error);
        Assert.Contains("no triggers", Exits(0, await Run(target, "trigger", "list", "--table", Orders)).Text);
        Assert.Empty(handler.Records);
    }

    private static Task<ToolRun> Run(Embedded.EmbeddedCluster cluster, params string[] line) =>
        ToolRun.Of([.. line, "--url", cluster["node1"].Url]);
}
