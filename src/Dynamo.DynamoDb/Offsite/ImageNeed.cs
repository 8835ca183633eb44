using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Finds out whether a cluster without an image has buckets, which only an image protects.</summary>
internal sealed class ImageNeed(INodePort node, TimeProvider time)
{
    private static readonly TimeSpan FirstImageWithin = TimeSpan.FromHours(1), ListEvery = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private volatile Result? _last;

    /// <summary>Returns a status with its <see cref="OffsiteSummary.LacksImage"/>.</summary>
    public async Task<OffsiteSummary?> AddTo(OffsiteSummary? status)
    {
        if (status is not { Image: null, StartedAt: { } start } || status.Now - start < FirstImageWithin) return status;
        if (_last is null || time.GetElapsedTime(_last.At) >= ListEvery)
        {
            if (await HasBuckets() is { } hasBuckets) _last = new Result(hasBuckets, time.GetTimestamp());
        }

        return status with { LacksImage = _last?.HasBuckets ?? true };
    }

    // Returns null if a listing fails.
    private async Task<bool?> HasBuckets()
    {
        var types = node.BucketTypes.Values.Where(static type => type.IsActive && type.Name != TableType.Name);
        foreach (var scope in types.Select(static type => TypedBucket.OfType(type.Name)).Prepend(null))
        {
            await foreach (var page in node.List(new ListRequest(scope, Timeout), default))
            {
                if (page is not Listing listing) return null;
                if (!listing.Names.IsEmpty) return true;
                if (listing.Last) break;
            }
        }

        return false;
    }

    private sealed record Result(bool HasBuckets, long At);
}
