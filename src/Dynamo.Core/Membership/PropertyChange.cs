namespace Dynamo.Core.Membership;

/// <summary>Checks a change of bucket properties against the cluster's state.</summary>
internal static class PropertyChange
{
    /// <summary>Returns why the properties (null for a reset) cannot be set, or null if they can.</summary>
    public static DynamoError? Reject(
        string bucket, BucketProperties? properties, RingState rings, PropertyTable known) =>
        CheckTableType(bucket, properties) ?? CheckReplicate(bucket, properties, rings, known)
            ?? CheckConsistent(bucket, properties, rings) ?? CheckNewConsistent(bucket, properties, rings, known)
            ?? CheckTypeName(bucket, properties, known) ?? BucketTypes.Reject(bucket, properties, known.Entries);

    /// <summary>Returns whether a change asks for a consistent type that this node cannot use yet.</summary>
    public static bool CreatesConsistentType(string bucket, BucketProperties? properties, RingState rings) =>
        properties is { Consistent: true } && TypedBucket.IsType(bucket)
        && !rings.Settled.ConsistentTypes.ContainsKey(TypedBucket.TypeOf(bucket));

    /// <summary>Returns an error if a change contradicts the commit that created a consistent type.</summary>
    public static DynamoError? CheckConsistent(string bucket, BucketProperties? properties, RingState rings)
    {
        if (properties is null || TypedBucket.IsActivation(bucket)
            || rings.CommittedTypes.GetValueOrDefault(TypedBucket.TypeOf(bucket)) is not { } type) return null;
        return properties.Consistent && properties.NVal == type.NVal ? null : new(ErrorCode.ConsistencyConflict,
            $"{type.Name} is a consistent bucket type with n_val {type.NVal}. Neither n_val nor consistent can be "
            + "changed, for the type or for a bucket: create another type.");
    }

    private static DynamoError? CheckTypeName(string bucket, BucketProperties? properties, PropertyTable known) =>
        properties is null || !TypedBucket.IsType(bucket) || BucketTypes.IsActive(bucket, known.Entries)
            ? null
            : BucketScope.CheckNewType(TypedBucket.TypeOf(bucket), properties.Consistent, known.Types);

    // A TTL would delete items, and table definitions with them. Only the changes that create the type are allowed.
    private static DynamoError? CheckTableType(string bucket, BucketProperties? properties)
    {
        if (!TableType.Contains(bucket)) return null;
        var isCreation = TypedBucket.IsActivation(bucket) || (TypedBucket.IsType(bucket) && properties is not null
            && !BucketAdministration.Differences(TableType.Properties, properties).Any());
        return isCreation
            ? null
            : new(ErrorCode.ConsistencyConflict,
                "This bucket type holds the tables of the DynamoDB API. It has consistent=true and otherwise the "
                + "default properties, which cannot be changed. To expire items, call UpdateTimeToLive.");
    }

    private static DynamoError? CheckNewConsistent(
        string bucket, BucketProperties? properties, RingState rings, PropertyTable known)
    {
        var name = TypedBucket.TypeOf(bucket);
        if (rings.Settled.ConsistentTypes.ContainsKey(name)) return null;
        var existing = known.Types.GetValueOrDefault(name);
        if (TypedBucket.IsActivation(bucket))
            return existing?.Properties.Consistent != true && !rings.CommittedTypes.ContainsKey(name) ? null
                : new(ErrorCode.Unavailable,
                    $"The creation of the consistent bucket type {name} has not completed. Create it again.");
        if (properties is not { Consistent: true }) return null;
        if (!TypedBucket.IsType(bucket) || name == TypedBucket.Default
            || existing is { IsActive: true, Properties.Consistent: false })
            return new(ErrorCode.ConsistencyConflict,
                "consistent can be set only when a bucket type is created. Create a new type.");
        return properties.Validate() ?? rings.RequireAllStarted("Consistent bucket types");
    }

    // The remote cluster may hold values that were deleted here while the bucket was not replicated.
    private static DynamoError? CheckReplicate(
        string bucket, BucketProperties? properties, RingState rings, PropertyTable known)
    {
        if (properties is { Consistent: true } or { Replicate: false }) return null;
        if (rings.AnyLink is not { } link || TypedBucket.IsActivation(bucket) || known.PropertiesOf(bucket).Replicate)
            return null;
        var after = properties ?? (TypedBucket.IsType(bucket) ? BucketProperties.Standard : known.InheritedBy(bucket));
        return !after.Replicate ? null : new(ErrorCode.ClusterIsLinked,
            $"While {link.Name} is linked, replicate must stay false, or keys deleted here could reappear. "
            + "Remove the link first.");
    }
}
