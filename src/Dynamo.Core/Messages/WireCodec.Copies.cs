using System.Collections.Immutable;

namespace Dynamo.Core;

// The pages in which ordinary buckets are copied to a joining or refilling node.
public static partial class WireCodec
{
    private static void WriteCopyGet(WireWriter to, CopyGet get)
    {
        Id(to, get.Id);
        Partition(to, get.Partition);
        to.Count(get.NVal);
        Indexes(to, get.Leaves);
        OptionalKey(to, get.After);
        to.Count(get.Limit);
    }

    private static CopyGet ReadCopyGet(ref WireReader from) => new(
        Id(ref from), Partition(ref from), from.Count(Core.BucketProperties.MaxNVal), Indexes(ref from),
        OptionalKey(ref from), from.Count(CopyGet.MaxRows));

    private static void WriteCopyPage(WireWriter to, CopyGetReply page)
    {
        Id(to, page.Id);
        to.Count(page.Rows.Length);
        foreach (var (key, record) in page.Rows)
        {
            Key(to, key);
            RecordCodec.Write(to, record);
        }

        OptionalKey(to, page.Cursor);
        to.Number(page.BytesPerSecond);
    }

    private static CopyGetReply ReadCopyPage(ref WireReader from)
    {
        var (id, rows) = (Id(ref from), ImmutableArray.CreateBuilder<CopiedRow>());
        for (var left = from.Count(CopyGet.MaxRows); left > 0 && !from.Failed; left--)
            rows.Add(new CopiedRow(Key(ref from), RecordCodec.ReadRecord(ref from)));
        return new CopyGetReply(id, rows.DrainToImmutable(), OptionalKey(ref from), from.Number());
    }
}
