using System.Collections.Immutable;

namespace Dynamo.Core;

// The node summary for the cluster overview.
public static partial class WireCodec
{
    private const int MaxVersionBytes = 256, MaxTrafficSamples = 1024, MaxHistogramBuckets = 256;

    // A duration and two empty histograms.
    private const int MinTrafficSampleBytes = 3;

    private static void Summary(WireWriter to, NodeSummary summary)
    {
        to.Text(summary.Version);
        to.Signed(summary.Keys);
        to.Signed(summary.DiskBytes);
        to.Bool(summary.DiskFreeBytes is not null);
        if (summary.DiskFreeBytes is { } free) to.Signed(free);
        to.Signed(summary.Hints);
        to.Bool(summary.CertificateExpiry is not null);
        if (summary.CertificateExpiry is { } expiry) Time(to, expiry);
        to.Count(summary.Traffic.Length);
        foreach (var sample in summary.Traffic)
        {
            to.Signed(sample.Duration.Ticks);
            BucketCounts(to, sample.Gets);
            BucketCounts(to, sample.Puts);
        }
    }

    private static NodeSummary Summary(ref WireReader from) => new(
        from.Text(MaxVersionBytes), from.Signed(), from.Signed(), from.Bool() ? from.Signed() : null, from.Signed(),
        from.Bool() ? Time(ref from) : null, Traffic(ref from));

    private static ImmutableArray<TrafficSample> Traffic(ref WireReader from)
    {
        var count = from.Count(MaxTrafficSamples);
        if (!from.HasRoomFor(count, MinTrafficSampleBytes)) return [];
        var samples = ImmutableArray.CreateBuilder<TrafficSample>(count);
        for (var i = 0; i < count; i++)
            samples.Add(new TrafficSample(Span(ref from), BucketCounts(ref from), BucketCounts(ref from)));
        return samples.MoveToImmutable();
    }

    private static void BucketCounts(WireWriter to, ImmutableArray<long> counts)
    {
        to.Count(counts.Length);
        foreach (var count in counts) to.Signed(count);
    }

    private static ImmutableArray<long> BucketCounts(ref WireReader from)
    {
        var length = from.Count(MaxHistogramBuckets);
        if (length == 0 || !from.HasRoomFor(length, 1)) return [];
        var counts = ImmutableArray.CreateBuilder<long>(length);
        for (var i = 0; i < length; i++) counts.Add(from.Signed());
        return counts.MoveToImmutable();
    }
}
