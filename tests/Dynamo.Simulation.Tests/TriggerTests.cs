using System.Text.Json;
using Dynamo.DynamoDb;
using static Dynamo.Simulation.SimulatedTime;
using static Dynamo.Simulation.Tests.QuietTables;

namespace Dynamo.Simulation.Tests;

/// <summary>Stream triggers in scripted situations. The tables profile adds random faults.</summary>
[Trait("Speed", "Slow")]
public sealed class TriggerTests
{
    private const long Poison = 7;

    private static readonly (string, object)[] GiveUp =
        [("From", "start"), ("MaxAttempts", 2), ("DeadLetterTable", "failed")];

    private readonly RunJournal _journal = new();
    private QuietTables _tables = null!;
    private int _written;

    private TableCluster Cluster => _tables.Cluster;

    [Fact]
    public void A_faultless_run_delivers_each_record_once_from_the_chosen_position() => Run(async () =>
    {
        await Put(10);
        await Cluster.Delay(2 * Second);
        var time = (Epoch + Cluster.Now - Second) / 1e6;
        await Put(10);
        var start = await Create("start", ("From", "start"), ("BatchSize", 3));
        var (timed, latest) = (await Create("timed", ("FromTime", time)), await Create("latest"));
        var modified = await Create("modified", ("Events", "MODIFY"));
        await Put(10);
        await Cluster.Insist("PutItem", (Source with { Number = 1 }).Put("h00", 31));
        await Cluster.Delay(20 * Second);
        Assert.Equal(Range(1, 31), Values(start));
        Assert.Equal(Range(11, 31), Values(timed));
        Assert.Equal(Range(21, 31), Values(latest));
        Assert.Equal([31], Values(modified));
        Assert.Equal(0, Number(await modified.Status(), "lag_seconds"));
    });

    [Fact]
    public void A_poison_record_blocks_only_its_shard_until_it_is_skipped() => Run(async () =>
    {
        await Put(40);
        var all = await Create("all", ("From", "start"));
        var handler = await Create("poisoned", RejectPoison, ("From", "start"), ("Concurrency", 1));
        await Cluster.Delay(10 * Second);
        var poison = all.Records.Find(static record => SimulatedHandler.ValueOf(record) == Poison);
        var blocked = all.Records.Where(record => record.Text("eventID")![..18] == poison.Text("eventID")![..18])
            .Select(SimulatedHandler.ValueOf).SkipWhile(static value => value != Poison).ToList();
        Assert.InRange(blocked.Count, 2, 20);
        Assert.Equal(Range(1, 40).Except(blocked), Values(handler));

        var number = Assert.Single((await handler.Status())!.Value.List("blocked_at"));
        var skip = handler.Request(("SequenceNumber", number));
        await Cluster.Insist("SkipTriggerRecord", skip);
        Assert.Equal(ApiResponse.Invalid, (await Cluster.Call("SkipTriggerRecord", skip)).Error);
        await Cluster.Delay(5 * Second);
        Assert.Equal(Range(1, 40).Except([Poison]), Values(handler));
    });

    [Fact]
    public void A_poison_record_becomes_one_dead_letter_and_an_outage_causes_none() => Run(async () =>
    {
        await Cluster.Insist("CreateTable", SimulatedHandler.DeadLetterTable);
        await Put(20);
        var handler = await Create(
            "poisoned", _ => new(Cluster.Pick([401, 403, 404, 429, 502, 503, 504])),
            ("From", "start"), ("BatchSize", 1), ("MaxAttempts", 3), ("DeadLetterTable", "failed"));
        await _tables.Until(() => Task.FromResult(handler.Calls >= 24));
        handler.Rejects = RejectPoison;
        await Cluster.Insist("UpdateTrigger", handler.Request(("BatchSize", 100)));
        await Cluster.Delay(10 * Second);
        Assert.Equal(Range(1, 20).Except([Poison]), Values(handler));
        var letter = Assert.Single((await Cluster.Insist("Scan", new { TableName = "failed" })).Body.List("Items"));
        Assert.Equal($"{Poison}-h0", letter.Text("Keys", "M", "pk", "S"));
        Assert.Equal(1, Number(await handler.Status(), "dead_letters"));
        Assert.InRange(Number(await handler.Status(), "last_dead_letter_seconds"), 0, 600);
        var loop = await Cluster.Call("CreateTrigger", new SimulatedHandler(Cluster, "failed", "loop").Request());
        Assert.Contains("is a dead-letter table", $"{loop}");
    });

    [Fact]
    public void A_probe_is_processed_once_and_keeps_the_order_of_its_item() => Run(async () =>
    {
        await Cluster.Insist("CreateTable", SimulatedHandler.DeadLetterTable);
        await PutInOneShard(Poison, "h00", "h00", "h01", "h01", "h02");
        var handler = await Create("crashing", CrashOnPoison, GiveUp);
        await _tables.Until(async () => Number(await handler.Status(), "dead_letters") == 1);
        await Cluster.Delay(5 * Second);
        Assert.Equal([9, 10, 8, 11], handler.Records.Select(SimulatedHandler.ValueOf));
    });

    [Fact]
    public void A_lone_record_is_blamed_only_once_another_shard_has_succeeded() => Run(async () =>
    {
        await PutInOneShard(Poison, "h00");
        var handler = await Create("crashing", CrashOnPoison, ("From", "start"));
        await _tables.Until(() => Task.FromResult(handler.Calls >= 5));
        var status = (await handler.Status())!.Value;
        Assert.Empty(status.List("blocked_at"));
        Assert.Matches("^The handler is down.*If it is up.*dynamo trigger skip source crashing", status.Text("error"));
        await Cluster.Insist("PutItem", Source.Put("h10", 1));
        await _tables.Until(async () => (await handler.Status())!.Value.List("blocked_at") is [_]);
        status = (await handler.Status())!.Value;
        Assert.DoesNotContain("down", status.Text("error"));

        // A sequence number ends with its shard.
        var other = Assert.Single(handler.Records).Text("dynamodb", "SequenceNumber")!;
        Assert.NotEqual(other[^2..], $"{status.List("blocked_at")[0]}"[^2..]);
    });

    [Fact]
    public void A_handler_that_accepts_only_duplicates_causes_no_dead_letter() => Run(async () =>
    {
        await Cluster.Insist("CreateTable", SimulatedHandler.DeadLetterTable);
        var handler = await Create("deduplicating", GiveUp);
        await PutInOneShard(1, "h00");
        await _tables.Until(() => Task.FromResult(handler.Records.Count == 1));

        handler.FailsAt = static record => SimulatedHandler.ValueOf(record) == 1 ? null : new(new(504));
        await PutInOneShard(2, "h01");
        await Cluster.Delay(120 * Second);
        var status = await handler.Status();
        handler.FailsAt = static _ => null;
        await Cluster.Delay(60 * Second);

        Assert.Equal(0, Number(status, "dead_letters"));
        Assert.Contains("no other record", $"{status}");
        Assert.Equal([1, 2], Values(handler));
    });

    [Fact]
    public void A_load_balancer_with_one_dead_server_of_two_causes_no_dead_letter() => Run(async () =>
    {
        await Cluster.Insist("CreateTable", SimulatedHandler.DeadLetterTable);
        await PutInOneShard(1, "h00", "h01", "h02", "h03", "h04", "h05");
        var calls = 0;
        var handler = await Create("balanced", _ => calls++ % 2 == 0 ? new(502) : null, GiveUp);
        await Cluster.Delay(10 * Second);
        Assert.Equal(Range(1, 6), Values(handler));
    });

    [Theory]
    [InlineData(10, 10)]
    [InlineData(86_400, 300)]
    public void Retry_After_delays_every_shard_up_to_a_limit(int requested, int expected) => Run(async () =>
    {
        await Put(20);
        var throttled = new HandlerResponse(429) { RetryAfter = TimeSpan.FromSeconds(requested) };
        var handler = await Create("throttled", _ => throttled, ("From", "start"), ("Concurrency", 1));
        await _tables.Until(() => Task.FromResult(handler.Calls > 0));
        await Cluster.Delay((expected - 1) * Second);
        Assert.Equal(1, handler.Calls);
        await Cluster.Delay(4 * Second);
        Assert.Equal(2, handler.Calls);
        handler.Rejects = static _ => null;
        await Cluster.Insist("ResumeTrigger", handler.Request());
        Assert.InRange(await UntilDelivered(handler), 0, 5);
    });

    [Fact]
    public void A_hanging_or_paused_trigger_delays_no_other() => Run(async () =>
    {
        var (hanging, paused, other) = (await Create("hanging"), await Create("paused"), await Create("other"));
        hanging.Duration = 3600 * Second;
        await Put(20);
        await UntilDelivered(paused);
        await Cluster.Insist("PauseTrigger", paused.Request());
        await Put(20);
        Assert.InRange(await UntilDelivered(other), 0, 2);
        await UntilState(hanging, "failing");
        Assert.Equal(Range(1, 20), Values(paused));
        await Cluster.Insist("ResumeTrigger", paused.Request());
        await UntilDelivered(paused);
    });

    [Fact]
    public void Delivery_resumes_within_45_seconds_of_a_kill() => Run(async () =>
    {
        var handler = await Create("index");
        foreach (var node in _tables.Simulator.Members.ToList())
        {
            await Put(20);
            await UntilDelivered(handler);
            var killedAt = Cluster.Now;
            _tables.Simulator.Kill(node);
            await Put(20);
            await UntilDelivered(handler);
            Assert.InRange(Cluster.Now - killedAt, 0, 45 * Second);
            _tables.Simulator.Start(node);
            await Cluster.Delay(20 * Second);
        }
    });

    [Fact]
    public void Undelivered_records_outlast_the_stream_retention_and_the_table() => Run(async () =>
    {
        var handler = await Create("index", static _ => new(503));
        await Put(20);
        await Cluster.Insist("DeleteTable", Source.Table());
        await Maintain();
        handler.Rejects = static _ => null;
        await UntilDelivered(handler);
        await UntilState(handler, null);
    });

    [Fact]
    public void A_nearly_full_disk_ends_the_retention_and_stops_the_trigger_at_the_gap() => Run(async () =>
    {
        var handler = await Create("index", static _ => new(503));
        await Put(1);
        _tables.Service.FreeDiskBytes = static () => 1 << 20;
        await Maintain();
        await UntilState(handler, "stopped");
        handler.Rejects = static _ => null;
        await Put(19);
        Assert.Contains("--accept-gap", $"{await Cluster.Call("ResumeTrigger", handler.Request())}");
        await Cluster.Delay(5 * Second);
        Assert.Empty(handler.Records);
        await Cluster.Insist("ResumeTrigger", handler.Request(("AcceptGap", true)));
        await Cluster.Delay(5 * Second);
        Assert.Equal(Range(2, 20), Values(handler));
    });

    [Fact]
    public void A_repeated_creation_does_not_hide_a_replaced_stream() => Run(async () =>
    {
        var handler = await Create("index");
        await Cluster.Insist("UpdateTable", Source.SetStream(false));
        await UntilState(handler, "ended");
        Assert.Equal("Its stream was disabled.", (await handler.Status())?.Text("error"));
        await Cluster.Insist("UpdateTable", Source.SetStream(true));
        await Put(3);
        Assert.Contains("--accept-gap", $"{await Cluster.Call("CreateTrigger", handler.Request())}");
        await Cluster.Insist("ResumeTrigger", handler.Request(("AcceptGap", true)));
        await UntilDelivered(handler);
        var early = new SimulatedHandler(Cluster, Source.TableName, "early").Request(("FromTime", Epoch / 1e6));
        Assert.Contains("--from start", $"{await Cluster.Call("CreateTrigger", early)}");
    });

    [Fact]
    public void A_cluster_whose_addresses_all_change_at_once_counts_as_a_copy() => Run(async () =>
    {
        await Move("a", "b");
        var handler = await Create("index");
        await Move("b", "c");
        await Move("c", "d");
        await Put(1);
        await UntilDelivered(handler);
        await Move("x", "y");
        await Put(1);
        await Cluster.Delay(5 * Second);
        Assert.Equal((1, "stopped"), (handler.Calls, (await handler.Status())?.Text("state")));
        await Cluster.Insist("ResumeTrigger", handler.Request(("AcceptGap", true)));
        await UntilDelivered(handler);

        Task Move(params string[] addresses)
        {
            foreach (var node in _tables.Simulator.Members)
                ((SimulatedPort)((TableProcess)node.Layer!).Service.Node).HeardAddresses = addresses;
            return Cluster.Delay(20 * Second);
        }
    });

    [Fact]
    public void The_old_address_of_a_node_that_has_not_started_does_not_hide_a_copy() => Run(async () =>
    {
        SetAddresses(heard: ["a", "b", "joined"], unheard: []);
        var handler = await Create("index");
        SetAddresses(heard: ["x", "y"], unheard: ["joined"]);
        await Cluster.Delay(20 * Second);
        await Put(1);
        await Cluster.Delay(20 * Second);
        Assert.Equal((0, "stopped"), (handler.Calls, (await handler.Status())?.Text("state")));

        // The node has kept its address after all.
        SetAddresses(heard: ["x", "y", "joined"], unheard: []);
        await UntilDelivered(handler);

        void SetAddresses(string[] heard, string[] unheard)
        {
            foreach (var node in _tables.Simulator.Members)
            {
                var port = (SimulatedPort)((TableProcess)node.Layer!).Service.Node;
                (port.HeardAddresses, port.UnheardAddresses) = (heard, unheard);
            }
        }
    });

    [Fact]
    public void A_restored_table_has_no_trigger() => Run(async () =>
    {
        await Create("index");
        var backup = await Cluster.Insist("CreateBackup", new { Source.TableName, BackupName = "backup" });
        var restore = new { BackupArn = backup.Body.Text("BackupDetails", "BackupArn"), TargetTableName = "copy" };
        await _tables.Until(async () => (await Cluster.Call("RestoreTableFromBackup", restore)).IsOk);
        await _tables.UntilCreated("copy");
        Assert.Single((await _tables.Service.Catalog.ListAll()).SelectMany(static table => table.Triggers));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_checker_catches_a_cursor_that_advances_before_the_response(bool isPlanted) => Run(async () =>
    {
        var arn = (await Cluster.Insist("DescribeTable", Source.Table())).Body.Text("Table", "LatestStreamArn")!;
        var stream = new StreamJournal(arn, new Lifetime(0, 0));
        var trigger = new TriggerOperator(Cluster, _journal, Source.TableName, stream);
        trigger.Handler.Flakiness = 0.5;
        await trigger.TryCreate();
        for (var round = 0; round < 5; round++) await Task.WhenAll(Put(10), Cluster.Delay(Second));
        await Cluster.Insist("UpdateTable", Source.SetStream(false));
        await new StreamConsumer(Cluster, _journal, Source, stream).Run();
        await UntilState(trigger.Handler, null);
        AssertFindings(isPlanted ? [TriggerOperator.Checker] : []);
    }, isPlanted ? new AdvanceBeforeResponse() : null);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_checker_catches_a_restored_cluster_that_ignores_the_generation(bool isPlanted) => Run(async () =>
    {
        var triggers = new CarelessTriggerOperator(Cluster, _journal);
        var administrator = new CarelessAdministrator(Cluster, _journal, () => { }) { OnRestore = triggers.OnRestore };
        var handler = await triggers.Create(new PromisedTable(Source));
        handler.Rejects = static _ => new(503);
        await Put(1);
        await UntilState(handler, "failing");
        administrator.BeginRound();
        administrator.RestoreCluster();
        handler.Rejects = static _ => null;
        await administrator.Recover();
        await Cluster.Delay(45 * Second);
        await triggers.Finish();
        Assert.NotEmpty(handler.Records);
        AssertFindings(isPlanted ? [CarelessTriggerOperator.Checker] : []);
    }, isPlanted ? new IgnoreGeneration() : null);

    private static IEnumerable<long> Range(long first, long last) => Enumerable.Sequence(first, last, 1);

    private static List<long> Values(SimulatedHandler of) => [.. of.Records.Select(SimulatedHandler.ValueOf).Order()];

    private static double Number(JsonElement? status, string name) => status!.Value.GetProperty(name).GetDouble();

    private static HandlerResponse? RejectPoison(List<JsonElement> batch) =>
        batch.Select(SimulatedHandler.ValueOf).Contains(Poison) ? new(500) : null;

    private static HandlerResponse? CrashOnPoison(List<JsonElement> batch) =>
        RejectPoison(batch) is null ? null : new(502);

    private void AssertFindings(string[] checkers) =>
        Assert.Equal(checkers, _journal.Verdict.Findings.Select(static finding => finding.Checker));

    private void Run(Func<Task> script, TableMutant? mutant = null) => QuietTables.Run(
        Of(3, partitions: 8) with { Settings = NodeSettings.Standard with { StreamRetention = new(0, 1, 0) } },
        async tables =>
        {
            _tables = tables;
            await Cluster.Insist("CreateTable", Source.Create(hasIndex: false, hasStream: true));
            await script();
            return true;
        },
        mutant: mutant);

    private Task<SimulatedHandler> Create(string name, params (string, object)[] settings) =>
        Create(name, static _ => null, settings);

    private async Task<SimulatedHandler> Create(
        string name, Func<List<JsonElement>, HandlerResponse?> rejects, params (string, object)[] settings)
    {
        var handler = new SimulatedHandler(Cluster, Source.TableName, name) { Rejects = rejects };
        await Cluster.Insist("CreateTrigger", handler.Request(settings));
        return handler;
    }

    private async Task Put(int items)
    {
        foreach (var value in Range(_written + 1, _written + items))
            await Cluster.Insist("PutItem", (Source with { Number = value }).Put("h00", value));
        _written += items;
    }

    // The pauses keep the items in this order in the log.
    private async Task PutInOneShard(long firstValue, params string[] names)
    {
        foreach (var (i, name) in names.Index())
            await Task.WhenAll(Cluster.Insist("PutItem", Source.Put(name, firstValue + i)), Cluster.Delay(Second));
    }

    // The first two runs store checkpoints, which are older than the stream's retention at the third.
    private async Task Maintain()
    {
        foreach (var seconds in (int[])[1, 1, 70])
        {
            await Cluster.Delay(seconds * Second);
            var table = Assert.Single(await _tables.Service.Catalog.ListAll());
            await new HistoryMaintenance(_tables.Service).Run(table, default);
        }
    }

    private Task<double> UntilDelivered(SimulatedHandler handler) =>
        _tables.Until(() => Task.FromResult(Values(handler).Distinct().SequenceEqual(Range(1, _written))));

    private Task<double> UntilState(SimulatedHandler handler, string? state) =>
        _tables.Until(async () => (await handler.Status())?.Text("state") == state);

    private sealed class AdvanceBeforeResponse : TableMutant
    {
        public override Task<Outcome> Execute(TableProcess process, ClientRequest request) => process.Execute(request);

        public override Task<HandlerResponse> Await(Task<HandlerResponse> call) =>
            Task.FromResult(new HandlerResponse(200));
    }

    private sealed class IgnoreGeneration : TableMutant
    {
        public override async Task<Outcome> Execute(TableProcess process, ClientRequest request) =>
            await process.Execute(request) switch
            {
                LogExtent extent => extent with { Generation = 0 },
                LogSlice slice => slice with { Generation = 0 },
                var other => other,
            };
    }
}
