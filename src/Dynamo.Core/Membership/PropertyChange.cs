namespace Dynamo.Core;

/// <summary>Checks a change of bucket properties against the protocol level and the cluster's state.</summary>
internal static class PropertyChange
{
    // The protocol level that introduced the rw property.
    private const int RwLevel = 1;

    /// <summary>Returns why the properties (null for a reset) cannot be set, or null if they can.</summary>
    public static DynamoError? Reject(
        string bucket, BucketProperties? properties, RingState rings, PropertyTable known) =>
        (properties?.Ttl is null ? null : Expiry.CheckSupported(rings))
            ?? CheckReplicate(bucket, properties, rings, known) ?? ClusterSettings.Reject(bucket, rings)
            ?? CheckRw(properties, rings) ?? BucketTypes.Reject(bucket, properties, rings, known.Entries);

    // The remote cluster may hold values that were deleted here while the bucket was not replicated.
    private static DynamoError? CheckReplicate(
        string bucket, BucketProperties? properties, RingState rings, PropertyTable known)
    {
        if (properties is { Replicate: false })
            return rings.RequireLevel(
                ClusterLink.Level, "replicate cannot be set until every member runs a version that supports it");
        if (rings.AnyLink is not { } link || TypedBucket.IsActivation(bucket) || known.PropertiesOf(bucket).Replicate)
            return null;
        var after = properties ?? (TypedBucket.IsType(bucket) ? BucketProperties.Standard : known.InheritedBy(bucket));
        return !after.Replicate ? null : new(ErrorCode.ClusterIsLinked,
            $"While {link.Name} is linked, replicate must stay false, or keys deleted here could reappear. "
            + "Remove the link first.");
    }

    private static DynamoError? CheckRw(BucketProperties? properties, RingState rings) =>
        properties is null or { RW.IsDefault: true } ? null
            : rings.RequireLevel(RwLevel, "rw cannot be set until every member runs a version that supports it");
}
