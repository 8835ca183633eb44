using System.Globalization;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>Clients that write a fresh key, read it, then replace or remove it, each step through any node.</summary>
/// <remarks>
/// While a node is paused, they choose keys whose first owner is that node and write them through a non-owner. No other
/// client touches these keys, so a resurrected value is still there at the end.
/// </remarks>
internal sealed class FreshKeyClients(
    Fleet fleet, Ownership owners, LoadDrivers values, LoadDrivers latest, string latestType, SetLoad sets)
    : ClientGroup
{
    private const int Clients = 6, LookEveryMilliseconds = 100, AtOnce = 8, CalmRounds = 15;
    private int _names, _all, _frozen;

    /// <summary>The number of keys started, and how many of them while their first owner was paused.</summary>
    public (int All, int WhileFrozen) Counts => (_all, _frozen);

    /// <summary>Starts the clients.</summary>
    public void Start(ulong seed)
    {
        for (var i = 0; i < Clients; i++) Running.Add(Act($"errand{i + 1}", new Prng(seed ^ (ulong)(0xE44A + i))));
    }

    private async Task Act(string name, Prng random)
    {
        var (value, last, set) = (values.Client(name), latest.Client(name), sets.Client(name));
        var inThisPause = 0;
        while (!Stopping.IsCancellationRequested)
        {
            await Task.Delay(1 + random.Below(2 * LookEveryMilliseconds));
            var frozen = fleet.Frozen;
            inThisPause = frozen is null ? 0 : inThisPause + 1;
            if (inThisPause is 0 or > AtOnce && random.Below(CalmRounds) > 0) continue;
            Interlocked.Increment(ref _all);
            if (frozen is not null) Interlocked.Increment(ref _frozen);
            switch (random.Below(4))
            {
                case 0:
                    await Replace(last, random, frozen);
                    break;
                case 1:
                    await Empty(set, random, frozen);
                    break;
                default:
                    await TakeAway(value, random, frozen);
                    break;
            }
        }
    }

    private async Task TakeAway(LoadClient[] client, Prng random, int? frozen)
    {
        var (name, first) = Draw(static name => Key.Of(SharedLoadState.Bucket, name), random, frozen);
        if (!(await client[first].Put(name, default, [])).Succeeded) return;
        var read = await client[Any(random)].Get(name);
        if (read.Shown.Count == 0) return;
        if (random.Chance(0.5)) await client[Any(random)].Delete(name, read.Context, read.Shown);
        else await client[Any(random)].Put(name, read.Context, read.Shown);
    }

    private async Task Replace(LoadClient[] client, Prng random, int? frozen)
    {
        var (name, first) = Draw(name => Key.Of(latestType, SharedLoadState.Bucket, name), random, frozen);
        if ((await client[first].Put(name, default, [])).Succeeded) await client[Any(random)].Put(name, default, []);
    }

    private async Task Empty(SetClient[] client, Prng random, int? frozen)
    {
        var (name, first) = Draw(static name => Key.Of(SetClient.Bucket, name), random, frozen);
        if (await client[first].Add(name) && await client[Any(random)].Read(name) is { Elements: [var element, ..] } shown)
            await client[Any(random)].Remove(name, element, shown.Context);
    }

    // Picks an unused key name and the node that receives the first request.
    private (string Name, int First) Draw(Func<string, Key> key, Prng random, int? frozen)
    {
        while (true)
        {
            var name = string.Create(CultureInfo.InvariantCulture, $"errand{Interlocked.Increment(ref _names)}");
            if (frozen is not { } node) return (name, Any(random));
            if (!owners.IsFirst(node, key(name))) continue;
            int[] nonOwners = [.. Enumerable.Range(0, fleet.Count).Where(other => !owners.IsOwner(other, key(name)))];
            return (name, nonOwners.Length > 0 ? nonOwners[random.Below(nonOwners.Length)] : Any(random));
        }
    }

    private int Any(Prng random)
    {
        int node;
        do node = random.Below(fleet.Count); while (node == fleet.Frozen);
        return node;
    }
}
