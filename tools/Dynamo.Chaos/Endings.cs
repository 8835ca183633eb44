using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Checkers;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Chaos;

/// <summary>Reads the stores of stopped nodes directly, so that read repair cannot hide divergence.</summary>
internal static class Endings
{
    /// <summary>Reads every owner's record of the named keys, given each node's data directory.</summary>
    public static RunEnding Read(IReadOnlyList<string> folders, Ownership owners, string bucket, IEnumerable<string> names)
    {
        var stores = new SortedDictionary<string, SqliteEngine>(StringComparer.Ordinal);
        try
        {
            for (var node = 0; node < folders.Count; node++)
                stores.Add(Testbed.NameOf(node), SqliteEngine.Open(new SqliteOptions { Folder = folders[node] }));
            var keys = names.Select(name => new KeyEnding(name, [.. Holders(stores, owners, Key.Of(bucket, name))])).ToList();
            return new RunEnding(keys, stores.Values.Sum(static s => s.HintOwners().Sum(s.HintCount)));
        }
        catch (StorageOpenException fault)
        {
            throw new ChaosException($"A store that was closed cleanly cannot be opened: {fault.Message}");
        }
        finally
        {
            foreach (var store in stores.Values) store.Dispose();
        }
    }

    private static IEnumerable<(string Owner, Record? Record)> Holders(
        SortedDictionary<string, SqliteEngine> stores, Ownership owners, Key key)
    {
        foreach (var owner in owners.OwnersOf(key))
        {
            var read = stores[owner].Read(owners.PartitionOf(key), key);
            yield return (owner, read.Status switch
            {
                StoreReadStatus.Found => read.Stored!.Record,
                StoreReadStatus.Missing => Record.Empty,
                _ => null,
            });
        }
    }
}
