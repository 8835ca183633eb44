using System.Text.Json;
using Amazon.DynamoDBv2.Model;
using Dynamo.Core;

namespace Dynamo.Chaos.Tables;

/// <summary>A copy of the table that is fed only by its stream, through random nodes.</summary>
internal sealed class StreamMirror
{
    private const int MaxViolations = 10;
    private const double RestartChance = 0.2;
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<string, SdkItem> _items = [];
    private readonly List<string> _violations = [];
    private ShardReader[] _shards = [];
    private int _records;

    /// <summary>The first records that did not continue their item's history.</summary>
    public IReadOnlyList<string> Violations => _violations;

    /// <summary>Finds the stream's shards.</summary>
    /// <exception cref="ChaosException">A request keeps failing.</exception>
    public Task Open(SdkConnections sdk, CancellationToken cancel) => Fleet.Until(
        async () => (_shards = await ShardReader.OpenAll(sdk, 0, ChaosTable.Name) ?? []).Length > 0,
        "the table's stream has no shards", cancel);

    public Task Run(int nodes, ulong seed, CancellationToken stop) => Task.WhenAll(_shards.Select(async (shard, i) =>
    {
        var random = new Prng(seed + (ulong)i);
        while (!stop.IsCancellationRequested)
        {
            if (random.Chance(RestartChance)) shard.Restart();
            await Advance(shard, random.Below(nodes));
            await Task.Delay(PollPause, CancellationToken.None);
        }
    }));

    /// <summary>Reads a batch of each shard and drops its iterator. Returns whether any record has arrived.</summary>
    public async Task<bool> ReadAndRestart()
    {
        foreach (var shard in _shards)
        {
            await Advance(shard, 0);
            shard.Restart();
        }

        return _records > 0;
    }

    /// <summary>Reads on until the mirror equals the idle table, and returns the violations.</summary>
    public async Task<IReadOnlyList<string>> Finish(
        Func<Task<List<SdkItem>>> readTable, Action<string> log, CancellationToken cancel)
    {
        string? difference = null;
        try
        {
            // A write with an unknown outcome may still take effect, so each attempt reads the table again.
            await Fleet.Until(
                async () =>
                {
                    var table = await readTable();
                    foreach (var shard in _shards)
                    {
                        while (await Advance(shard, 0)) cancel.ThrowIfCancellationRequested();
                    }

                    difference = Compare(table);
                    return difference is null || _violations.Count > 0;
                },
                "the stream's mirror still differs from its table", cancel);
        }
        catch (ChaosException timeout)
        {
            _violations.Add(timeout.Message);
        }

        log($"stream     {_records} records in {_shards.Length} shards left {_items.Count} items in the mirror");
        return difference is null ? _violations : [.. _violations, difference];
    }

    /// <summary>Applies a stream record, after checking that its old image is the item's previous new image.</summary>
    public void Apply(JsonElement record)
    {
        var change = record.GetProperty("dynamodb");
        var (key, old, next) = (ChaosTable.Format(Image("Keys")), Image("OldImage"), Image("NewImage"));
        var expectedEvent = old is null ? "INSERT" : next is null ? "REMOVE" : "MODIFY";
        lock (_items)
        {
            _records++;
            var previous = ChaosTable.Format(_items.GetValueOrDefault(key));
            var fault = ChaosTable.Format(old) != previous ? $"does not follow {previous}"
                : ChaosTable.Format(next) == previous ? "changes nothing"
                : record.GetProperty("eventName").GetString() != expectedEvent ? $"should be {expectedEvent}"
                : null;
            if (fault is not null && _violations.Count < MaxViolations)
                _violations.Add($"A stream record {fault}: {record}");
            if (next is null) _items.Remove(key);
            else _items[key] = next;
        }

        SdkItem? Image(string name) => change.TryGetProperty(name, out var image)
            ? image.EnumerateObject().ToDictionary(static a => a.Name, static a => ValueOf(a.Value))
            : null;
    }

    /// <summary>Describes the first difference between the mirror and a table; null for none.</summary>
    public string? Compare(IEnumerable<SdkItem> table) =>
        ChaosTable.Compare(table, _items.Values) is { } difference ? $"The stream {difference}." : null;

    private static AttributeValue ValueOf(JsonElement value) => value.TryGetProperty("N", out var number)
        ? new AttributeValue { N = number.GetString() }
        : new AttributeValue(value.GetProperty("S").GetString());

    // Returns whether there were records.
    private async Task<bool> Advance(ShardReader shard, int node)
    {
        var records = await shard.Read(node) ?? [];
        foreach (var record in records) Apply(record);
        return records.Length > 0;
    }
}
