using System.Collections.Concurrent;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.Embedded;
using Microsoft.Extensions.Logging.Abstractions;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The tasks of the sweep, with other writes and faults at chosen moments.</summary>
public sealed class SweepTests : IClassFixture<SweptNode>, IAsyncLifetime
{
    private static readonly long Now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    private readonly SweptNode.SkippingClock _time = new();
    private readonly TableStore _store, _intercepted;
    private readonly List<string> _warnings = [];
    private readonly Catalog _catalog;
    private Func<ClientRequest, Task<Outcome?>> _before = static _ => Task.FromResult<Outcome?>(null);
    private TableDefinition _table = new(TestCluster.NewTableName(), $"{Guid.NewGuid():N}", new("pk", AttributeType.S), null);

    public SweepTests(SweptNode node)
    {
        _store = new TableStore(node.Port, _time);
        _intercepted = new TableStore(SweptNode.Intercept(node.Port, request => _before(request)), _time)
        {
            CorruptItems = new CorruptItems(_time, _warnings.Add),
            Limits = new JobLimits { MinSwapItems = 2 },
        };
        _catalog = new Catalog(node.Port, _time);
    }

    public Task InitializeAsync() => _catalog.Create(_table);

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_backfill_neither_undoes_a_concurrent_write_nor_revives_a_deleted_item()
    {
        var old = _table;
        await Task.WhenAll(Put("changed", "red"), Put("deleted", "red"), Put("untouched", "red"));
        var index = await AddIndex();
        BeforeFirst(request => IsWriteOf(request, "changed"), () => Put("changed", "blue", old));
        BeforeFirst(request => IsWriteOf(request, "deleted"), () => Write("deleted", null));

        await Pass();

        Assert.Equal(["changed", "untouched"], await Indexed(index));
        Assert.Equal(ItemOf("changed", "blue"), StoredItem.From((await _store.Read(KeyOf("changed")))!));
        Assert.False((await _catalog.Describe(_table.Name)).Indexes[0].IsBackfilling);
    }

    [Theory]
    [InlineData(15, false)]
    [InlineData(130, true)]
    public async Task A_backfill_uses_swaps_only_for_partitions_with_many_items(int items, bool usesSwaps)
    {
        await Task.WhenAll(Enumerable.Range(0, items).Select(i => Put($"{i}", "red")));
        var (index, hasSwapped) = (await AddIndex(), false);
        BeforeFirst(static request => request is BulkSwapRequest, () => Task.FromResult(hasSwapped = true));

        await new TablePass(new TableStore(_intercepted.Node, _time), _catalog).Run(_table, default);

        Assert.Equal(usesSwaps, hasSwapped);
        Assert.Equal(items, (await Indexed(index)).Count());
    }

    [Fact]
    public async Task A_backfill_swaps_even_one_large_item_so_that_its_payload_stays()
    {
        var item = ItemOf("large", "red").With("text", AttributeValue.Of(new string('x', 390_000)));
        await Write("large", StoredItem.Encode(_table, item));
        var (index, singles) = (await AddIndex(), 0);
        BeforeFirst(
            request => request is ConsistentWriteRequest && IsWriteOf(request, "large"),
            () => Task.FromResult(++singles));

        await Pass();

        Assert.Equal(0, singles);
        Assert.Equal(["large"], await Indexed(index));
        Assert.Equal(item, StoredItem.From((await _store.Read(KeyOf("large")))!));
    }

    [Fact]
    public async Task A_backfill_halves_a_failed_swap_and_writes_only_the_neighbors_of_a_changed_item_singly()
    {
        string[] names = [.. Enumerable.Range(100, 100).Select(static i => $"{i}")];
        await Task.WhenAll(names.Select(name => Put(name, "red")));
        var (old, index, singles) = (_table, await AddIndex(), new ConcurrentBag<Key>());
        _before = request =>
        {
            if (request is ConsistentWriteRequest { Key: var key } && key.Bucket == _table.Bucket) singles.Add(key);
            return Task.FromResult<Outcome?>(null);
        };
        BeforeFirst(request => IsWriteOf(request, "150"), () => Put("150", "blue", old));

        await Pass();

        Assert.Contains(KeyOf("150"), singles);
        Assert.InRange(singles.Distinct().Count(), 2, 3);
        Assert.Equal(names, (await Indexed(index)).Order(StringComparer.Ordinal));
        Assert.Equal(ItemOf("150", "blue"), StoredItem.From((await _store.Read(KeyOf("150")))!));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_behind_a_backfill_is_indexed_before_it_is_acknowledged(bool isTransaction)
    {
        var service = new DynamoDbService(_intercepted.Node, TimeProvider.System, NullLogger.Instance, DefaultLimit);
        BeforeFirst(request => request is CommitRequest || IsWriteOf(request, "late"), async () =>
        {
            await AddIndex();
            await Pass();

            // This drops the cached definition, which a real backfill would have outlasted.
            await service.Catalog.Update(_table.Name, static table => table);
        });
        var put = $"{{'TableName':'{_table.Name}','Item':{Literals.JsonOf(ItemOf("late", "red"))}}}";
        var request = Literals.Json(isTransaction ? $"{{'TransactItems':[{{'Put':{put}}}]}}" : put);
        await using var response = new Utf8JsonWriter(Stream.Null);
        var call = new ApiCall(service, new RequestReader(request), response);

        await (isTransaction ? TransactionOperations.TransactWriteItems(call) : ItemOperations.PutItem(call));

        Assert.False((await _catalog.Describe(_table.Name)).Indexes[0].IsBackfilling);
        Assert.Equal(["late"], await Indexed(_table.Indexes[0]));
    }

    [Fact]
    public async Task A_pass_with_an_outdated_definition_keeps_the_terms_of_a_newer_index_and_does_not_activate_it()
    {
        await AddIndex();
        BeforeFirst(static request => request is ScanRequest, async () =>
        {
            await AddIndex();
            await Put("a", "red");
        });

        await Pass();

        Assert.Equal(["a"], await Indexed(_table.Indexes[1]));
        Assert.True((await _catalog.Describe(_table.Name)).Indexes[1].IsBackfilling);
    }

    [Fact]
    public async Task The_next_pass_indexes_a_delayed_write_and_removes_the_terms_of_a_deleted_index()
    {
        var deleted = await AddIndex();
        await Put("a", "red");
        var old = _table;
        var index = await AddIndex();
        await Pass();
        await Put("delayed", "red", old);
        _table = await _catalog.Update(_table.Name, static table => table with { Indexes = table.Indexes[1..] });

        _time.Skip(TimeSpan.FromMinutes(1));
        await Pass();

        Assert.Equal(["a", "delayed"], await Indexed(index));
        Assert.Empty(await Indexed(deleted));
    }

    [Fact]
    public async Task A_failed_pass_continues_from_its_checkpoint_and_counts_each_item_once()
    {
        await Task.WhenAll(Enumerable.Range(100, 300).Chunk(30).Select(async numbers =>
        {
            foreach (var i in numbers) await Put($"{i}", "red");
        }));
        await AddIndex();
        var scans = new List<ScanCursor>();
        _before = request =>
        {
            if (request is not ScanRequest scan) return Task.FromResult<Outcome?>(null);
            scans.Add(scan.From);
            _time.Skip(TimeSpan.FromSeconds(3));
            return Task.FromResult<Outcome?>(scans.Count == 2 ? new NotReady("The node is stopping.") : null);
        };

        await Assert.ThrowsAsync<ApiException>(Pass);
        Assert.True((await _catalog.Describe(_table.Name)).Indexes[0].IsBackfilling);
        await Pass();

        Assert.Equal(scans[1].Partition, scans[2].Partition);
        Assert.Equal(scans[1].After.ToArray(), scans[2].After.ToArray());
        var statistics = (await _store.ReadState(_table.Id)).Statistics;
        Assert.Equal((300, 300 * "pk100vred".Length), (statistics.ItemCount, statistics.SizeBytes));
        Assert.Equal(300, statistics.Of(_table.Indexes[0]).ItemCount);
    }

    [Theory]
    [InlineData(new byte[] { 99, 0 })]
    [InlineData(new byte[] { 1, 0, 200, 200, 200 })]
    public async Task A_corrupt_item_stops_neither_a_backfill_nor_expiry(byte[] payload)
    {
        await EnableTimeToLive();
        await Write("corrupt", IndexedValue.Create(IndexTerms.Of(_table, ItemOf("corrupt", Now - 90)), payload));
        await Task.WhenAll(Put("a", "red"), Put("expired", Now - 60));
        var index = await AddIndex();

        await Pass();
        await Expire();

        Assert.False((await _catalog.Describe(_table.Name)).Indexes[0].IsBackfilling);
        Assert.Equal(["a"], await Indexed(index));
        Assert.Null(await _store.Read(KeyOf("expired")));
        Assert.NotNull(await _store.Read(KeyOf("corrupt")));
        Assert.StartsWith($"An item of the table {_table.Name} cannot be decoded", Assert.Single(_warnings));
        Assert.DoesNotContain("corrupt", _warnings.Single());
    }

    [Fact]
    public async Task A_pass_waits_for_the_claim_of_another_node_to_expire()
    {
        await AddIndex();
        var key = TableStore.ClaimKey(TablePass.Name, _table.Id);
        var claim = await _store.CompareAndSet(key, default, new Value());
        await Pass();
        Assert.True((await _catalog.Describe(_table.Name)).Indexes[0].IsBackfilling);

        await _store.CompareAndSet(key, claim!.Context, new Value(), TimeSpan.FromMilliseconds(1));

        await Eventually("the index is active", async () =>
        {
            await Pass();
            return !(await _catalog.Describe(_table.Name)).Indexes[0].IsBackfilling;
        });
    }

    [Fact]
    public async Task A_purge_deletes_many_items_in_a_round_but_not_one_that_has_changed()
    {
        await Task.WhenAll(Enumerable.Range(0, 200).Select(i => Put($"{i}", "red")));
        await _catalog.Delete(_table.Name);
        var singles = 0;
        _before = request =>
        {
            if (request is ConsistentWriteRequest write && write.Key.Bucket == _table.Bucket)
                Interlocked.Increment(ref singles);
            return Task.FromResult<Outcome?>(null);
        };
        BeforeFirst(request => IsWriteOf(request, "7"), () => Put("7", "copied"));

        var deleted = (await _catalog.ListDeleted()).Single(table => table.Id == _table.Id);
        await new TablePurge(_intercepted, _catalog).Run(deleted, default);

        Assert.InRange(singles, 1, BulkWriteRequest.MaxRows);
        for (var i = 0; i < 200; i++) Assert.Equal(i == 7, await _store.Read(KeyOf($"{i}")) is not null);
    }

    [Fact]
    public async Task Passes_over_an_unchanged_table_become_rare()
    {
        var intervals = new List<double>();
        for (var i = 0; i < 7; i++)
        {
            await Pass();
            intervals.Add((await _store.ReadState(_table.Id)).Interval.TotalMinutes);
            _time.Skip(SweepState.MaxBackoff);
        }

        Assert.Equal(intervals.Order(), intervals);
        Assert.Equal(360, intervals[^1]);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task The_backfills_of_large_and_small_tables_have_separate_slots(int smallTableItems, bool isLarge)
    {
        await Task.WhenAll(Put("a", "red"), Put("b", "red"));
        await Pass();
        await AddIndex();
        var service = new DynamoDbService(_store.Node, _time, NullLogger.Instance, DefaultLimit);
        service.Store.Limits = new JobLimits(SmallTableItems: smallTableItems);
        var generation = await service.Catalog.Losses.TryGetGeneration();
        await _catalog.TryChange(_table, table => table with { IndexedIn = generation });
        var poll = new JobPoll(service.Catalog, default);
        await poll.Begin(isWoken: false);

        Assert.Equal((isLarge, !isLarge), (await IsDue(forLargeTables: true), await IsDue(forLargeTables: false)));

        async Task<bool> IsDue(bool forLargeTables) =>
            (await new PassJob(service, isAwaited: true) { IsForLargeTables = forLargeTables }.Due(poll))!
            .Any(step => step.Id == _table.Id);
    }

    [Fact]
    public async Task A_large_table_without_writes_gets_a_pass_only_once_a_week()
    {
        await Task.WhenAll(Put("a", "red"), Put("b", "red"));
        await Pass();
        var state = await _store.ReadState(_table.Id);
        await _store.WriteState(_table.Id, state with { Interval = SweepState.MaxBackoff });
        var service = new DynamoDbService(_store.Node, _time, NullLogger.Instance, DefaultLimit);
        service.Store.Limits = new JobLimits(SmallTableItems: 1);
        var generation = await service.Catalog.Losses.TryGetGeneration();
        await _catalog.TryChange(_table, table => table with { IndexedIn = generation });

        Assert.False(await IsDueAfter(days: 1));
        var row = ItemRow.Of((await _store.Read(KeyOf("a")))!);
        Assert.True(await EntryWrites.Replace(service.Store, _table, KeyOf("a"), row, value: null));
        Assert.True(await IsDueAfter(days: 0));
        service.Store.WrittenAt.Clear();
        var task = new StoredTask(_store, _table.Id);
        var begun = await task.Write(new TaskState(TaskKinds.Check, _table.Name, TablePass.Name));
        Assert.True(await IsDueAfter(days: 0));
        await task.End(begun, default);
        Assert.False(await IsDueAfter(days: 5));
        Assert.True(await IsDueAfter(days: 2));

        async Task<bool> IsDueAfter(int days)
        {
            _time.Skip(TimeSpan.FromDays(days));
            var poll = new JobPoll(service.Catalog, default);
            await poll.Begin(isWoken: false);
            return (await new PassJob(service, isAwaited: false).Due(poll))!.Any(step => step.Id == _table.Id);
        }
    }

    [Fact]
    public async Task Only_items_that_have_expired_by_the_clusters_clock_are_deleted()
    {
        await EnableTimeToLive();
        await Task.WhenAll(
            Put("expired", Now - 60), Put("renewed", Now - 60), Put("tomorrow", Now + 86_400), Put("text", $"{Now - 60}"),
            Put("six years ago", Now - (6 * 366 * 86_400)), Put("milliseconds", Now * 1000), Put("negative", -1L));
        BeforeFirst(request => IsWriteOf(request, "renewed"), () => Put("renewed", Now + 86_400));
        _time.Skip(TimeSpan.FromDays(30));

        await Expire();

        Assert.Equal(["milliseconds", "negative", "renewed", "six years ago", "text", "tomorrow"], await AllKeys());
    }

    [Fact]
    public async Task No_item_is_deleted_after_the_time_to_live_has_been_disabled()
    {
        await EnableTimeToLive();
        await Put("expired", Now - 60);
        BeforeFirst(
            request => request is GetRequest get && get.Key.Equals(KeyOf("expired")),
            () => _catalog.Update(_table.Name, static table => table with { TimeToLive = null }));

        await Expire();

        Assert.Equal(["expired"], await AllKeys());
    }

    [Fact]
    public async Task A_deleted_table_is_purged_twice_and_then_forgotten()
    {
        await Put("a", "red");
        await Pass();
        var deleted = await Delete();
        await Purge(deleted);
        Assert.Empty(await AllKeys());
        await Put("delayed", "red");

        _time.Skip(TimeSpan.FromHours(2));
        await Purge(deleted);

        Assert.Empty(await AllKeys());
        Assert.DoesNotContain(await _catalog.ListDeleted(), table => table.Id == deleted.Id);
        Assert.Null(await _store.Read(TableStore.StateKey(_table.Id)));
    }

    [Fact]
    public async Task A_purge_stops_when_a_copy_brings_the_table_back()
    {
        var deleted = await Delete();
        BeforeFirst(static request => request is ScanRequest, async () =>
        {
            await _catalog.Create(_table);
            await Put("copied", "red");
        });

        await Purge(deleted);

        Assert.Equal(["copied"], await AllKeys());
    }

    [Fact]
    public async Task A_cluster_without_tables_gets_no_request_from_the_sweep()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 1, Partitions = 8 });
        var (requests, warnings) = (0, 0);
        var port = SweptNode.Intercept(cluster.Nodes[0].Port, _ =>
        {
            requests++;
            return Task.FromResult<Outcome?>(null);
        });
        using var stop = new CancellationTokenSource();
        var service = new DynamoDbService(port, _time, NullLogger.Instance, DefaultLimit);
        var sweep = new JobRunner(service.Catalog, (_, _, _, _) => warnings++).Run(TableJobs.Of(service), stop.Token);

        await Eventually("several polls have passed", () => _time.GetUtcNow() - DateTimeOffset.UtcNow > TimeSpan.FromMinutes(3));
        await stop.CancelAsync();
        await sweep;

        Assert.Equal((0, 0), (requests, warnings));
    }

    [Fact]
    public async Task A_slow_scan_of_a_sparse_local_index_ends_its_page_at_a_position_from_which_it_continues()
    {
        await Task.WhenAll(Put("a", 1L), Put("b", "red"), Put("c", 1L));
        var index = new IndexDefinition("local", 1, IsLocal: true, [_table.PartitionKey], [new("v", AttributeType.S)]);
        var service = new DynamoDbService(_store.Node, _time, NullLogger.Instance, TimeSpan.FromMinutes(10));
        await using var response = new Utf8JsonWriter(Stream.Null);
        List<Item> found = [];
        Item? start = null;

        // Each of the first two pages ends at an item that the index omits.
        for (var page = 0; page < 3; page++)
        {
            var call = new ApiCall(service, new RequestReader(JsonElement.Parse("{}")), response);
            _time.Skip(TimeSpan.FromMinutes(6));
            var budget = new PageBudget(call, new(_table, index), 10, isConsistent: false, ConsumedCapacity.Read(call));
            var source = new IndexSource(call, _table, index, isConsistent: false, budget);
            found.AddRange(await source.Scan(new Segment(0, 1), start, 10).ToListAsync());
            start = source.StoppedAt;
            Assert.Equal(page < 2, start is not null && IndexTerms.TermOf(index, start) is not null);
        }

        Assert.Equal([ItemOf("b", "red")], found);
    }

    private static Item ItemOf(string pk, object value) => Item.Empty.With("pk", AttributeValue.Of(pk))
        .With("v", value is long number ? AttributeValue.Of(Number.Of(number)) : AttributeValue.Of((string)value));

    private Key KeyOf(string pk) => _table.KeyOfItem(ItemOf(pk, ""));

    private bool IsWriteOf(ClientRequest request, string pk) =>
        (request is ConsistentWriteRequest write && write.Key.Equals(KeyOf(pk)))
        || (request is BulkSwapRequest swap && swap.Rows.Any(row => row.Key.Equals(KeyOf(pk))));

    private Task Put(string pk, object value, TableDefinition? definition = null) =>
        Write(pk, StoredItem.Encode(definition ?? _table, ItemOf(pk, value)));

    private async Task Write(string pk, Value? value) => Assert.IsType<Stored>(await _store.Node.Execute(
        new ConsistentWriteRequest(KeyOf(pk), value, WriteCondition.None, new() { Timeout = DefaultLimit }) { MayWriteTables = true }));

    // Runs an action just before the sweep's first request that matches.
    private void BeforeFirst(Func<ClientRequest, bool> matches, Func<Task> action)
    {
        var (earlier, runs) = (_before, 0);
        _before = async request =>
        {
            if (matches(request) && Interlocked.Increment(ref runs) == 1) await action();
            return await earlier(request);
        };
    }

    private async Task<IndexDefinition> AddIndex()
    {
        var id = _table.LastIndexId + 1;
        var index = new IndexDefinition($"index{id}", id, IsLocal: false, [new("v", AttributeType.S)], []) { IsBackfilling = true };
        _table = await _catalog.Update(_table.Name, table => table with { Indexes = table.Indexes.Add(index), LastIndexId = id });
        return index;
    }

    private async Task EnableTimeToLive() => _table =
        await _catalog.Update(_table.Name, static table => table with { TimeToLive = new("v", 1), LastIndexId = 1 });

    private async Task<DeletedTable> Delete()
    {
        await _catalog.Delete(_table.Name);
        return (await _catalog.ListDeleted()).Single(table => table.Id == _table.Id);
    }

    private Task Pass() => new TablePass(_intercepted, _catalog).Run(_table, default);

    private async Task Expire() => await new ItemExpiry(_intercepted, _catalog).Run(_table, _table.TimeToLive!, default);

    private async Task Purge(DeletedTable table)
    {
        var error = await Xunit.Record.ExceptionAsync(() => new TablePurge(_intercepted, _catalog).Run(table, default));
        if (error is not (null or TaskSupersededException)) throw error;
    }

    private async Task<IEnumerable<string>> Indexed(IndexDefinition index)
    {
        var page = await Candidates.Find(
            _store.Node, IndexTerms.RangeOf(_table, index, new Segment(0, 1)), 200, DefaultLimit);
        return page.Places.Select(place => Candidates.KeyOf(_table, place).NameText.TrimEnd('/')).Order(StringComparer.Ordinal);
    }

    private async Task<IEnumerable<string>> AllKeys()
    {
        var request = new ScanRequest(_table.Bucket, default, new PartitionId(_store.Node.Ring.PartitionCount - 1), 100);
        var items = await Pages.Scan(_store.Node, request).ToListAsync();
        return items.Select(static item => StoredItem.From(item.Found)!["pk"]!.Value.AsString())
            .Order(StringComparer.Ordinal);
    }
}
