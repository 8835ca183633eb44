using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.Core;

// The poll that serves vector searches (from protocol level 10). A marked number announces the parts of level 11.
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
        to.Number((ulong)query.Limit, isMarked: query.Exact is not null);
        if (query.Exact is not { } exact) return;
        to.Text(exact.Index);
        to.Text(exact.Attribute);
        Page(to, exact.Numbers, to.Text);
        Page(to, exact.Filter.Steps, step =>
        {
            to.Count((int)step.Operator);
            to.Count(step.Filter);
            Page(to, step.Values, to.Fixed64);
        });
    }

    private static VectorsGet ReadVectorsGet(ref WireReader from)
    {
        var id = Id(ref from);
        var query = new VectorQuery(
            from.Bucket()?.Text ?? "", new VectorPrefix(from.Count(int.MaxValue), from.Fixed64()),
            (VectorMetric)from.Count((int)VectorMetric.DotProduct),
            Page(ref from, static (ref WireReader from) => from.Fixed64()), Components(ref from),
            from.Count(VectorQuery.MaxLimit, out var isExact));
        if (query.Limit == 0 || query.Filters.Length > VectorLayout.MaxFilters || !query.Vector.All(float.IsFinite))
            from.Fail("A vector search is invalid.");
        return new VectorsGet(id, isExact ? query with { Exact = ReadExact(ref from, query.Filters.Length) } : query);
    }

    private static ExactSearch ReadExact(ref WireReader from, int filters)
    {
        var exact = new ExactSearch(
            Name(ref from), Name(ref from), Page(ref from, Name), new VectorFilter(Page(ref from, Step)));
        if (exact.Numbers.Length != filters || !exact.Filter.IsValid(filters))
            from.Fail("The filter of a vector search is invalid.");
        return exact;

        static string Name(ref WireReader from) => from.Text(ExactSearch.MaxNameBytes);

        static FilterStep Step(ref WireReader from) => new(
            (FilterOperator)from.Count((int)FilterOperator.Or), from.Count(VectorLayout.MaxFilters),
            Page(ref from, static (ref WireReader from) => from.Fixed64()));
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
        to.Number((ulong)reply.Scanned, isMarked: reply.Work is not null);
        if (reply.Work is not { } work) return;
        to.Count(work.Items);
        to.Bool(work.IsLimited);
        to.Bool(work.AwaitsRewrite);
    }

    private static VectorsReply ReadVectorsReply(ref WireReader from) =>
        new(Id(ref from), VoterStates(ref from), Page(ref from, ReadCandidate), from.Count(int.MaxValue, out var hasWork))
        {
            Work = hasWork ? new SearchWork(from.Count(int.MaxValue), from.Bool(), from.Bool()) : null,
        };

    private static VectorCandidate ReadCandidate(ref WireReader from) =>
        new(from.Bytes(Core.Key.MaxNameBytes).ToArray(), BitConverter.UInt64BitsToDouble(from.Fixed64()));
}
