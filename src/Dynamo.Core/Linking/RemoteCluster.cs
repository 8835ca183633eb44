using System.Collections.Immutable;
using System.Text;

namespace Dynamo.Core;

/// <summary>The state of the linked cluster, as recently reported by one of its nodes.</summary>
/// <remarks>
/// A remote node's name is qualified with the link's, as in <c>frankfurt/n1</c>. Both clusters may use the same node
/// names, and no member's name contains a slash. The runtime qualifies the sender of each message from a link.
/// </remarks>
/// <param name="Link">The link.</param>
/// <param name="Ring">The remote ring, with qualified node names.</param>
/// <param name="RingDigest">The digest of that ring's version.</param>
/// <param name="Buckets">The remote bucket properties. Only those that must match are reliable.</param>
internal sealed record RemoteCluster(ClusterLink Link, Ring Ring, ulong RingDigest, PropertyTable Buckets)
{
    private const char Separator = '/';

    /// <summary>Whether the remote ring is settled and all of its members are reachable.</summary>
    public bool IsStable { get; init; }

    /// <summary>Whether replication is running, for the buckets whose properties match.</summary>
    public bool IsOpen { get; init; }

    /// <summary>The reason why some or all keys are not replicated, or "". A problem also suspends reaping.</summary>
    public string Problem { get; init; } = "";

    /// <summary>The keys that authenticate the remote cluster's contexts (<see cref="ContextCodec.Keys"/>).</summary>
    public ReadOnlyMemory<byte> ContextKeys { get; init; }

    /// <summary>The nodes that the remote cluster reports as unreachable.</summary>
    public ImmutableArray<NodeId> Unreachable { get; init; } = [];

    /// <summary>Returns the qualified name of a remote node.</summary>
    public static NodeId QualifiedNameOf(ClusterLink link, NodeId node) => new($"{link.Name}{Separator}{node.Name}");

    /// <summary>Returns the name that addresses any remote node, for use before the remote ring is known.</summary>
    public static NodeId AnyNode(ClusterLink link) => new($"{link.Name}{Separator}");

    /// <summary>Returns whether a name denotes a remote node.</summary>
    public static bool IsRemoteNode(NodeId node) => node.Name.Contains(Separator);

    /// <summary>Returns a remote node's unqualified name, or none for <see cref="AnyNode"/>.</summary>
    public static NodeId UnqualifiedNameOf(NodeId node) =>
        node.Name.IndexOf(Separator) is var separator && separator + 1 < node.Name.Length ? new NodeId(node.Name[(separator + 1)..]) : default;

    /// <summary>Returns whether a message may cross a link.</summary>
    public static bool MayCrossLink(Message message) => message is AbroadAsk or AbroadIs or LinkKeys or ForwardMerge or ForwardReply or FenceIs
        or TreeGet or TreeGetReply or LeafGet or LeafGetReply or OutlineGet or OutlineGetReply or ReapAsk or ReapReply or ReapRemove or ReapedIs;

    /// <summary>Returns whether a bucket's properties are compatible in both clusters.</summary>
    public bool IsCompatible(ClusterView view, string bucket) =>
        ReferenceEquals(Buckets, view.Buckets) || (LinkCompatibility.AreCompatible(view.PropertiesOf(bucket), Buckets.PropertiesOf(bucket))
            && LinkCompatibility.IsTypeActive(Buckets, TypedBucket.TypeOf(DataBucket.WithoutMarker(bucket))));

    public bool Equals(RemoteCluster? other) => other is not null && Link == other.Link && RingDigest == other.RingDigest && IsStable == other.IsStable
        && Problem == other.Problem && ContextKeys.Span.SequenceEqual(other.ContextKeys.Span) && Unreachable.SequenceEqual(other.Unreachable);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)RingDigest;
}

/// <summary>The comparison of the settings that must match in linked clusters.</summary>
/// <remarks>
/// Merkle trees are kept per n_val, so a bucket with different n_vals would never converge. A write to a bucket that
/// resolves conflicts by timestamp discards all other versions. The effective properties are compared, whether a
/// bucket sets them or inherits them from its type.
/// </remarks>
internal static class LinkCompatibility
{
    private const string NotReplicated = "replicate=false", Inherited = "the properties of its type";

    /// <summary>Returns a hash of all settings that must match.</summary>
    public static ulong DigestOf(ClusterView view)
    {
        var digest = StableHash.Of($"{view.Ring.PartitionCount}");
        foreach (var (bucket, description) in Of(view.Buckets)) digest = StableHash.Of(Encoding.UTF8.GetBytes($"{bucket}\n{description}"), digest);
        return digest;
    }

    /// <summary>Returns whether a bucket's local and remote properties are compatible.</summary>
    public static bool AreCompatible(BucketProperties local, BucketProperties remote) => local.Replicate == remote.Replicate && (!local.Replicate
        || (local.NVal, local.AllowMult, local.LastWriteWins, local.DataType) == (remote.NVal, remote.AllowMult, remote.LastWriteWins, remote.DataType));

    /// <summary>Returns an error message if the partition counts differ, otherwise "".</summary>
    public static string ComparePartitions(int partitions, string name, int remotePartitions) => remotePartitions == partitions ? ""
        : $"{name} has {remotePartitions} partitions and this cluster {partitions}: the count is fixed when a cluster is created.";

    /// <summary>Returns whether a bucket type is active.</summary>
    public static bool IsTypeActive(PropertyTable table, string type) => type == TypedBucket.Default || table.Types.GetValueOrDefault(type) is { IsActive: true };

    /// <summary>Returns a message about the first type or bucket that differs, or "" if none does.</summary>
    public static string Compare(PropertyTable local, string name, PropertyTable remote) =>
        ReferenceEquals(local, remote) ? "" : Differences(Of(local), name, Of(remote)).FirstOrDefault("");

    /// <summary>Returns a message for each difference between two results of <see cref="Of"/>.</summary>
    /// <remarks>Types come first, because buckets inherit from them.</remarks>
    public static IEnumerable<string> Differences(IReadOnlyDictionary<string, string> local, string name, IReadOnlyDictionary<string, string> remote)
    {
        foreach (var subject in local.Keys.Union(remote.Keys).OrderBy(static subject => !IsType(subject)).ThenBy(static subject => subject, StringComparer.Ordinal))
        {
            var (localValue, remoteValue) = (local.GetValueOrDefault(subject), remote.GetValueOrDefault(subject));
            if (localValue == remoteValue) continue;
            // A type that is not replicated need not exist in the other cluster.
            if (IsType(subject) && (localValue ?? remoteValue) == NotReplicated && (localValue is null || remoteValue is null)) continue;
            if (IsType(subject) && (localValue is null || remoteValue is null))
            {
                yield return $"The {subject} is not active {(localValue is null ? "here" : $"in {name}")}: create it with {localValue ?? remoteValue}, and activate it.";
                continue;
            }

            // replicate=false cannot be reverted.
            var advice = localValue == NotReplicated || remoteValue == NotReplicated ? "set replicate=false on both sides" : "make them the same";
            yield return $"The {subject} has {localValue ?? Inherited} here and {remoteValue ?? Inherited} in {name}: {advice}.";
        }
    }

    /// <summary>Describes each active type and overriding bucket, keyed as "type sets" or "bucket carts".</summary>
    public static ImmutableSortedDictionary<string, string> Of(PropertyTable table)
    {
        var descriptions = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var type in table.Types.Keys.Append(TypedBucket.Default).Where(type => IsTypeActive(table, type)))
            descriptions[$"type {type}"] = Describe(table.PropertiesOf(TypedBucket.OfType(type)));
        foreach (var bucket in table.Entries.Keys)
        {
            if (bucket == ClusterSettings.Bucket || TypedBucket.IsType(bucket) || TypedBucket.IsActivation(bucket)) continue;
            if (!AreCompatible(table.PropertiesOf(bucket), table.InheritedBy(bucket))) descriptions[$"bucket {TypedBucket.Show(bucket)}"] = Describe(table.PropertiesOf(bucket));
        }

        return descriptions.ToImmutable();
    }

    private static bool IsType(string subject) => subject.StartsWith("type ", StringComparison.Ordinal);

    private static string Describe(BucketProperties properties) => !properties.Replicate ? NotReplicated
        : $"n_val={properties.NVal}, allow_mult={Format(properties.AllowMult)}, last_write_wins={Format(properties.LastWriteWins)}{(properties.DataType is { } type ? $", datatype={type}" : "")}";

    private static string Format(bool flag) => flag ? "true" : "false";
}
