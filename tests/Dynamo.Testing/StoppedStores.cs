using System.Globalization;
using System.Text;
using Dynamo.Core;
using Dynamo.Storage;

namespace Dynamo.Testing;

/// <summary>
/// Opens the SQLite stores of stopped nodes, so that they can be inspected without triggering read repair.
/// </summary>
public sealed class StoppedStores : IDisposable
{
    private const int NVal = 3;
    private readonly SortedDictionary<string, SqliteEngine> _stores = new(StringComparer.Ordinal);

    /// <summary>Opens the stores.</summary>
    /// <param name="nodes">The nodes, by name, and their folders.</param>
    public StoppedStores(IEnumerable<KeyValuePair<string, string>> nodes)
    {
        foreach (var (node, folder) in nodes) _stores.Add(node, SqliteEngine.Open(new SqliteOptions { Folder = folder }));
    }

    /// <summary>
    /// Returns one line for each copy of a written key that is missing or stale at an owner, or present at another
    /// node.
    /// </summary>
    /// <param name="load">The load that wrote the keys.</param>
    /// <param name="owners">The owner of each partition.</param>
    /// <param name="compared">The number of correct copies found.</param>
    public IReadOnlyList<string> FindMisplacedCopies(HttpLoad load, string[] owners, out int compared)
    {
        compared = 0;
        var problems = new List<string>();
        foreach (var name in load.Keys.Where(k => load.Acknowledged(k) > 0))
        {
            var key = Key.Of(load.Bucket, name);
            var partition = PartitionId.Of(key.Position, owners.Length);
            var holders = Enumerable.Range(partition.Index, owners.Length)
                .Select(p => owners[p % owners.Length]).Distinct().Take(NVal).ToList();
            foreach (var (node, store) in _stores)
            {
                var read = store.Read(partition, key);
                var numbers = NumbersOf(read.Stored?.Record);
                var isHolder = holders.Contains(node);
                if (isHolder && numbers.DefaultIfEmpty().Max() >= load.Acknowledged(name)) compared++;
                else if (isHolder || read.Status != StoreReadStatus.Missing)
                    problems.Add($"{name} at {node}, {(isHolder ? "an owner" : "not an owner")}: "
                        + $"{load.Acknowledged(name)} was acknowledged, {read.Status} [{string.Join(",", numbers)}] is stored");
            }
        }

        return problems;
    }

    public void Dispose()
    {
        foreach (var store in _stores.Values) store.Dispose();
    }

    private static int[] NumbersOf(Record? record) => record is null ? [] :
    [
        .. record.Siblings.Where(static s => s.Value is not null)
            .Select(static s => int.Parse(Encoding.UTF8.GetString(s.Value!.Body.Span).AsSpan(2), CultureInfo.InvariantCulture)),
    ];
}
