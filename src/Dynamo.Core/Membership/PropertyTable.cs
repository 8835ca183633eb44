using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Every bucket whose properties were ever set, and what follows from all of them together.</summary>
/// <remarks>Immutable. A change makes a new table and costs what it changes, however many buckets there are: there may be one for each tenant.</remarks>
internal sealed class PropertyTable
{
    private readonly BucketProperties _standard;

    // How many buckets name each n_val.
    private readonly int[] _named;
    private bool? _hasHome;
    private Moves _moves = new(new object(), [], 0);

    private PropertyTable(
        ImmutableSortedDictionary<string, PropertyEntry> entries, ImmutableSortedDictionary<string, BucketType> types, int[] named)
    {
        (Entries, Types, _named) = (entries, types, named);
        // Buckets without a type follow one too, where it was ever changed.
        _standard = entries.GetValueOrDefault(TypedBucket.OfType(TypedBucket.Default))?.Properties ?? BucketProperties.Standard;
        NVals = NValSet.Of(BucketProperties.Standard.NVal);
        for (var n = 1; n < named.Length; n++)
            if (named[n] > 0) NVals |= NValSet.Of(n);
    }

    /// <summary>The entries, by bucket.</summary>
    public ImmutableSortedDictionary<string, PropertyEntry> Entries { get; }

    /// <summary>Every bucket type but the default one, active or not, by name.</summary>
    public ImmutableSortedDictionary<string, BucketType> Types { get; }

    /// <summary>Every n_val in use: the standard one, and those that buckets name.</summary>
    public NValSet NVals { get; }

    /// <summary>Whether some bucket stays in this cluster when it is linked.</summary>
    public bool HasHome => _hasHome ??= Entries.Values.Any(static entry => entry.Properties is { Replicate: false });

    /// <summary>The table of some entries.</summary>
    public static PropertyTable Of(ImmutableSortedDictionary<string, PropertyEntry> entries)
    {
        entries = entries.WithComparers(StringComparer.Ordinal);
        var named = new int[BucketProperties.MaxNVal + 1];
        foreach (var entry in entries.Values) named[entry.Properties?.NVal ?? 0]++;
        return new PropertyTable(entries, BucketTypes.Of(entries), named);
    }

    /// <summary>The table with another entry for a bucket.</summary>
    public PropertyTable With(string bucket, PropertyEntry entry)
    {
        var entries = Entries.SetItem(bucket, entry);
        var types = TypedBucket.IsType(bucket) || TypedBucket.IsActivation(bucket) ? BucketTypes.With(Types, entries, TypedBucket.TypeOf(bucket)) : Types;
        int[] named = [.. _named];
        if (Entries.TryGetValue(bucket, out var before)) named[before.Properties?.NVal ?? 0]--;
        named[entry.Properties?.NVal ?? 0]++;
        var table = new PropertyTable(entries, types, named) { _moves = _moves };
        if (IsInOtherTree(table.PropertiesOf(bucket), PropertiesOf(bucket))) table._moves = _moves.With(bucket);
        return table;
    }

    private static bool IsInOtherTree(BucketProperties after, BucketProperties before) => after.NVal != before.NVal || after.Replicate != before.Replicate;

    /// <summary>The properties in force for a bucket.</summary>
    public BucketProperties PropertiesOf(string bucket) =>
        Entries.TryGetValue(bucket, out var entry) && entry.Properties is { } set
            ? entry.Own == OwnProperties.All ? set : Inheritance.Of(entry, OfType(bucket))
        : DataBucket.Is(bucket) ? PropertiesOf(DataBucket.Bare(bucket))
        : OfType(bucket);

    /// <summary>
    /// The buckets whose n_val, and so the owners of their keys, may be others than in an earlier table; null when they cannot be named.
    /// </summary>
    public ImmutableArray<string>? MovedSince(PropertyTable earlier) => _moves.Since(earlier._moves);

    /// <summary>What a bucket has until somebody sets it.</summary>
    public BucketProperties OfType(string bucket) =>
        !TypedBucket.IsTyped(bucket) ? bucket == ClusterSettings.Bucket ? BucketProperties.Standard : _standard
        : Entries.GetValueOrDefault(TypedBucket.TypePart(bucket).ToString())?.Properties ?? BucketProperties.Standard;

    // Changes of an n_val since the first table of a line, of which all others were made: how many, and the last of them.
    private sealed record Moves(object Line, ImmutableArray<string> Last, long Ever)
    {
        private const int Most = 64;

        public Moves With(string bucket) => new(Line, (Last.Length < Most ? Last : Last.RemoveAt(0)).Add(bucket), Ever + 1);

        public ImmutableArray<string>? Since(Moves earlier)
        {
            var count = Ever - earlier.Ever;
            if (!ReferenceEquals(Line, earlier.Line) || count < 0 || count > Last.Length) return null;
            var moved = Last[^(int)count..];
            // The buckets of a type follow it.
            return moved.Any(TypedBucket.IsType) ? null : moved;
        }
    }
}

/// <summary>One bucket's properties as the cluster agrees on them: the entry with the highest stamp wins.</summary>
/// <param name="Lamport">A Lamport time, above every entry its writer had seen.</param>
/// <param name="Author">The node where it was set; decides between equal times.</param>
/// <param name="Properties">The properties; null when the bucket was reset to the standard ones.</param>
public sealed record PropertyEntry(ulong Lamport, NodeId Author, BucketProperties? Properties) : IComparable<PropertyEntry>
{
    /// <summary>Which of the properties were set for the bucket itself; the others follow its type's. All, for a bucket of the type default.</summary>
    internal OwnProperties Own { get; init; } = OwnProperties.All;

    /// <inheritdoc/>
    /// <remarks>
    /// A node may have died when it had told others of an entry and its store had not kept it, and then have given the stamp away a second time.
    /// Of the two everybody takes the same.
    /// </remarks>
    public int CompareTo(PropertyEntry? other)
    {
        if (other is null) return 1;
        var byTime = Lamport.CompareTo(other.Lamport);
        if (byTime != 0) return byTime;
        var byAuthor = Author.CompareTo(other.Author);
        return byAuthor != 0 ? byAuthor : this == other ? 0 : WireCodec.DigestOf(this).CompareTo(WireCodec.DigestOf(other));
    }
}

/// <summary>Whether a bucket's properties can be set while members are there whose programs are older.</summary>
internal static class PropertyChange
{
    private const string RemoveLinkFirst = "Remove the link first.";

    // Since this format level rw can be told.
    private const int LevelOfRw = 1;

    /// <summary>One sentence when they cannot be set yet; null when they can.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="properties">The properties; null for a reset.</param>
    /// <param name="rings">What the node knows of the members.</param>
    /// <param name="known">What was ever set.</param>
    public static string? Refuse(string bucket, BucketProperties? properties, RingState rings, PropertyTable known) =>
        Expiry.Refuse(properties, rings) ?? RefuseReplicate(bucket, properties, rings, known) ?? ClusterSettings.Refuse(bucket, rings)
            ?? RefuseRw(properties, rings) ?? BucketTypes.Refuse(bucket, properties, rings, known.Entries);

    /// <summary>Whether it is no use to try again later what was refused with a sentence.</summary>
    public static bool IsFinal(string refusal) => refusal.EndsWith(RemoveLinkFirst, StringComparison.Ordinal);

    // The other cluster may have values that were deleted here while the bucket stayed at home.
    private static string? RefuseReplicate(string bucket, BucketProperties? properties, RingState rings, PropertyTable known)
    {
        if (properties is { Replicate: false } && rings.FormatLevel < ClusterLink.Level)
            return $"replicate can be set when every member runs a version that knows of it{rings.UnsaidSuffix}";
        if (rings.AnyLink is not { } link || TypedBucket.IsActivation(bucket) || known.PropertiesOf(bucket).Replicate) return null;
        var after = properties ?? (TypedBucket.IsType(bucket) ? BucketProperties.Standard : known.OfType(bucket));
        return after.Replicate
            ? $"While {link.Name} is linked, replicate stays false: keys that were deleted here could return. {RemoveLinkFirst}" : null;
    }

    private static string? RefuseRw(BucketProperties? properties, RingState rings) =>
        properties is null or { RW.IsDefault: true } || rings.FormatLevel >= LevelOfRw ? null
            : $"rw can be set when every member runs a version that keeps it{rings.UnsaidSuffix}";
}

/// <summary>The buckets with properties in 256 parts, by the hash of their names: who compares or stores properties deals with the parts that differ.</summary>
/// <remarks>
/// A part's digest is the sum of its entries' (bitwise, so that a change takes one away and adds another), and that of all is the sum of the
/// parts'. Two nodes have the same digest exactly when they have the same entries, but for one chance in 2^64.
/// </remarks>
internal sealed class PropertyParts
{
    /// <summary>The number of parts.</summary>
    public const int Count = 256;

    private readonly ulong[] _digests = new ulong[Count];
    private readonly List<string>?[] _buckets = new List<string>?[Count];

    /// <summary>The digest of each part.</summary>
    public ReadOnlySpan<ulong> Digests => _digests;

    /// <summary>The digest of all.</summary>
    public ulong Digest
    {
        get
        {
            var all = 0UL;
            foreach (var digest in _digests) all ^= digest;
            return all;
        }
    }

    /// <summary>The buckets of a part.</summary>
    public IReadOnlyList<string> BucketsOf(int part) => _buckets[part] ?? [];

    /// <summary>A bucket has another entry; returns its part.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="before">Its entry before the change; null when it had none.</param>
    /// <param name="after">Its entry from now on.</param>
    public int Change(string bucket, PropertyEntry? before, PropertyEntry after)
    {
        var name = VersionsHash.Mix(StableHash.Of(bucket));
        var part = (int)(name % Count);
        if (before is null) (_buckets[part] ??= []).Add(bucket);
        else _digests[part] ^= DigestOf(name, before);
        _digests[part] ^= DigestOf(name, after);
        return part;
    }

    private static ulong DigestOf(ulong name, PropertyEntry entry) =>
        VersionsHash.Mix(name ^ VersionsHash.Mix(WireCodec.DigestOf(entry) ^ VersionsHash.Mix(entry.Lamport ^ StableHash.Of(entry.Author.Name))));
}

/// <summary>Which properties a bucket of a type has of its own; it takes the others from the type, also when those change.</summary>
[Flags]
internal enum OwnProperties : ushort
{
    None = 0,
    NVal = 1,
    R = 1 << 1,
    W = 1 << 2,
    PR = 1 << 3,
    PW = 1 << 4,
    DW = 1 << 5,
    NotFoundOk = 1 << 6,
    BasicQuorum = 1 << 7,
    AllowMult = 1 << 8,
    LastWriteWins = 1 << 9,
    Ttl = 1 << 10,
    RW = 1 << 11,
    DataType = 1 << 12,
    Replicate = 1 << 13,
    All = (1 << 14) - 1,
}

/// <summary>How a bucket's own properties and its type's become those in force.</summary>
internal static class Inheritance
{
    /// <summary>The properties in which two differ.</summary>
    public static OwnProperties Differing(BucketProperties x, BucketProperties y) =>
        (x.NVal != y.NVal ? OwnProperties.NVal : 0) | (x.R != y.R ? OwnProperties.R : 0) | (x.W != y.W ? OwnProperties.W : 0)
        | (x.PR != y.PR ? OwnProperties.PR : 0) | (x.PW != y.PW ? OwnProperties.PW : 0) | (x.DW != y.DW ? OwnProperties.DW : 0)
        | (x.NotFoundOk != y.NotFoundOk ? OwnProperties.NotFoundOk : 0) | (x.BasicQuorum != y.BasicQuorum ? OwnProperties.BasicQuorum : 0)
        | (x.AllowMult != y.AllowMult ? OwnProperties.AllowMult : 0) | (x.LastWriteWins != y.LastWriteWins ? OwnProperties.LastWriteWins : 0)
        | (x.Ttl != y.Ttl ? OwnProperties.Ttl : 0) | (x.RW != y.RW ? OwnProperties.RW : 0)
        | (x.DataType != y.DataType ? OwnProperties.DataType : 0) | (x.Replicate != y.Replicate ? OwnProperties.Replicate : 0);

    /// <summary>What is in force for a bucket.</summary>
    /// <param name="bucket">What was set for it; null for nothing.</param>
    /// <param name="type">The properties of its type.</param>
    public static BucketProperties Of(PropertyEntry? bucket, BucketProperties type)
    {
        if (bucket?.Properties is not { } set) return type;
        if (bucket.Own == OwnProperties.All) return set;
        var n = Has(OwnProperties.NVal) ? set.NVal : type.NVal;
        return type with
        {
            NVal = n,
            R = Fit(Has(OwnProperties.R) ? set.R : type.R),
            W = Fit(Has(OwnProperties.W) ? set.W : type.W),
            PR = Fit(Has(OwnProperties.PR) ? set.PR : type.PR),
            PW = Fit(Has(OwnProperties.PW) ? set.PW : type.PW),
            DW = Fit(Has(OwnProperties.DW) ? set.DW : type.DW),
            RW = Fit(Has(OwnProperties.RW) ? set.RW : type.RW),
            NotFoundOk = Has(OwnProperties.NotFoundOk) ? set.NotFoundOk : type.NotFoundOk,
            BasicQuorum = Has(OwnProperties.BasicQuorum) ? set.BasicQuorum : type.BasicQuorum,
            AllowMult = Has(OwnProperties.AllowMult) ? set.AllowMult : type.AllowMult,
            LastWriteWins = Has(OwnProperties.LastWriteWins) ? set.LastWriteWins : type.LastWriteWins,
            Ttl = Has(OwnProperties.Ttl) ? set.Ttl : type.Ttl,
            Replicate = Has(OwnProperties.Replicate) ? set.Replicate : type.Replicate,
        };

        bool Has(OwnProperties property) => (bucket.Own & property) != 0;

        // One of them says three replicas, the other that there are two: all, then.
        QuorumSize Fit(QuorumSize size) => size.Number > n ? QuorumSize.All : size;
    }
}
