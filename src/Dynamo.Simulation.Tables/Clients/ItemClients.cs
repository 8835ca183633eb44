using System.Collections.Immutable;
using System.Text.Json;

namespace Dynamo.Simulation.Tables;

/// <summary>The clients that read and write items, whatever the operators are doing to the tables.</summary>
internal sealed class ItemClients(TableCluster cluster, RunJournal journal)
{
    private const string ConditionFailed = "ConditionalCheckFailedException", Canceled = "TransactionCanceledException";

    private readonly Prng _random = cluster.Random;
    private readonly Dictionary<(TableJournal Table, string Key), long> _lastSeen = [];

    /// <summary>Spreads operations over some microseconds, in bursts. None waits for another's response.</summary>
    public void Start(int operations, long duration)
    {
        for (var burstAt = 0L; operations-- > 0;)
        {
            if (_random.Chance(0.6)) burstAt = (long)(_random.Next() % (ulong)duration);
            var delay = burstAt + _random.Below(10_000);
            cluster.Start("a client's call", async () =>
            {
                await cluster.Delay(delay);
                var name = cluster.Pick(journal.Tables).Name;
                await Operate(journal.Tables.FindLast(table => table.Name == name)!);
            });
        }
    }

    /// <summary>Scans a table, and returns its items, or null after an error.</summary>
    public Task<List<JsonElement>?> Scan(TableJournal table) => ReadRange(table, Requests.Of(table).Scan(), prefix: "");

    /// <summary>Queries a table's latest index, and returns whether that has succeeded.</summary>
    public async Task<bool> QueryIndex(TableJournal table, string group)
    {
        var (index, read) = (table.Indexes[^1], Begin([]));
        var query = WithRandomLimit(Requests.Of(table).QueryIndex(group));
        var (response, items) = await ReadPages(query);
        read = End(read, AccessesOf(table, items));
        if (!index.Covers(read) || !IsResult(table, read, response)) return false;
        table.Queries.Add(new IndexResult(index, group, read) { IsPaged = items.Count >= query.Limit });
        if (items.Count > 0 && index.From > table.Life.From) journal.Situations.Add("a query of a backfilled index");
        return true;
    }

    /// <summary>Checks that a table's index has each item that two scans, before and after it, have found.</summary>
    public async Task CheckIndex(TableJournal table)
    {
        var requests = Requests.Of(table);
        var before = await ReadInsistently(requests.Scan());
        var indexed = (await ReadInsistently(requests.QueryIndex(ItemNames.GroupOf(0))))
            .Concat(await ReadInsistently(requests.QueryIndex(ItemNames.GroupOf(1))));
        if (before.Intersect(await ReadInsistently(requests.Scan())).Except(indexed).FirstOrDefault() is { } missing)
            journal.Report(TableChecker.Indexes, $"In {table}: At the end, the index lacks {missing}.");

        async Task<List<string>> ReadInsistently(PageQuery query) =>
            (await query.ReadAll((operation, page) => cluster.Insist(operation, page))).Items
                .ConvertAll(static item => $"{Requests.NameOf(item)}={Requests.ValueOf(item)}");
    }

    /// <summary>Puts an item, or several in a transaction.</summary>
    public Task Put(TableJournal table, string[] keys) => Write(table, [.. keys.Select(Put)]);

    /// <summary>Gets an item, or several in a transaction.</summary>
    public async Task Get(TableJournal table, string[] keys)
    {
        var (requests, read) = (Requests.Of(table), Begin([]));
        var gets = keys.Select(key => new { Get = requests.Get(key) });
        var response = keys is [var only]
            ? await cluster.Call("GetItem", requests.Get(only))
            : await cluster.Call("TransactGetItems", new { TransactItems = gets });
        var results = keys.Length == 1 ? [response.Body] : response.Body.List("Responses");
        read = End(read, keys.Zip(results, static (key, result) => Read(key, result.Find("Item"))));
        if (IsResult(table, read, response) && response.IsOk) Record(table, read);
    }

    private static IEnumerable<KeyAccess> AccessesOf(TableJournal table, List<JsonElement> items) =>
        items.Where(Requests.Of(table).Owns).Select(static item => Read(Requests.NameOf(item), item));

    private static KeyAccess Read(string key, JsonElement? item) =>
        new(key, AccessKind.Get) { Value = Requests.ValueOf(item) };

    private static KeyAccess Put(string key) => new(key, AccessKind.Put);

    private Task Operate(TableJournal table)
    {
        var key = cluster.Pick(ItemNames.Hot);
        return _random.Below(100) switch
        {
            < 45 => Write(table, [RandomWrite(table, key)]),
            < 50 => Write(table, [Put(key) with { Ttl = _random.Jitter(2 * Second) }]),
            < 62 => Write(table, [.. Some(ItemNames.Hot, 2 + _random.Below(3)).Select(Action)]),
            < 63 => Write(table, [.. Some(ItemNames.Bulk, BulkSize()).Select(Put)]),
            < 66 => Get(table, Some(ItemNames.Hot, 2 + _random.Below(4))),
            < 68 => Scan(table),
            < 75 => ReadRange(table, Requests.Of(table).Query(key), key[..2]),
            < 87 when table.Indexes is [.., { IsOn: true }] => QueryIndex(table, ItemNames.GroupOf(_random.Below(2))),
            < 90 when table.Indexes is [.., { IsOn: true }] => MoveDuringQueries(table, key),
            _ => Get(table, [key]),
        };

        KeyAccess Action(string name) =>
            _random.Chance(0.15) ? IfUnchanged(table, new KeyAccess(name, AccessKind.Check)) : RandomWrite(table, name);
    }

    private async Task MoveDuringQueries(TableJournal table, string key)
    {
        var group = ItemNames.GroupOf(_random.Below(2));
        await WriteInGroup();
        var move = WriteInGroup();
        for (var i = 0; i < 4 && !move.IsCompleted; i++) await QueryIndex(table, group);
        await move;

        // A write's value is the next id, and the groups alternate.
        Task WriteInGroup()
        {
            if (ItemNames.GroupOf(journal.NextId()) == group) journal.NextId();
            return Write(table, [Put(key)]);
        }
    }

    private int BulkSize() => _random.Chance(0.15) ? ItemNames.Bulk.Length : 5 + _random.Below(12);

    // The items come from the start of the list, so that the choices overlap.
    private string[] Some(ImmutableArray<string> names, int count) =>
        [.. names.Take(count + ItemNames.Hot.Length).OrderBy(_ => _random.Next()).Take(count)];

    private KeyAccess RandomWrite(TableJournal table, string key)
    {
        var write = new KeyAccess(key, _random.Chance(0.15) ? AccessKind.Delete : AccessKind.Put);
        return _random.Chance(0.4) ? IfUnchanged(table, write) : write;
    }

    private KeyAccess IfUnchanged(TableJournal table, KeyAccess access) =>
        _lastSeen.GetValueOrDefault((table, access.Key)) is not 0 and var value
            ? access with { Condition = RegisterCondition.Unchanged, Expected = value }
            : access with { Condition = RegisterCondition.Absent };

    private async Task Write(TableJournal table, ImmutableArray<KeyAccess> accesses)
    {
        var write = Begin(accesses);
        var response = await Send(Requests.Of(table), write);
        var reasons = response.Body.List("CancellationReasons");
        write = End(write, accesses.Select((access, i) => access with
        {
            HasFailed = response.Error == ConditionFailed
                || (i < reasons.Count && reasons[i].Text("Code") == "ConditionalCheckFailed"),
        }));
        var outcome = IsResult(table, write, response)
            ? response.IsOk ? RegisterOutcome.Ok : RegisterOutcome.ConditionFailed
            : response.IsOk || response.IsUnknown ? RegisterOutcome.Unknown : RegisterOutcome.NotApplied;
        Record(table, write with { Outcome = outcome });
        if (response.IsOk && accesses.Length == ItemNames.Bulk.Length)
            journal.Situations.Add("a transaction of 100 items");

        // The items are still locked for a moment after the response.
        if (response.IsOk && accesses.Length > 1 && table.Indexes is [.., { IsOn: true }])
            await QueryIndex(table, ItemNames.GroupOf(write.Id));
    }

    private async Task<ApiResponse> Send(Requests requests, MapOperation write)
    {
        if (write.Accesses is [var only])
        {
            return only is { Kind: AccessKind.Put, Condition: RegisterCondition.None, Ttl: 0 } && _random.Chance(0.5)
                ? await cluster.Call("UpdateItem", requests.Update(only.Key, write.Id))
                : await cluster.Call($"{only.Kind}Item", requests.Write(only, write.Id, write.Began));
        }

        var token = _random.Chance(0.5) ? $"token-{write.Id}" : null;
        var request = requests.Transact(write.Accesses, write.Id, token);
        var response = await cluster.Call("TransactWriteItems", request);
        return response.IsUnknown && token is not null
            && await cluster.Call("TransactWriteItems", request) is { IsOk: true } repeated ? repeated : response;
    }

    private async Task<List<JsonElement>?> ReadRange(TableJournal table, PageQuery query, string prefix)
    {
        var read = Begin([]) with { Range = new(prefix, $"{prefix}~", IsDescending: false) { IsComplete = true } };
        var (response, items) = await ReadPages(WithRandomLimit(query));
        var accesses = AccessesOf(table, items);
        read = End(read, prefix == "" ? accesses.OrderBy(static item => item.Key, StringComparer.Ordinal) : accesses);
        if (!IsResult(table, read, response)) return null;
        Record(table, read);
        foreach (var item in items.Where(item => !Requests.Of(table).Owns(item)))
            table.Inherited.Add(Requests.ValueOf(item));
        return items;
    }

    private Task<(ApiResponse Last, List<JsonElement> Items)> ReadPages(PageQuery query) =>
        query.ReadAll((operation, page) => cluster.Call(operation, page));

    private PageQuery WithRandomLimit(PageQuery query) =>
        query with { Limit = _random.Chance(0.3) ? 2 + _random.Below(20) : null };

    private MapOperation Begin(ImmutableArray<KeyAccess> accesses) =>
        new() { Id = journal.NextId(), Accesses = accesses, Began = cluster.Now };

    private MapOperation End(MapOperation operation, IEnumerable<KeyAccess> accesses) =>
        operation with { Accesses = [.. accesses], Ended = cluster.Now, Outcome = RegisterOutcome.Ok };

    // Returns whether a response is about the table's items. A call that overlaps the table's deletion may have reached
    // its successor instead.
    private bool IsResult(TableJournal table, MapOperation call, ApiResponse response)
    {
        if (response.IsTransient) return false;
        var isServed = response.Error is null or ConditionFailed or Canceled;
        var isWrong = isServed
            ? call.Began > table.Life.Ended && call.Ended < table.ReplacedAt
            : table.Life.Covers(call) || response.Error is not (ApiResponse.NotFound or ApiResponse.Invalid);
        if (isWrong)
            journal.Report(TableChecker.Definitions, $"At {cluster.Now / 1e6:F6} s, {table} returned {response}");
        return isServed && table.Life.Covers(call);
    }

    private void Record(TableJournal table, MapOperation operation)
    {
        table.Operations.Add(operation);
        if (operation.Outcome != RegisterOutcome.Ok) return;
        foreach (var access in operation.Accesses.Where(static access => access.Kind != AccessKind.Check))
            _lastSeen[(table, access.Key)] = access.Kind == AccessKind.Put ? operation.Id : access.Value;
    }
}
