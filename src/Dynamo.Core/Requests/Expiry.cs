namespace Dynamo.Core.Contracts;

/// <summary>The limits and validation of a time to live (TTL). See docs/design/expiry.md.</summary>
internal static class Expiry
{
    /// <summary>The protocol level from which a write can name its expiry time.</summary>
    public const int ExactLevel = 13;

    // The bound on the time between the start of a write and its timestamp, for KeptBy.
    private static readonly TimeSpan MaxWriteDelay = TimeSpan.FromSeconds(5), MaxTolerance = TimeSpan.FromSeconds(1);

    /// <summary>The shortest time to live.</summary>
    public static TimeSpan MinTtl => TimeSpan.FromMilliseconds(1);

    /// <summary>The longest time to live: 100 years of 365 days.</summary>
    public static TimeSpan MaxTtl => TimeSpan.FromDays(36_500);

    /// <summary>Returns an error if a TTL is out of range, otherwise null.</summary>
    internal static DynamoError? Validate(TimeSpan ttl) => ttl < MinTtl || ttl > MaxTtl
        ? DynamoError.Invalid("The time to live must be 1 millisecond to 36500 days.")
        : null;

    /// <summary>Returns the rejection for a request whose TTL is invalid, otherwise null.</summary>
    internal static Outcome? Reject(ClientRequest request) => request switch
    {
        ConsistentWriteRequest { Options.Ttl: not null } write =>
            Reject(new PutRequest(write.Key, write.Context, write.Value, write.Options)),
        PutRequest { Options.Ttl: { } ttl, Value: not null } =>
            Validate(ttl) is { } invalid ? new BadRequest(invalid.Message) : null,
        PutRequest { Options.Ttl: not null } or DeleteRequest { Options.Ttl: not null } =>
            new BadRequest("A delete cannot have a time to live."),
        IncrementRequest { Options.Ttl: not null } => new BadRequest("A counter cannot have a time to live."),
        _ => null,
    };

    /// <summary>Marks the outcome of a get to be sent with expiry times and bucket traits, if it requests them.</summary>
    internal static Outcome AsRequested(Outcome outcome, GetOptions options, BucketProperties bucket) =>
        !options.IncludeExpiry ? outcome
        : new BucketTraits(bucket.Consistent, bucket.Ttl)
            .AttachTo(outcome is Found found ? found with { IncludesExpiry = true } : outcome);

    /// <summary>Returns the effective TTL of a put, or null if the value does not expire.</summary>
    internal static TimeSpan? TtlOf(PutRequest put, BucketProperties bucket) =>
        put.Value is null ? null : put.Options.Ttl ?? bucket.Ttl;

    /// <summary>Returns a new version's expiry time, or 0 for none. A kept time replaces the TTL.</summary>
    internal static long TimeOf(TimeSpan? ttl, long kept, Instant now) =>
        ttl is not { } lifetime ? 0 : kept != 0 ? kept : (now + lifetime).Microseconds;

    /// <summary>Returns the margin by which a version that got the bucket's TTL may live less.</summary>
    /// <remarks>A timestamp runs ahead of the node's clock if the previous version came from a faster one.</remarks>
    internal static TimeSpan ToleranceOf(TimeSpan bucketTtl) =>
        bucketTtl / 100 < MaxTolerance ? bucketTtl / 100 : MaxTolerance;

    /// <summary>Returns the expiry time that replaces a write's TTL, or 0 if the TTL applies.</summary>
    /// <remarks>
    /// If about the bucket's TTL remains, the next update could mistake the expiry time for the bucket's, and renew it.
    /// The client has chosen a TTL that rules this out.
    /// </remarks>
    /// <param name="expiresAt">The write's <see cref="PutOptions.ExpiresAt"/>.</param>
    /// <param name="bucket">The properties of the key's bucket.</param>
    /// <param name="now">The time of the write.</param>
    internal static long KeptBy(long expiresAt, BucketProperties bucket, Instant now)
    {
        if (expiresAt == 0 || bucket.Ttl is not { } ttl) return expiresAt;
        var left = new Instant(expiresAt) - now;
        return left >= ttl - ToleranceOf(ttl) && left <= ttl + MaxWriteDelay ? 0 : expiresAt;
    }
}
