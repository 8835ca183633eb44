using System.Collections.Immutable;
namespace Dynamo.Core;

// Released checks that report errors as strings. Each forwards to a check that returns a DynamoError.
public sealed partial class Key
{
    /// <summary>Validates a bucket name; returns an error message, or "" if it is valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string CheckBucket(string? bucket) => ValidateBucket(bucket)?.Message ?? "";
}

public static partial class TypedBucket
{
    /// <summary>Validates a type name; returns an error message, or "" if it is valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string CheckType(string? type) => ValidateType(type)?.Message ?? "";

    /// <summary>Encodes a type and a bucket as one name; returns an error message, or "" on success.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string TryName(string type, string bucket, out string name) =>
        Encode(type, bucket, out name)?.Message ?? "";
}

public static partial class BucketTypes
{
    /// <summary>Returns why a type cannot be created, or "" if it can.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string RefuseNew(string type, ImmutableSortedDictionary<string, BucketType> known) =>
        ValidateNew(type, known)?.Message ?? "";
}

public abstract partial record MembershipChange
{
    /// <summary>Validates the change; returns an error message, or "" if it is valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Check() => Validate()?.Message ?? "";
}

public readonly partial record struct ChangeOrigin
{
    /// <summary>Validates the origin; returns an error message, or "" if it is valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Check() => Validate()?.Message ?? "";
}

public sealed partial class DynamoNode
{
    /// <summary>Stages a membership change; returns an error message, or "" on success.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Stage(MembershipChange change, bool force) => StageChange(change, force)?.Message ?? "";

    /// <summary>Commits a plan; returns an error message, or "" on success.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Commit(MembershipPlan plan, Instant now, Effects effects) =>
        CommitPlan(plan, now, effects)?.Message ?? "";
}

public sealed partial class Membership
{
    /// <summary>Stages a change; returns an error message, or "" on success.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Stage(MembershipChange change, ClusterView? view, bool force) =>
        StageChange(change, view, force)?.Message ?? "";

    /// <summary>Commits a plan; returns an error message, or "" on success.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Commit(MembershipPlan plan, Effects effects) => CommitPlan(plan, effects)?.Message ?? "";
}
