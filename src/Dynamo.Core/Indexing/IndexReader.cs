using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace Dynamo.Core;

/// <summary>Answers what other nodes ask of this node's index.</summary>
internal static class IndexReader
{
    // A page is held for every query under way; and no question may keep the others waiting for long.
    private const int MostBytes = 256 << 10, MostLookedAt = 8192, RowsAtOnce = 256;

    /// <summary>A page of an index.</summary>
    public static IndexPageReply Answer(INodeStore store, IndexPage page)
    {
        try
        {
            var isUnfilled = Membership.IsUnfilled(store);
            var left = IndexField.IsOfAll(page.Range.Field) ? 0 : store.KeysToIndex;
            return (left > 0 ? new IndexPageReply(page.Id, [], null, left, Failed: false) : Read(store, page)) with { IsUnfilled = isUnfilled };
        }
        catch (StoreFailedException)
        {
            return new IndexPageReply(page.Id, [], null, 0, Failed: true);
        }
    }

    /// <summary>What the node knows of some keys.</summary>
    public static OutlineGetReply Answer(INodeStore store, OutlineGet get)
    {
        var outlines = ImmutableArray.CreateBuilder<Record>(get.Keys.Length);
        var bytes = 0L;
        foreach (var (partition, key) in get.Keys)
        {
            var read = store.ReadOutline(partition, key);
            if (read.Status is StoreReadStatus.Failed or StoreReadStatus.Corrupt) return new OutlineGetReply(get.Id, [], Failed: true);
            var outline = read.Stored is not { } stored ? Record.Empty : read.IsOutline ? stored.Record : RecordCodec.OutlineOf(stored.Record);
            outlines.Add(outline);
            bytes += outline.Weight;
            if (bytes > MostBytes) break;
        }

        return new OutlineGetReply(get.Id, outlines.DrainToImmutable(), Failed: false);
    }

    /// <summary>Looks whether the index agrees with the records of some keys, and mends it where it does not.</summary>
    public static void Mend(INodeStore store, IndexDoubt doubt, Effects effects)
    {
        foreach (var (partition, key) in doubt.Keys)
            if (store.MendIndex(partition, key)) effects.Observe(new Observation.IndexMended(partition, key));
    }

    private static IndexPageReply Read(INodeStore store, IndexPage page)
    {
        Regex? pattern = null;
        if (page.Pattern.Length > 0 && TermPattern.TryRead(page.Pattern, out pattern).Length > 0) return new IndexPageReply(page.Id, [], null, 0, Failed: true);
        var asked = new bool[page.Partitions.IsEmpty ? 0 : page.Partitions.Max(static partition => partition.Index) + 1];
        foreach (var partition in page.Partitions) asked[partition.Index] = true;
        var rows = ImmutableArray.CreateBuilder<IndexRow>();
        var (looked, bytes, after) = (0, 0, page.Range.After);
        var all = IndexField.IsOfAll(page.Range.Field) ? KeyIndex.RowsOf(store, page) : RowsOf(store, page.Range);
        foreach (var row in all)
        {
            if (rows.Count >= page.Limit || bytes >= MostBytes || looked >= MostLookedAt)
                return new IndexPageReply(page.Id, rows.DrainToImmutable(), after, 0, Failed: false);
            looked++;
            after = row.Place;
            if (row.Partition.Index >= asked.Length || !asked[row.Partition.Index]) continue;
            if (pattern is not null)
            {
                // Long terms take longer.
                looked += row.Place.Term.Length / 16;
                if (TermPattern.IsMatch(pattern, row.Place.Term.Span) is not { } isMatch)
                    return new IndexPageReply(page.Id, [], row.Place, 0, Failed: true);
                if (!isMatch) continue;
            }

            rows.Add(row);
            bytes += row.Place.Term.Length + row.Place.Name.Length;
        }

        return new IndexPageReply(page.Id, rows.DrainToImmutable(), null, 0, Failed: false);
    }

    private static IEnumerable<IndexRow> RowsOf(INodeStore store, IndexRange range)
    {
        for (var few = RowsAtOnce / 8; ; few = RowsAtOnce)
        {
            var page = store.ScanIndex(range, few);
            foreach (var row in page) yield return row;
            if (page.Count < few) yield break;
            range = range with { After = page[^1].Place };
        }
    }
}
