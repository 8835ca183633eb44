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

    /// <summary>What the contexts that are made there are checked with (<see cref="ContextCodec.Keys"/>).</summary>
    public ReadOnlyMemory<byte> ContextKeys { get; init; }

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
        ReferenceEquals(Buckets, view.Buckets) || (Agreement.Holds(view.PropertiesOf(bucket), Buckets.PropertiesOf(bucket))
            && Agreement.Has(Buckets, TypedBucket.TypeOf(DataBucket.Bare(bucket))));

    /// <summary>Whether both know the same.</summary>
    public bool Equals(Abroad? other) => other is not null && Link == other.Link && RingDigest == other.RingDigest && IsAtRest == other.IsAtRest
        && Problem == other.Problem && ContextKeys.Span.SequenceEqual(other.ContextKeys.Span) && Away.SequenceEqual(other.Away);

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
    private const string AtHome = "replicate=false", OfItsType = "what its type has";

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

    /// <summary>Whether a type's buckets can be used in a cluster.</summary>
    public static bool Has(PropertyTable table, string type) => type == TypedBucket.Default || table.Types.GetValueOrDefault(type) is { IsActive: true };

    /// <summary>The first type or bucket that differs, one sentence; "" when none does.</summary>
    public static string Compare(PropertyTable here, string name, PropertyTable there) =>
        ReferenceEquals(here, there) ? "" : Differences(Of(here), name, Of(there)).FirstOrDefault("");

    /// <summary>A sentence for each difference in what two clusters tell of themselves (<see cref="Of"/>); types first, since buckets follow them.</summary>
    /// <param name="here">The types and buckets here.</param>
    /// <param name="name">What the other cluster is called.</param>
    /// <param name="there">Those there.</param>
    public static IEnumerable<string> Differences(IReadOnlyDictionary<string, string> here, string name, IReadOnlyDictionary<string, string> there)
    {
        foreach (var what in here.Keys.Union(there.Keys).OrderBy(static what => !IsType(what)).ThenBy(static what => what, StringComparer.Ordinal))
        {
            var (mine, theirs) = (here.GetValueOrDefault(what), there.GetValueOrDefault(what));
            if (mine == theirs) continue;
            // What stays at home need not be there at all.
            if (IsType(what) && (mine ?? theirs) == AtHome && (mine is null || theirs is null)) continue;
            if (IsType(what) && (mine is null || theirs is null))
            {
                yield return $"The {what} is not active {(mine is null ? "here" : $"in {name}")}: create it with {mine ?? theirs}, and activate it.";
                continue;
            }

            // It cannot be taken back.
            var advice = mine == AtHome || theirs == AtHome ? "set replicate=false on both sides" : "make them the same";
            yield return $"The {what} has {mine ?? OfItsType} here and {theirs ?? OfItsType} in {name}: {advice}.";
        }
    }

    /// <summary>What must agree of active types, and of buckets that are not as their type: "type sets", "bucket carts".</summary>
    public static ImmutableSortedDictionary<string, string> Of(PropertyTable table)
    {
        var own = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var type in table.Types.Keys.Append(TypedBucket.Default).Where(type => Has(table, type)))
            own[$"type {type}"] = Words(table.PropertiesOf(TypedBucket.OfType(type)));
        foreach (var bucket in table.Entries.Keys)
        {
            if (bucket == ClusterSettings.Bucket || TypedBucket.IsType(bucket) || TypedBucket.IsActivation(bucket)) continue;
            if (!Holds(table.PropertiesOf(bucket), table.OfType(bucket))) own[$"bucket {TypedBucket.Show(bucket)}"] = Words(table.PropertiesOf(bucket));
        }

        return own.ToImmutable();
    }

    private static bool IsType(string what) => what.StartsWith("type ", StringComparison.Ordinal);

    private static string Words(BucketProperties of) => !of.Replicate ? AtHome
        : $"n_val={of.NVal}, allow_mult={Word(of.AllowMult)}, last_write_wins={Word(of.LastWriteWins)}{(of.DataType is { } type ? $", datatype={type}" : "")}";

    private static string Word(bool flag) => flag ? "true" : "false";
}
