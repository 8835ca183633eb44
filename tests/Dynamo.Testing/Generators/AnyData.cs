using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Testing;

/// <summary>Random generators for CRDT keys, rows and updates.</summary>
internal static class AnyData
{
    private static readonly DataKind[] Roots = [DataKind.Set, DataKind.Map, DataKind.GrowOnlySet, DataKind.HyperLogLog];

    public static Key Key(Prng random)
    {
        Xunit.Assert.True(Core.Key.TryCreateData(
            random.Chance(0.3) ? "a type" : TypedBucket.Default,
            random.Chance(0.5) ? "carts" : "ключи",
            Any.Bytes(random, 1 + random.Below(20)),
            out var key, out _));
        return random.Chance(0.5) ? key : key.At(Path(random));
    }

    /// <summary>Returns a path of any kind, up to four maps deep.</summary>
    public static DataPath Path(Prng random)
    {
        var path = DataPath.Root(Roots[random.Below(Roots.Length)]);
        for (var depth = random.Below(4); depth > 0 && path.Kind == DataKind.Map; depth--)
            path = path.Field((DataKind)(1 + random.Below(7)), Any.Bytes(random, random.Below(6)));
        return path.Kind switch
        {
            DataKind.Set or DataKind.GrowOnlySet when random.Chance(0.8) =>
                path.Of(Any.Bytes(random, random.Chance(0.1) ? 300 : random.Below(9)), out _),
            DataKind.HyperLogLog when random.Chance(0.8) => path.OfBlock((byte)random.Below(HyperLogLog.Blocks)),
            _ => path,
        };
    }

    /// <summary>Returns a CRDT record as exchanged between coordinators and replicas.</summary>
    public static Record Record(Prng random)
    {
        var order = Comparer<byte[]>.Create(static (x, y) => x.AsSpan().SequenceCompareTo(y));
        var rows = new SortedDictionary<byte[], Record>(order);
        for (var i = random.Below(6); i >= 0; i--)
            if (Any.Record(random) is { IsEmpty: false } record) rows[Path(random).Bytes.ToArray()] = record;
        return Core.Record.Of(DataRows.Of([.. rows.Select(static row => new DataRow(row.Key, row.Value))]));
    }

    public static DataUpdate Update(Prng random)
    {
        var root = DataPath.Root(DataKind.Map);
        var update = new DataUpdate(DataKind.Map);
        for (var i = 1 + random.Below(6); i > 0; i--)
        {
            var name = Any.Bytes(random, random.Below(4));
            var map = random.Chance(0.3) ? root.Field(DataKind.Map, name) : root;
            _ = random.Below(6) switch
            {
                0 => update.Add(map.Field(DataKind.Set, name), Any.Bytes(random, random.Below(5))),
                1 => update.Remove(map.Field(DataKind.Set, name), Any.Bytes(random, random.Below(5))),
                2 => update.Increment(map.Field(DataKind.Counter, name), random.Below(100) - 50),
                3 => update.Assign(map.Field(DataKind.Register, name), Any.Bytes(random, random.Below(5))),
                4 => update.Switch(map.Field(DataKind.Flag, name), random.Chance(0.5)),
                _ => update.Remove(map.Field(DataKind.Map, name)),
            };
        }

        return update;
    }
}
