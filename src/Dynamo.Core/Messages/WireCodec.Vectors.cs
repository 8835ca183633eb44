using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.Core;

// The poll that serves vector searches (from protocol level 10).
public static partial class WireCodec
{
    private static void WriteVectorsGet(WireWriter to, VectorsGet get)
    {
        var query = get.Query;
        Id(to, get.Id);
        Bucket(to, query.Bucket);
        to.Count(query.Prefix.IndexId);
        to.Fixed64(query.Prefix.Hash);
        to.Count((int)query.Metric);
        Page(to, query.Filters, to.Fixed64);
        to.Count(query.Vector.Length);
        to.Raw(MemoryMarshal.AsBytes(query.Vector.AsSpan()));
        to.Count(query.Limit);
    }

    private static VectorsGet ReadVectorsGet(ref WireReader from)
    {
        var id = Id(ref from);
        var query = new VectorQuery(
            from.Bucket()?.Text ?? "", new VectorPrefix(from.Count(int.MaxValue), from.Fixed64()),
            (VectorMetric)from.Count((int)VectorMetric.DotProduct),
            Page(ref from, static (ref WireReader from) => from.Fixed64()), Components(ref from),
            from.Count(VectorQuery.MaxLimit));
        if (query.Limit == 0 || query.Filters.Length > VectorLayout.MaxFilters || !query.Vector.All(float.IsFinite))
            from.Fail("A vector search is invalid.");
        return new VectorsGet(id, query);
    }

    private static ImmutableArray<float> Components(ref WireReader from) =>
        [.. MemoryMarshal.Cast<byte, float>(from.Raw(from.Count(VectorLayout.MaxDimensions) * sizeof(float)))];

    private static void WriteVectorsReply(WireWriter to, VectorsReply reply)
    {
        Id(to, reply.Id);
        VoterStates(to, reply.States);
        Page(to, reply.Candidates, candidate =>
        {
            to.Bytes(candidate.Name.Span);
            to.Fixed64(BitConverter.DoubleToUInt64Bits(candidate.Distance));
        });
        to.Count(reply.Scanned);
    }

    private static VectorsReply ReadVectorsReply(ref WireReader from) =>
        new(Id(ref from), VoterStates(ref from), Page(ref from, ReadCandidate), from.Count(int.MaxValue));

    private static VectorCandidate ReadCandidate(ref WireReader from) =>
        new(from.Bytes(Core.Key.MaxNameBytes).ToArray(), BitConverter.UInt64BitsToDouble(from.Fixed64()));
}
