using System.Collections.Immutable;
using Dynamo.Core;
using Dynamo.Core.Consensus;

namespace Dynamo.Testing;

/// <summary>Random generators for the messages of polls.</summary>
internal static class AnyPoll
{
    public static readonly ImmutableArray<Func<Prng, Message>> Messages =
    [
        r => new TermsGet(Any.Id(r), Span(r), Range(r), r.Below(1000), Any.Many(r, 3, Any.Node)),
        r => new TermsReply(
            Any.Id(r), Any.Many(r, 9, State), Any.Many(r, 3, Row), MaybePlace(r), Any.Many(r, 3, Any.Node)),
        r => new CollectionTermsGet(new TermsGet(Any.Id(r), Span(r), Range(r), r.Below(1000), []), Any.Key(r)),
        r => new CollectionTermsReply(
            new TermsReply(Any.Id(r), Any.Many(r, 2, State), Any.Many(r, 3, Row), MaybePlace(r), []),
            new UInt128(r.Next(), r.Next())),
        r => new OccupancyGet(Any.Id(r), Span(r), Any.Key(r).Bucket),
        r => Occupancy(r, Any.Many(r, 9, State)),
        r => new VectorsGet(Any.Id(r), r.Chance(0.5) ? ExactQuery(r) : new VectorQuery(
            Any.Key(r).Bucket, new VectorPrefix(r.Below(99), r.Next()), (VectorMetric)r.Below(3),
            Any.Many(r, 3, static r => r.Next()), Any.Many(r, 9, static r => r.Below(99) / 7f), 1 + r.Below(220))),
        r => new VectorsReply(
            Any.Id(r), Any.Many(r, 9, State),
            Any.Many(r, 3, static r => new VectorCandidate(Any.Bytes(r, 5), r.Below(99) / 7.0)), r.Below(9999))
        {
            Work = r.Chance(0.5) ? new SearchWork(r.Below(9999), r.Chance(0.5), r.Chance(0.5)) : null,
        },
    ];

    private static VectorQuery ExactQuery(Prng r) =>
        new(Any.Key(r).Bucket, default, default, [0, 0], [1], 1 + r.Below(220))
        {
            Exact = new ExactSearch(Any.Text(r), Any.Text(r), ["", Any.Text(r)], Filter(r)),
        };

    private static VectorFilter Filter(Prng r) => new(
    [
        new(FilterOperator.In, 0, Any.Many(r, 3, static r => r.Next())), new(FilterOperator.Not, 0, []),
        new(FilterOperator.Between, 1, [r.Next(), r.Next()]), new(FilterOperator.Or, 0, []),
    ]);

    private static OccupancyReply Occupancy(Prng r, ImmutableArray<VoterState> states) =>
        new(Any.Id(r), states, [.. states.Select(_ => r.Chance(0.5))]);

    private static PartitionSpan Span(Prng r) => new(r.Below(300), r.Below(300));

    private static VoterState State(Prng r) =>
        r.Chance(0.5) ? default : new(r.Below(Ballot.MaxEpoch), r.Below(7), r.Chance(0.5), r.Below(4));

    private static TermRow Row(Prng r) => new(
        Place(r), Any.Partition(r), new Ballot((long)(r.Next() >> 1)),
        PackedRecord.Of(r.Chance(0.5) ? Any.Record(r) : Record.Empty));

    private static IndexRange Range(Prng r) => new(Any.Key(r).Bucket, Any.Text(r), Any.Bytes(r, 2), Any.Bytes(r, 3))
    {
        After = MaybePlace(r),
        IsDescending = r.Chance(0.5),
    };

    private static IndexPlace Place(Prng r) => new(Any.Bytes(r, r.Below(9)), Any.Bytes(r, r.Below(9)));

    private static IndexPlace? MaybePlace(Prng r) => r.Chance(0.5) ? Place(r) : null;
}
