using System.Collections.Immutable;
using System.Text;

namespace Dynamo.Core;

/// <summary>What a node knows of the cluster that its own is linked with, as a node there has said lately.</summary>
/// <remarks>
/// A node abroad is called by the link's name and its own, <c>frankfurt/n1</c>: names may repeat, and no member's has a slash. The runtime brings
/// messages across, and says of each which link it came over.
/// </remarks>
/// <param name="Link">The link.</param>
/// <param name="Ring">The ring there, of the names that its nodes have here.</param>
/// <param name="RingDigest">The digest of that ring's version.</param>
/// <param name="Buckets">The properties of buckets there, as far as they must agree.</param>
internal sealed record Abroad(ClusterLink Link, Ring Ring, ulong RingDigest, PropertyTable Buckets)
{
    private const char Border = '/';

    /// <summary>Whether the ring there does not change, and all its members reach each other.</summary>
    public bool IsAtRest { get; init; }

    /// <summary>Whether keys go over the link: those of all buckets that agree.</summary>
    public bool IsOpen { get; init; }

    /// <summary>Why some keys or all do not go over the link, one sentence; "" when all do. Tombstones wait meanwhile.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Reads the contexts that are made there; null when they are not known yet.</summary>
    public ContextCodec? Contexts { get; init; }

    /// <summary>Nodes there that do not answer the others.</summary>
    public ImmutableArray<NodeId> Away { get; init; } = [];

    /// <summary>What a node there is called here.</summary>
    public static NodeId NameOf(ClusterLink link, NodeId node) => new($"{link.Name}{Border}{node.Name}");

    /// <summary>Whichever node there answers, for a first question.</summary>
    public static NodeId Anybody(ClusterLink link) => new($"{link.Name}{Border}");

    /// <summary>Whether a name is of a node abroad.</summary>
    public static bool IsOne(NodeId node) => node.Name.Contains(Border);

    /// <summary>What a node abroad calls itself; none for <see cref="Anybody"/>.</summary>
    public static NodeId OwnNameOf(NodeId node) =>
        node.Name.IndexOf(Border) is var border && border + 1 < node.Name.Length ? new NodeId(node.Name[(border + 1)..]) : default;

    /// <summary>Whether a message may come over a link.</summary>
    public static bool MayCross(Message message) => message is AbroadAsk or AbroadIs or LinkKeys or ForwardMerge or ForwardReply or FenceIs
        or TreeGet or TreeGetReply or LeafGet or LeafGetReply or OutlineGet or OutlineGetReply or ReapAsk or ReapReply or ReapRemove or ReapedIs;

    /// <summary>Whether a bucket is there as it is here, in all that must agree.</summary>
    public bool Agrees(ClusterView view, string bucket) =>
        ReferenceEquals(Buckets, view.Buckets) || Agreement.Holds(view.PropertiesOf(bucket), Buckets.PropertiesOf(bucket));

    /// <summary>Whether both know the same.</summary>
    public bool Equals(Abroad? other) => other is not null && Link == other.Link && RingDigest == other.RingDigest && IsAtRest == other.IsAtRest
        && Problem == other.Problem && Contexts is null == other.Contexts is null && Away.SequenceEqual(other.Away);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)RingDigest;
}

/// <summary>What must be the same of linked clusters, and why it is not.</summary>
/// <remarks>
/// Hash trees are kept for each n_val, so with another one a bucket's keys would always differ; and a write to a bucket
/// that resolves by time takes all other versions along. What counts is what is in force, whether a bucket has it of its
/// own or from its type.
/// </remarks>
internal static class Agreement
{
    private static readonly string Usual = Words(BucketProperties.Standard);

    /// <summary>A number that is the same where everything agrees.</summary>
    public static ulong DigestOf(ClusterView view)
    {
        var digest = StableHash.Of($"{view.Ring.PartitionCount}");
        foreach (var (bucket, words) in Of(view.Buckets)) digest = StableHash.Of(Encoding.UTF8.GetBytes($"{bucket}\n{words}"), digest);
        return digest;
    }

    /// <summary>Whether a bucket with these properties here and those there may be linked.</summary>
    public static bool Holds(BucketProperties here, BucketProperties there) => here.Replicate == there.Replicate && (!here.Replicate
        || (here.NVal, here.AllowMult, here.LastWriteWins, here.DataType) == (there.NVal, there.AllowMult, there.LastWriteWins, there.DataType));

    /// <summary>One sentence when the other cluster has another number of partitions; else "".</summary>
    public static string ComparePartitions(int partitions, string name, int partitionsThere) => partitionsThere == partitions ? ""
        : $"{name} has {partitionsThere} partitions and this cluster {partitions}: they were fixed when the clusters were founded.";

    /// <summary>The first bucket that differs, one sentence; "" when none does.</summary>
    public static string Compare(PropertyTable here, string name, PropertyTable there)
    {
        if (ReferenceEquals(here, there)) return "";
        foreach (var bucket in Named(here).Concat(Named(there)))
            if (!Holds(here.PropertiesOf(bucket), there.PropertiesOf(bucket)))
                return Sentence(Show(bucket), Words(here.PropertiesOf(bucket)), name, Words(there.PropertiesOf(bucket)));
        return "";
    }

    /// <summary>The first difference in what two clusters tell of themselves, one sentence; "" when there is none.</summary>
    /// <param name="partitions">The partitions here.</param>
    /// <param name="buckets">The buckets here, see <see cref="Of"/>.</param>
    /// <param name="name">What the other cluster is called.</param>
    /// <param name="partitionsThere">The partitions there.</param>
    /// <param name="bucketsThere">The buckets there.</param>
    public static string Compare(
        int partitions, IReadOnlyDictionary<string, string> buckets, string name, int partitionsThere, IReadOnlyDictionary<string, string> bucketsThere)
    {
        if (ComparePartitions(partitions, name, partitionsThere) is { Length: > 0 } differ) return differ;
        // Types come first: their buckets follow them.
        foreach (var what in buckets.Keys.Union(bucketsThere.Keys).OrderDescending(StringComparer.Ordinal))
        {
            var absent = what.StartsWith("type ", StringComparison.Ordinal) ? Usual : "what its type has";
            var (mine, other) = (buckets.GetValueOrDefault(what, absent), bucketsThere.GetValueOrDefault(what, absent));
            if (mine != other) return Sentence(what, mine, name, other);
        }

        return "";
    }

    /// <summary>What must agree of types that are not as usual, and of buckets that are not as their type: "bucket carts", "type sets".</summary>
    public static ImmutableSortedDictionary<string, string> Of(PropertyTable table)
    {
        var own = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var bucket in Named(table))
        {
            var followed = TypedBucket.IsType(bucket) ? BucketProperties.Standard : table.OfType(bucket);
            if (!Holds(table.PropertiesOf(bucket), followed)) own[Show(bucket)] = Words(table.PropertiesOf(bucket));
        }

        return own.ToImmutable();
    }

    private static IEnumerable<string> Named(PropertyTable table) =>
        table.Entries.Keys.Where(static bucket => bucket != ClusterSettings.Bucket && !TypedBucket.IsActivation(bucket));

    private static string Show(string bucket) => TypedBucket.IsType(bucket) ? $"type {TypedBucket.TypeOf(bucket)}" : $"bucket {TypedBucket.Show(bucket)}";

    private static string Sentence(string what, string here, string name, string there) =>
        $"The {what} has {here} here and {there} in {name}: make them the same.";

    private static string Words(BucketProperties of) => !of.Replicate ? "replicate=false"
        : $"n_val={of.NVal}, allow_mult={Word(of.AllowMult)}, last_write_wins={Word(of.LastWriteWins)}{(of.DataType is { } type ? $", datatype={type}" : "")}";

    private static string Word(bool flag) => flag ? "true" : "false";
}
