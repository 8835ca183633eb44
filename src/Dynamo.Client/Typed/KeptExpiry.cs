using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>An object's own expiry time, which a rewrite keeps. One from the bucket's TTL is renewed instead.</summary>
/// <remarks>An expiry time counts as the bucket's if it follows the write's timestamp by the bucket's TTL.</remarks>
/// <param name="At">The expiry time.</param>
/// <param name="BucketTtl">The bucket's TTL, or null for none.</param>
internal sealed record KeptExpiry(DateTimeOffset At, TimeSpan? BucketTtl)
{
    /// <summary>The value for <see cref="PutOptions.ExpiresAt"/>.</summary>
    public long Microseconds => (At - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>Returns the expiry time that a rewrite of a get's siblings must keep, or null for none.</summary>
    public static KeptExpiry? Of(Outcome read)
    {
        if (read is not Found found || PendingWrite.ExpiryOf(found.Siblings) is not { } at) return null;
        var (last, bucketTtl) = (found.Siblings.MaxBy(static sibling => sibling.ExpiresAt)!, found.Traits?.Ttl);
        var lifetime = TimeSpan.FromMicroseconds(last.ExpiresAt - last.Timestamp);
        return bucketTtl is { } ttl && Matches(lifetime, ttl) ? null : new KeptExpiry(at, bucketTtl);
    }

    /// <summary>Returns the TTL for a request that is sent at the given time.</summary>
    /// <remarks>A node uses it where <see cref="Microseconds"/> does not apply.</remarks>
    public TimeSpan TtlAt(DateTimeOffset now)
    {
        var left = At - now;
        // Otherwise the next update would mistake this expiry time for the bucket's, and renew it.
        if (BucketTtl is { } ttl && Matches(left, ttl)) left = ttl - Expiry.ToleranceOf(ttl) - Expiry.MinTtl;
        return TimeSpan.FromTicks(Math.Clamp(left.Ticks, Expiry.MinTtl.Ticks, Expiry.MaxTtl.Ticks));
    }

    private static bool Matches(TimeSpan lifetime, TimeSpan ttl) =>
        lifetime <= ttl && lifetime >= ttl - Expiry.ToleranceOf(ttl);
}
