namespace Dynamo.Core;

/// <summary>The limits and validation of a time to live (TTL). See docs/design/expiry.md.</summary>
public static class Expiry
{
    /// <summary>The protocol level (<see cref="FormatLevel"/>) that expiry requires.</summary>
    internal const int Level = 1;

    /// <summary>The shortest time to live.</summary>
    public static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(1);

    /// <summary>The longest time to live: 100 years of 365 days.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromDays(36_500);

    /// <summary>Returns an error message if a TTL is out of range, otherwise an empty string.</summary>
    internal static string Check(TimeSpan ttl) =>
        ttl < Shortest || ttl > Longest ? "The time to live must be 1 millisecond to 36500 days." : "";

    /// <summary>Returns the rejection for a request whose TTL is invalid or unsupported, otherwise null.</summary>
    internal static Outcome? Reject(ClientRequest request, RingState? rings) => request switch
    {
        PutRequest { Options.Ttl: { } ttl, Value: not null } =>
            Check(ttl) is { Length: > 0 } error ? new BadRequest(error) : UnsupportedReason(rings) is { } reason ? new NotReady(reason) : null,
        PutRequest { Options.Ttl: not null } or DeleteRequest { Options.Ttl: not null } =>
            new BadRequest("A delete cannot have a time to live."),
        IncrementRequest { Options.Ttl: not null } => new BadRequest("A counter cannot have a time to live."),
        _ => null,
    };

    /// <summary>Returns an error message if the properties set a TTL that the cluster cannot support yet.</summary>
    internal static string? Reject(BucketProperties? properties, RingState? rings) => properties?.Ttl is null ? null : UnsupportedReason(rings);

    /// <summary>Returns the effective TTL of a put, or null if the value does not expire.</summary>
    internal static TimeSpan? TtlOf(PutRequest put, BucketProperties bucket) => put.Value is null ? null : put.Options.Ttl ?? bucket.Ttl;

    // An older node could not read expiring values. Rings is null if the membership is static.
    internal static string? UnsupportedReason(RingState? rings) => rings is null or { FormatLevel: >= Level } ? null
        : $"A time to live cannot be set until every member runs a version that supports it{rings.PendingUpgradeSuffix}";
}
