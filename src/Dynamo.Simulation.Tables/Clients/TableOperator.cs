using System.Text.Json;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>The operator of one table name, which makes one change at a time and repeats it until it is done.</summary>
internal sealed class TableOperator(TableCluster cluster, RunJournal journal, LateWrites lateWrites, string name)
{
    private readonly Prng _random = cluster.Random;
    private readonly Requests _requests = new(name) { HasRanks = true };
    private readonly BackupOperator _backups = new(cluster, journal);
    private Task _previous = Task.CompletedTask;
    private bool _hasRecovery;
    private string? _kind;
    private TriggerOperator? _trigger;

    private TableJournal Table => journal.Tables.FindLast(table => table.Name == name)!;

    public async Task Create()
    {
        var (hasIndex, hasStream) = (_random.Chance(0.5), _random.Chance(0.5));
        _kind = cluster.Pick<string?>([null, IndexKinds.Colocated, IndexKinds.Partitioned, IndexKinds.Partitioned]);
        var life = await TurnOn("CreateTable", _requests.Create(hasIndex, hasStream, _kind));
        journal.Tables.Add(new TableJournal(name, journal.NextId(), life));
        if (hasIndex) Table.Indexes.Add(life with { });
        if (hasStream) await Consume(life with { });
        _hasRecovery = false;
        if (_random.Chance(0.6)) await ToggleRecovery();
    }

    /// <summary>Makes up to about the given number of changes within some microseconds.</summary>
    public void Start(int changes, long duration)
    {
        var end = cluster.Now + duration;
        Enqueue(async () =>
        {
            while (_random.Jitter(duration / (changes + 1)) is var pause && cluster.Now + pause < end)
            {
                await cluster.Delay(pause);
                await Change();
            }
        });
    }

    /// <summary>Restores the table to a time in the outage, reads all of it, and ends its stream.</summary>
    public void Finish(ItemClients clients) => Enqueue(async () =>
    {
        if (_hasRecovery) await _backups.RestoreToTime(Table, journal.Outage);
        var expires = Table.Expiry is [.., { IsOn: true }];
        await cluster.Until(async () => await clients.Scan(Table) is { } items
            && !(expires && items.Exists(static item => item.Find("expiry") is not null)));
        if (_kind is not null && Table.Indexes is [.., { IsOn: true }]) await cluster.Until(IsConverted);
        for (var value = 0; value < 2 && Table.Indexes is [.., { IsOn: true }]; value++)
            await cluster.Until(() => clients.QueryIndex(Table, ItemNames.GroupOf(value)));
        if (Table.Indexes is [.., { IsOn: true, PrecedesUpgrade: false }]) await clients.CheckIndex(Table);
        if (Table.Streams is not [.., { Life.IsOn: true }]) return;
        await _trigger!.TryCreate();
        await ToggleStream();
    });

    private void Enqueue(Func<Task> work)
    {
        var (previous, done) = (_previous, new TaskCompletionSource());
        _previous = done.Task;
        cluster.Start($"the operator of {name}", async () =>
        {
            await previous;
            await work();
            done.SetResult();
        });
    }

    private Task Change() => _random.Below(23) switch
    {
        >= 20 => Convert(),
        < 2 => Recreate(),
        < 7 => ToggleIndex(),
        < 11 => ToggleStream(),
        < 14 => ToggleExpiry(),
        < 16 => _backups.BackUp(Table),
        < 17 when _hasRecovery => _backups.RestoreLatest(Table),
        < 19 when _hasRecovery => _backups.RestoreToTime(Table, period: null),
        _ => ToggleRecovery(),
    };

    private async Task Recreate()
    {
        var stream = Table.Streams.Find(static stream => stream.Life.IsOn)?.Life;
        stream?.Until = cluster.Now;
        await TurnOff(Table.Life, "DeleteTable", _requests.Table());
        stream?.Ended = cluster.Now;
        await cluster.Delay(_random.Delay(TimeSpan.FromSeconds(1)));
        if (_hasRecovery && _random.Chance(0.5))
        {
            await cluster.Until(async () =>
                !(await cluster.Insist("DescribeTable", _requests.Table(), ApiResponse.NotFound)).IsOk);
            await _backups.RestoreLatest(Table);
        }

        Table.ReplacedAt = cluster.Now;
        await Create();
        journal.Situations.Add("a recreated table");
    }

    private async Task ToggleIndex()
    {
        if (Table.Indexes is [.., { IsOn: true } index])
        {
            await TurnOff(index, "UpdateTable", _requests.SetIndex(false));
            return;
        }

        await lateWrites.Begin(Table);
        var precedesUpgrade = cluster.IsUpgradePending;
        var added = await TurnOn("UpdateTable", _requests.SetIndex(true)) with { PrecedesUpgrade = precedesUpgrade };
        await cluster.Until(async () =>
            (await Describe()).List("GlobalSecondaryIndexes")[0].Text("IndexStatus") == "ACTIVE");
        Table.Indexes.Add(added);
    }

    private async Task Convert()
    {
        _kind = _kind == IndexKinds.Partitioned ? IndexKinds.Colocated : IndexKinds.Partitioned;
        if (_kind == IndexKinds.Partitioned && Table.Indexes is [.., { IsOn: true }] && !cluster.IsUpgradePending)
            await lateWrites.Begin(Table);
        await cluster.Insist("TagResource", _requests.Convert(_kind));
        if (Table.Indexes is [.., { IsOn: true }]) journal.Situations.Add($"a conversion to a {_kind} index");
    }

    // Only the status shows an index's kind, and a simulated node has none.
    private async Task<bool> IsConverted()
    {
        var node = cluster.Pick([.. cluster.Simulator.ClientTargets]);
        var read = new TaskCompletionSource<Outcome?>();
        cluster.Simulator.Request(
            node, new GetRequest(TableType.CatalogKey(name), GetOptions.None),
            outcome => cluster.Runtime.Post(node: null, () => read.SetResult(outcome)));
        return await read.Task is Found found && TableCodec.Decode(found.Siblings[0].Value!) is var table
            && table.Indexes.All(index => index.Kind == IndexKinds.Tagged(table, index));
    }

    private async Task ToggleStream()
    {
        if (Table.Streams is [.., { Life.IsOn: true } stream])
            await TurnOff(stream.Life, "UpdateTable", _requests.SetStream(false));
        else await Consume(await TurnOn("UpdateTable", _requests.SetStream(true)));
    }

    private async Task ToggleExpiry()
    {
        if (Table.Expiry is [.., { IsOn: true } expiry])
            await TurnOff(expiry, "UpdateTimeToLive", _requests.SetExpiry(false));
        else Table.Expiry.Add(await TurnOn("UpdateTimeToLive", _requests.SetExpiry(true)));
    }

    private async Task ToggleRecovery()
    {
        _hasRecovery = !_hasRecovery;
        await cluster.Insist("UpdateContinuousBackups", _requests.SetRecovery(_hasRecovery));
    }

    private async Task Consume(Lifetime life)
    {
        var stream = new StreamJournal((await Describe()).Text("LatestStreamArn")!, life);
        Table.Streams.Add(stream);
        cluster.Start($"reading {stream.Arn}", new StreamConsumer(cluster, journal, Requests.Of(Table), stream).Run);
        _trigger = new TriggerOperator(cluster, journal, name, stream);
        if (_random.Chance(0.7)) await _trigger.TryCreate();
    }

    private async Task<JsonElement> Describe() =>
        (await cluster.Insist("DescribeTable", _requests.Table())).Body.GetProperty(nameof(Table));

    private async Task<Lifetime> TurnOn(string operation, object request)
    {
        var requested = cluster.Now;
        await Apply(operation, request);
        return new Lifetime(requested, cluster.Now);
    }

    private async Task TurnOff(Lifetime life, string operation, object request)
    {
        life.Until = cluster.Now;
        await Apply(operation, request);
        life.Ended = cluster.Now;
    }

    // A repetition is rejected if an earlier attempt has made the change. That attempt has not waited for the caches.
    private async Task Apply(string operation, object request)
    {
        var first = await cluster.Call(operation, request);
        if (first.IsOk) return;
        if (!first.IsTransient) throw new InvalidOperationException($"{operation} of {request} returned {first}");
        var last = await cluster.Insist(
            operation, request, ApiResponse.Invalid, ApiResponse.NotFound, "ResourceInUseException");
        if (!last.IsOk) await cluster.Delay((long)Catalog.SettleTime.TotalMicroseconds);
    }
}
