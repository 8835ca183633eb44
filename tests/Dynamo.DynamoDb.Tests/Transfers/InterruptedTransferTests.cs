using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Platform;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>Transfers whose attempts crash, pause or meet damaged objects. The tests run each attempt.</summary>
public sealed class InterruptedTransferTests : RecoveryTest, IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("dynamo-transfers-");
    private readonly INodePort _port;
    private readonly DirectoryStore _bucket;
    private S3Settings? _s3;
    private TimeProvider _s3Time = TimeProvider.System;

    public InterruptedTransferTests(SweptNode node)
        : base(node)
    {
        _port = node.Port;
        _bucket = new DirectoryStore(_root.CreateSubdirectory("data").FullName);
    }

    private static IEnumerable<string> Keys => Enumerable.Range(10, 40).Select(static i => $"k{i}");

    private static byte[] Lines =>
        Encoding.UTF8.GetBytes(string.Concat(Keys.Select(static key => $"{{\"pk\":{{\"S\":\"{key}\"}}}}\n")));

    public void Dispose() => _root.Delete(recursive: true);

    [Fact]
    public async Task Exports_continue_after_crashes_and_outlive_their_table()
    {
        var table = await RecoverableTable();
        var from = await LatestTime(table);
        foreach (var value in (string[])["1", "2"]) await PutAll(table, value);
        var full = await Export(table);
        var changes = await Export(
            table, $",'ExportType':'INCREMENTAL_EXPORT','IncrementalExportSpecification':{{'ExportFromTime':{from}}}");
        await PutAll(table, "3");
        Assert.Equal(0, (await Call("ListBackups", "")).GetProperty("BackupSummaries").GetArrayLength());
        await SetRecovery(table, "false");
        await Call("DeleteTable", $"'TableName':'{table}'");
        await Run(full);
        var backup = (await Catalog.ListAll(table)).Single(found => found.Transfer is { Fills: false });
        await TableCopy.Run(Node.Service, backup, default);

        Assert.EndsWith(string.Concat(Keys.Select(key => $" {key}=2")), await Finish(full), StringComparison.Ordinal);
        Assert.Equal(42, (await Describe(full)).GetProperty("ItemCount").GetInt32());
        Assert.Equal(string.Join(' ', Keys.Select(key => $"{key}:>2")), await Finish(changes));
        Assert.Equal(6, _root.GetFiles("*.gz", SearchOption.AllDirectories).Length);
        Assert.DoesNotContain(await Catalog.ListAll(table), left => left.KeepsItems);

        async Task<string> Finish(string arn) =>
            await TransferCluster.ReadExport(_bucket, (await RunWithCrashes(arn)).Text("ExportManifest"));
    }

    [Fact]
    public async Task An_export_copies_the_table_only_after_the_backfill_of_a_new_recovery()
    {
        await Eventually("eras are active", () => Task.FromResult(_port.View()?.FormatLevel >= Eras.Level));
        var (table, _) = await Client.CreateTable(viewType: null);
        await Call(
            "UpdateContinuousBackups",
            $"'TableName':'{table}','PointInTimeRecoverySpecification':{{'PointInTimeRecoveryEnabled':true}}");
        await Complete(table);
        var export = await Export(table);
        await Run(export);
        Assert.False(await IsCopying());

        var service = ServiceOn(_port);
        await new TablePass(service.Store, service.Catalog).Run(await Catalog.Describe(table), default);
        await service.Histories.CheckBackfill(await Catalog.Describe(table));
        await Run(export);
        Assert.True(await IsCopying());

        async Task<bool> IsCopying() => (await Catalog.ListAll(table)).Any(found => found.Transfer is { Fills: false });
    }

    [Fact]
    public async Task An_import_continues_after_crashes_and_counts_each_item_once()
    {
        await _bucket.Put("1", Compress("gzip", Lines[..190]), default);
        await _bucket.Put("2", default, default);
        var (arn, table) = await Import(Compress("zstd", Lines[190..]));
        var created = (await Call("DescribeTable", $"'TableName':'{table}'")).GetProperty("Table");
        Assert.Equal(("CREATING", null), (created.Text("TableStatus"), created.At("RestoreSummary")));
        Assert.Equal("import", Assert.Single(await TasksOf(table)).Kind);

        var import = await RunWithCrashes(arn);
        Assert.Equal("COMPLETED 40", $"{import.At("ImportStatus")} {import.At("ProcessedItemCount")}");
        Assert.Equal(40, await Count(table));
        Assert.Null((await Catalog.Describe(table)).History);
    }

    [Fact]
    public async Task A_paused_attempt_cannot_overwrite_a_clients_write()
    {
        var (arn, table) = await Import(Lines);
        var takeover = new Lazy<Task>(async () =>
        {
            await Run(arn);
            await PutAll(table, "client");
        });
        await Assert.ThrowsAnyAsync<TaskSupersededException>(
            () => Run(arn, request => request is BulkWriteRequest ? takeover.Value : Task.CompletedTask));
        Assert.Equal(40, await Count(table, ",'FilterExpression':'attribute_exists(v)'"));
    }

    [Theory]
    [InlineData("delete the table", "CANCELLED ")]
    [InlineData("replace the object", "FAILED ObjectModifiedInS3DuringImport")]
    [InlineData("accept a loss", "FAILED InternalServerError")]
    public async Task An_import_that_cannot_be_completed_leaves_no_table(string action, string outcome)
    {
        var (arn, table) = await Import(Lines);
        await Assert.ThrowsAsync<OperationCanceledException>(() => Run(
            arn, request => request is BulkWriteRequest ? throw new OperationCanceledException() : Task.CompletedTask));
        var store = new TransferStore(Node.Service.Store);
        if (action == "delete the table") await Call("DeleteTable", $"'TableName':'{table}'");
        else if (action == "replace the object") await _bucket.Put("items", Lines.AsMemory(19), default);
        else await store.Write((await store.Read(NameOf(arn)))! with { Generation = 7 });
        await Run(arn);
        var import = await Describe(arn);
        Assert.Equal(outcome, $"{import.At("ImportStatus")} {import.At("FailureCode")}");
        Assert.True(await Catalog.Read(table) is null or { IsDeleting: true });
    }

    [Fact]
    public async Task Unavailable_storage_is_retried_for_an_hour_and_then_the_table_is_released()
    {
        var table = await RecoverableTable();
        await _bucket.Put("AWSDynamoDB", "a file in place of the directory"u8.ToArray(), default);
        var arn = await Export(table);
        await Assert.ThrowsAsync<ObjectStoreException>(() => Run(arn));
        await Assert.ThrowsAsync<ObjectStoreException>(() => Run(arn, ahead: TimeSpan.FromMinutes(30)));
        Assert.Equal("IN_PROGRESS", (await Describe(arn)).Text("ExportStatus"));
        var poll = new JobPoll(Catalog, default);
        Assert.DoesNotContain((await new FillJob(Node.Service).Due(poll))!, step => step.Subject == table);
        await Run(arn, ahead: TimeSpan.FromMinutes(61));
        Assert.Equal("S3Error", (await Describe(arn)).Text("FailureCode"));
        Assert.True(await Catalog.ListAll(table) is [{ Holds.IsEmpty: true }, { KeepsItems: false }]);
    }

    [Theory]
    [InlineData(400, "ExpiredToken", TransferRecord.Export)]
    [InlineData(400, "ExpiredToken", TransferRecord.Import)]
    [InlineData(200, "InternalError", TransferRecord.Export)]
    [InlineData(409, "OperationAborted", TransferRecord.Export)]
    [InlineData(409, "OperationAborted", TransferRecord.Import)]
    public async Task A_transfer_survives_a_transient_S3_error(int status, string code, string kind)
    {
        await using var server = new FlakyS3(_bucket, status, code);
        _s3 = await server.Start();
        if (kind == TransferRecord.Import)
        {
            var (arn, table) = await Import(Lines);
            Assert.Equal("COMPLETED", (await Finish(arn)).Text("ImportStatus"));
            Assert.Equal(40, await Count(table));
        }
        else
        {
            var table = await RecoverableTable();
            await PutAll(table, "1");
            var export = await Finish(await Export(table));
            Assert.Equal("COMPLETED", export.Text("ExportStatus"));
            var items = await TransferCluster.ReadExport(_bucket, export.Text("ExportManifest"));
            Assert.EndsWith(string.Concat(Keys.Select(key => $" {key}=1")), items, StringComparison.Ordinal);
        }

        Assert.InRange(server.Failures, 2, int.MaxValue);

        // Repeats the steps as the runner would.
        async Task<JsonElement> Finish(string arn)
        {
            for (var step = 0; step < 20; step++)
            {
                Assert.True(await Xunit.Record.ExceptionAsync(() => Run(arn)) is null or ObjectStoreException);
                foreach (var backup in await Catalog.ListAll(arn.Split('/')[1]))
                    if (backup is { Transfer.Fills: false, Filling: not null })
                        await TableCopy.Run(Node.Service, backup, default);
            }

            return await Describe(arn);
        }
    }

    [Fact]
    public async Task Deleting_its_table_cancels_an_import_whose_storage_does_not_respond()
    {
        var (arn, table) = await Import(Lines);
        await using var server = new FlakyS3(_bucket, 0, "")
        {
            FirstRead = async http =>
            {
                await Call("DeleteTable", $"'TableName':'{table}'");
                await Task.Delay(Timeout.Infinite, http.RequestAborted);
            },
        };
        _s3 = await server.Start();
        _s3Time = new FakeTimeProvider();

        await Run(arn).WaitAsync(DefaultLimit);

        Assert.Equal("CANCELLED", (await Describe(arn)).Text("ImportStatus"));
    }

    [Fact]
    public async Task Deleting_its_table_cancels_a_restore_that_retries_a_scan()
    {
        var (source, target) = (await RecoverableTable(), TestCluster.NewTableName());
        await Call(
            "RestoreTableToPointInTime",
            $"'SourceTableName':'{source}','TargetTableName':'{target}','UseLatestRestorableTime':true");
        var deletion = new Lazy<Task>(() => Call("DeleteTable", $"'TableName':'{target}'"));
        var port = SweptNode.Intercept(_port, async request =>
        {
            if (request is not ScanRequest) return null;
            await deletion.Value;
            return new NotReady("The node is stopping.");
        });

        // Exhausted retries would throw.
        await TableCopy.Run(ServiceOn(port), await Catalog.Describe(target), default);

        Assert.True(deletion.IsValueCreated);
        Assert.Empty((await Catalog.Describe(source)).Holds);
    }

    [Fact]
    public async Task An_import_waits_for_storage_that_has_worked_before()
    {
        var (arn, table) = await Import(Lines);
        await Assert.ThrowsAsync<OperationCanceledException>(() => Run(
            arn, request => request is BulkWriteRequest ? throw new OperationCanceledException() : Task.CompletedTask));
        Directory.Move(_bucket.Location, _bucket.Location + "-unmounted");
        await Assert.ThrowsAsync<ObjectStoreException>(() => Run(arn));
        Directory.Move(_bucket.Location + "-unmounted", _bucket.Location);
        await Run(arn);
        Assert.Equal(40, await Count(table));
    }

    [Theory]
    [InlineData("empty.gz", "empty.gz:1: The compressed object has no bytes")]
    [InlineData("AWSDynamoDB/1/_started AWSDynamoDB/1/data/a", "AWSDynamoDB/1/manifest-summary.json is missing")]
    public async Task An_incomplete_source_fails_by_name(string keys, string message)
    {
        foreach (var key in keys.Split()) await _bucket.Put(key, default, default);
        var (arn, _) = await Import(Lines);
        await Run(arn);
        Assert.Contains(message, (await Describe(arn)).Text("FailureMessage"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("gzip")]
    [InlineData("zstd")]
    public async Task Every_truncation_of_a_compressed_object_is_an_error(string format)
    {
        var member = Compress(format, Lines);
        await _bucket.Put("items", member.Concat(member).ToArray(), default);
        var listed = await _bucket.List("", default).SingleAsync();
        for (var size = 4; size <= listed.Size; size++)
        {
            using var reader = new ObjectReader(_bucket, listed with { Size = size }, TimeProvider.System, default);
            using var text = new MemoryStream();
            var error = await Xunit.Record.ExceptionAsync(() => reader.Content.CopyToAsync(text));
            if (size % member.Length != 0) Assert.IsType<InvalidDataException>(error);
            else Assert.Equal((null, size / member.Length * Lines.Length), (error, text.Length));
        }
    }

    private static byte[] Compress(string format, byte[] content)
    {
        using var compressed = new MemoryStream();
        using (Stream encoder = format == "gzip"
            ? new GZipStream(compressed, CompressionLevel.Optimal)
            : new ZstdSharp.CompressionStream(compressed)) encoder.Write(content);
        return compressed.ToArray();
    }

    private static string NameOf(string arn) => string.Join(' ', arn.Split('/')[2..]);

    private Task<JsonElement> PutAll(string table, string value) => Call(
        "TransactWriteItems",
        $"'TransactItems':[{string.Join(',', Keys.Select(key =>
            $"{{'Put':{{'TableName':'{table}','Item':{{'pk':{{'S':'{key}'}},'v':{{'S':'{value}'}}}}}}}}"))}]");

    private async Task<int> Count(string table, string members = "") =>
        (await Call("Scan", $"'TableName':'{table}'{members}")).GetProperty("Count").GetInt32();

    private async Task<Telemetry.TaskSummary[]> TasksOf(string table) =>
        [.. (await TaskSummaries.Read(Node.Service.Store, await Catalog.List())).Where(task => task.Table == table)];

    private async Task<string> Export(string table, string members = "") =>
        (await Call("ExportTableToPointInTime", $"'TableArn':'{table}','S3Bucket':'data'{members}"))
            .Text("ExportDescription.ExportArn");

    private async Task<(string Arn, string Table)> Import(byte[] content)
    {
        await _bucket.Put("items", content, default);
        var table = TestCluster.NewTableName();
        var request = SampleRequests.Of("ImportTable", table).Single()[1..^1].Replace("CSV", "DYNAMODB_JSON");
        return ((await Call("ImportTable", request)).Text("ImportTableDescription.ImportArn"), table);
    }

    private async Task<JsonElement> Describe(string arn)
    {
        var noun = arn.Split('/')[2] == TransferRecord.Export ? "Export" : "Import";
        return (await Call($"Describe{noun}", $"'{noun}Arn':'{arn}'")).EnumerateObject().Single().Value;
    }

    // Each attempt gets one more request than the one before, and the last request's response is lost.
    private async Task<JsonElement> RunWithCrashes(string arn)
    {
        var attempts = 0;
        while (await TasksOf(arn.Split('/')[1]) is var tasks && (await new TransferStore(Node.Service.Store)
            .ListRunning()).Exists(task => task.Subject == NameOf(arn)))
        {
            Assert.Contains(tasks, task => task.Kind == arn.Split('/')[2]);
            var left = ++attempts;
            var error = await Xunit.Record.ExceptionAsync(() => Run(arn, async request =>
            {
                var remaining = Interlocked.Decrement(ref left);
                if (remaining == 0) await _port.Execute(request);
                if (remaining <= 0) throw new OperationCanceledException();
            }));
            Assert.True(error is null or OperationCanceledException && attempts < 500, $"{error}");
        }

        Assert.True(attempts > 10);
        return await Describe(arn);
    }

    // Runs an attempt in a new process, as if the claim of any earlier one had expired.
    private async Task Run(string arn, Func<ClientRequest, Task>? before = null, TimeSpan ahead = default)
    {
        var (store, key) = (Node.Service.Store, TableStore.ClaimKey("transfer", NameOf(arn)));
        if (await store.Read(key) is { } claim) await store.CompareAndSet(key, claim.Context, null);
        var port = SweptNode.Intercept(_port, async request =>
        {
            if (before is not null) await before(request);
            return null;
        });
        await new TransferJob(ServiceOn(port, ahead)).Run(NameOf(arn), arn.Split('/')[1], default);
    }

    private DynamoDbService ServiceOn(INodePort port, TimeSpan ahead = default) =>
        new(port, new FastClock(ahead), NullLogger.Instance, InterceptedNode.Timeout)
        {
            Objects = new ObjectStorage(_s3 ?? new S3Settings(new Uri(_root.FullName)), _s3Time),
            Store = { Limits = new JobLimits(PageSize: 5, SmallTableItems: 1) },
        };

    private async Task<JsonElement> Call(string name, string members)
    {
        var operation = ApiOperations.All.Single(known => known.Name == name);
        var request = new RequestReader(JsonElement.Parse($"{{{members}}}".Replace('\'', '"')))
        {
            Authorization = new([new AccessToken("a", Right.Administer) { S3Prefixes = [new("data", "")] }], operation),
        };
        using var response = new ResponseBody();
        await ServiceOn(_port).Run(operation, request, response.Json);
        return JsonElement.Parse(response.Complete().Span);
    }

    private sealed class FastClock(TimeSpan ahead) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + ahead;
    }
}
