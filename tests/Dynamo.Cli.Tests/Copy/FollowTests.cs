using System.Text.Json;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Cli.Http;
using Dynamo.DynamoDb;
using Dynamo.Embedded;
using Dynamo.Storage;

namespace Dynamo.Cli.Tests.Copy;

/// <summary><c>dynamo copy --follow</c>.</summary>
[Trait("Speed", "Slow")]
public sealed class FollowTests : TableCopyFixture
{
    private const string Expired = "ExpiredTokenException";

    private MockDynamoDb _source = null!;
    private EmbeddedCluster _target = null!;

    public override async Task InitializeAsync()
    {
        (_source, _target) = (await MockDynamoDb.Start(), await StartWithTables("new"));
        for (var key = 0; key < 10; key++) _source.Write(key, "old");
        _source.Enable();
    }

    public override async Task DisposeAsync()
    {
        await _source.DisposeAsync();
        await base.DisposeAsync();
    }

    [Fact]
    public async Task Every_write_arrives_despite_splits_throttling_and_expired_tokens_and_iterators()
    {
        var (random, calls, scans, reads) = (new Random(7), 0, 0, 0);
        _source.Status = "ENABLING";
        _source.OnCall = operation =>
        {
            if (_source.Status == "DISABLED") return null;
            _source.Write(random.Next(20), random.Next(3) == 0 ? null : $"v{++calls}");
            if (operation == "DescribeStream") _source.Status = "ENABLED";
            if (operation == "Scan" && ++scans == 3) return Expired;
            if (operation != "GetRecords") return null;
            if (++reads is 3 or 9 or 25) _source.Split();
            if (reads is 12) _source.ExpireIterators();
            if (reads is 40) _source.Disable();
            return reads switch { 6 => "LimitExceededException", 8 => "InternalServerError", 20 => Expired, _ => null };
        };

        Assert.Contains("Renew the credentials", Exits(1, await Follow()).Error);
        Assert.Contains("Renew the credentials", Exits(1, await Follow()).Error);
        Assert.Contains("all of its changes are copied", Exits(0, await Follow()).Text);

        Assert.Equal(_source.States, await States(_target));
        Assert.Equal(1, _source.Scans);
    }

    [Theory]
    [InlineData("trimmed", "TrimmedDataAccessException")]
    [InlineData("trimmed child", "TrimmedDataAccessException")]
    [InlineData("expired shard", "ResourceNotFoundException")]
    [InlineData("expired child", "expired before it was read")]
    [InlineData("new stream", "has a new stream")]
    [InlineData("long pause", "not read for about a day")]
    public async Task A_gap_causes_a_scan_that_also_finds_deletes(string gap, string cause)
    {
        await FollowUntilScanned();
        _source.Change(() =>
        {
            if (gap.EndsWith("child", StringComparison.Ordinal)) _source.Split(children: 1);
            var lossy = _source.Shards[^1];
            _source.Write(1, "missed");
            _source.Write(2, null);
            _source.Split(children: 1);
            if (gap.StartsWith("trimmed", StringComparison.Ordinal)) _source.Trim(lossy);
            else if (gap.StartsWith("expired", StringComparison.Ordinal)) _source.Shards.Remove(lossy);
            else if (gap == "new stream") _source.Enable();
            else lossy.Records.Clear();
        });
        if (gap == "long pause")
        {
            using var notes = new CopyNotes(PathOf("notes"));
            notes.Keep($"table {_source.TableId} stream listed", "1");
        }

        _source.OnCall = operation =>
        {
            if (operation != "Scan" || _source.Status == "DISABLED") return null;
            _source.Write(0, "behind-the-scan");
            _source.Disable();
            return null;
        };

        Assert.Contains(cause, Exits(0, await Follow()).Error);
        Assert.Equal(_source.States, await States(_target));
        Assert.Equal(2, _source.Scans);
    }

    [Fact]
    public async Task An_emulator_that_cannot_describe_a_disabled_stream_is_scanned_once_more()
    {
        await FollowUntilScanned();
        _source.Change(() => _source.Write(1, null));
        _source.Change(_source.Disable);
        _source.OnCall = static operation => operation == "DescribeStream" ? MockDynamoDb.Crash : null;

        Assert.Contains("cannot describe its disabled stream", Exits(0, await Follow()).Error);
        Assert.Equal(_source.States, await States(_target));
    }

    [Fact]
    public async Task A_conflict_keeps_the_clients_item_and_stays_queued()
    {
        await FollowUntilScanned();
        foreach (var key in (string[])["1", "2"])
            await Sdk(_target).PutItemAsync(Orders, new() { ["sk"] = new() { N = key }, ["state"] = new("mine") });
        _source.Change(() =>
        {
            _source.Write(1, "theirs");
            _source.Write(2, null);
            _source.Write(3, "theirs");
            _source.Disable();
        });

        Assert.Contains("2 not copied", Exits(1, await Follow()).Text);
        Assert.Contains("1=mine 2=mine 3=theirs", await States(_target));

        foreach (var key in (string[])["1", "2"])
            await Sdk(_target).DeleteItemAsync(Orders, new() { ["sk"] = new() { N = key } });
        Exits(0, await Follow());
        Assert.Equal(_source.States, await States(_target));
    }

    [Fact]
    public async Task A_table_that_is_recreated_in_the_source_deletes_nothing_in_the_target()
    {
        await FollowUntilScanned();
        _source.Change(() => _source.Write(0, null));
        _source.OnCall = operation =>
        {
            if (operation == "BatchGetItem") _source.TableId = Guid.NewGuid().ToString();
            return null;
        };

        Assert.Contains("deleted in the source", Exits(1, await Follow()).Error);
        Assert.StartsWith("0=", await States(_target));
    }

    [Fact]
    public async Task Following_needs_one_table_a_stream_and_its_endpoint()
    {
        Assert.Contains("exactly one --table", Exits(2, await Follow("--table", "other")).Error);
        Assert.Contains("cannot be combined", Exits(2, await Follow("--verify")).Error);
        Assert.Contains("only to DynamoDB", Exits(2, await Copy(".", _target, "--follow", "--table", Orders)).Error);
        _source.Disable();
        Assert.Contains("StreamEnabled=true", Exits(1, await Follow()).Error);
        Assert.Empty((await Sdk(_target).ListTablesAsync()).TableNames);

        Assert.Equal("streams.dynamodb.eu-west-1.amazonaws.com", StreamsHost("dynamodb.eu-west-1.amazonaws.com"));
        Assert.Equal("streams.dynamodb.eu-west-1.amazonaws.com", StreamsHost("1234.ddb.eu-west-1.amazonaws.com"));
        Assert.Equal("streams-dynamodb-fips.us-east-1.api.aws", StreamsHost("dynamodb-fips.us-east-1.api.aws"));
        Assert.Equal("localhost", StreamsHost("localhost:8000"));
        Assert.Throws<CommandFailure>(() => StreamsHost("vpce-1a.dynamodb.us-east-2.vpce.amazonaws.com"));

        static string StreamsHost(string host) => new DynamoDbEndpoint(new($"https://{host}"), "").StreamsUrl().Host;
    }

    [Fact]
    public void A_key_that_is_reported_during_its_copy_stays_queued()
    {
        using var notes = new CopyNotes(PathOf("notes"));
        notes.BeginFollowing();
        notes.Enqueue("q", [([1], 10), ([2], 11), ([1], 12)], []);
        var taken = notes.Queued("q", after: 0, limit: 9);
        Assert.Equal((2, 10), notes.Backlog("q"));

        notes.Enqueue("q", [([2], 13)], []);
        notes.Dequeue(taken);

        Assert.Equal([2], Assert.Single(notes.Queued("q", taken[^1].Position, limit: 9)).Key);
        Assert.Equal((1, 13), notes.Backlog("q"));
    }

    [Fact]
    public async Task An_item_that_returns_unchanged_after_an_interrupted_delete_is_copied_again()
    {
        await FollowUntilScanned();
        using var notes = new CopyNotes(PathOf("notes"));
        using var target = await CopyTarget.Open(
            new NodeClient(new Uri(_target["node1"].Url)), new(), new(TimeSpan.FromMinutes(1)), default);
        var table = (await new StoredTables(target.Reader).Describe(Orders, default))!;
        var item = Item.Read(JsonElement.Parse("""{"sk":{"N":"1"},"state":{"S":"old"}}"""));
        var key = table.KeyOfItem(item);
        var copied = notes.Find([key])[0].Tag;

        // The rate limit holds the delete back, and a client's delete stands in for it.
        using var crash = new CancellationTokenSource();
        var deleting = (await Copier(rate: 1)).Delete([key], crash.Token);
        await Eventually("the delete is noted", () => notes.Find([key])[0].Tag != copied);
        await crash.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => deleting);
        await Sdk(_target).DeleteItemAsync(Orders, new() { ["sk"] = new() { N = "1" } });

        await (await Copier(rate: null)).Copy([item], default);
        Assert.Equal(_source.States, await States(_target));

        async Task<ItemCopier> Copier(int? rate)
        {
            var report = new CopyReport(new(Stream.Null, TextWriter.Null, false), isJson: false, isDryRun: false);
            var run = new TableRun(target, notes, new() { Rate = rate }, report);
            await run.Rate.Wait(keys: 3600, default);
            return new ItemCopier(run, table, new(TableSelection.BucketOf(Orders)), pass: 1);
        }
    }

    // Changes are read from the source only after the scan, so the first such read ends the run. Item 0 stays queued.
    private async Task FollowUntilScanned()
    {
        _source.Write(0, "new");
        _source.OnCall = static operation => operation == "BatchGetItem" ? Expired : null;
        Assert.Matches(@"table/orders: lag \d+ s, \d keys? queued", Exits(1, await Follow()).Error);
        _source.OnCall = static _ => null;
    }

    private Task<ToolRun> Follow(params string[] options) => ToolRun.With(
        new(Credentials)
        {
            ["AWS_SECRET_ACCESS_KEY"] = MockDynamoDb.Secret,
            ["AWS_SESSION_TOKEN"] = MockDynamoDb.Token,
            ["AWS_REGION"] = MockDynamoDb.Region,
        },
        [
            "copy", "--from", $"dynamodb+{_source.Url}", "--from-streams", _source.StreamsUrl, "--table", Orders,
            "--follow", "--parallel=1", "--url", _target["node1"].Url, "--notes", PathOf("notes"), .. options,
        ]).WaitAsync(TimeSpan.FromMinutes(1));
}
