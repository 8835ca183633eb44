using static Dynamo.Simulation.Tables.GlobalTable;

namespace Dynamo.Simulation.Tables;

/// <summary>The clients of a global table. Most use their own key, so that they know its correct final value.</summary>
internal sealed class RegionClients(TableCluster first, RunJournal journal)
{
    private readonly Queue<string> _oldKeys = [];

    /// <summary>The regions whose replicas serve clients.</summary>
    public List<TableCluster> Regions { get; } = [first];

    /// <summary>The value that each of some keys must have in the end, or 0 if it must be absent.</summary>
    public SortedDictionary<string, long> Expected { get; } = new(StringComparer.Ordinal);

    /// <summary>Every acknowledged put, and every read that has returned an item.</summary>
    public List<Observation> Observations { get; } = [];

    public int Acknowledged { get; private set; }

    public string NewKey() => $"{journal.NextId():00}k";

    /// <summary>Writes items that <see cref="DeleteOld"/> deletes later.</summary>
    public async Task Fill(TableCluster region, int count)
    {
        for (var i = 0; i < count; i++)
        {
            var key = NewKey();
            if (await WriteInOrder(region, key, AccessKind.Put)) _oldKeys.Enqueue(key);
        }
    }

    /// <summary>Deletes the oldest item that every region has. Returns false if there is none.</summary>
    public async Task<bool> DeleteOld(TableCluster region)
    {
        if (!_oldKeys.TryDequeue(out var key)) return false;
        await WriteInOrder(region, key, AccessKind.Delete);
        return true;
    }

    /// <summary>Runs a random client.</summary>
    public Task RunOne()
    {
        var (region, key) = (first.Pick(Regions), NewKey());
        return first.Random.Below(10) switch
        {
            < 3 => Alternate(region, key),
            < 4 => HandOver(region, key),
            < 6 => Task.WhenAll(Regions.Select(each => Write(each, key, AnyKind()))),
            < 7 => Task.WhenAll(Enumerable.Range(0, 5).Select(_ => Write(region, key, AnyKind()))),
            < 8 => DeleteOld(region),
            _ => Contend(region, $"h{first.Random.Below(2)}"),
        };
    }

    /// <summary>Writes a key in a region that holds its previous version, so that the write must win.</summary>
    /// <returns>Whether it was acknowledged.</returns>
    public async Task<bool> WriteInOrder(TableCluster region, string key, AccessKind kind, long ttl = 0)
    {
        Expected.Remove(key);
        if (await Write(region, key, kind, ttl) is not { } value) return false;
        Expected[key] = value;
        return true;
    }

    /// <summary>Returns a key's value, 0 if it is absent, or null after an error.</summary>
    public async Task<long?> Get(TableCluster region, string key)
    {
        var start = region.Now;
        var response = await region.Call("GetItem", Table.Get(key));
        return response.IsOk ? Observe(region, key, Requests.ValueOf(response.Body.Find("Item")), start) : null;
    }

    private AccessKind AnyKind() => first.Random.Chance(0.6) ? AccessKind.Put : AccessKind.Delete;

    private async Task Alternate(TableCluster region, string key)
    {
        for (var (i, count) = (0, 2 + first.Random.Below(2)); i < count; i++)
        {
            if (!await WriteInOrder(region, key, i % 2 == 0 ? AccessKind.Put : AccessKind.Delete)) return;
            await region.Delay(first.Random.Jitter((1 + (3 * i)) * Second));
            await Verify(region, key);
        }
    }

    // After a wait, another region has the write, and its own write must win even if its clock is behind.
    private async Task HandOver(TableCluster region, string key)
    {
        if (!await WriteInOrder(region, key, AnyKind())) return;
        var verified = await region.AwaitPeers();
        var next = first.Pick(Regions.FindAll(other => other == region || verified.Contains(other.Region.Name)));
        await Verify(next, key);
        await region.Delay(first.Random.Jitter(2 * Second));
        await WriteInOrder(next, key, AnyKind());
    }

    private async Task Contend(TableCluster region, string key)
    {
        await Get(region, key);
        await Write(region, key, AnyKind());
        await Get(first.Pick(Regions), key);
    }

    private async Task Verify(TableCluster region, string key)
    {
        if (await Get(region, key) is { } value && value != Expected[key])
            journal.Report(RegionChecker.Writes, $"{region.Region.Name} reads {key} as {value}, not {Expected[key]}.");
    }

    private async Task<long?> Write(TableCluster region, string key, AccessKind kind, long ttl = 0)
    {
        var (start, value) = (region.Now, kind == AccessKind.Put ? journal.NextId() : 0);
        var access = new KeyAccess(key, kind) { Ttl = ttl };
        var response = await (first.Random.Below(8) switch
        {
            0 when ttl == 0 => region.Call("TransactWriteItems", Table.Transact([access], value)),
            1 when ttl == 0 && value != 0 => region.Call("UpdateItem", Table.Update(key, value)),
            _ => region.Call($"{kind}Item", Table.Write(access, value, start)),
        });
        if (!response.IsOk) return null;
        Acknowledged++;
        return Observe(region, key, value, start);
    }

    private long Observe(TableCluster region, string key, long value, long start)
    {
        if (value != 0) Observations.Add(new Observation(region, key, value, start, region.Now));
        return value;
    }
}

/// <summary>A value that a key had in a region at some time between two others.</summary>
internal sealed record Observation(TableCluster Region, string Key, long Value, long Start, long End);
