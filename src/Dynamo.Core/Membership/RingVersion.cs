using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The ring that results from one effective commit.</summary>
/// <remarks>
/// The digest identifies a version; the number does not, because concurrent commits get the same number and a merge
/// renumbers them. Owners are computed lazily from the nearest earlier ring that has them, so a node with a long
/// history computes only the last one or two rings (<see cref="RingOwners"/>).
/// </remarks>
public sealed class RingVersion : IEquatable<RingVersion>
{
    private readonly RingVersion? _before;
    private readonly RingDefinition _recipe;

    // A single reference, so a race is harmless: both threads compute the same ring.
    private PlacedRing? _placed;

    internal RingVersion(ulong digest, RingVersion? before, RingDefinition recipe)
    {
        Number = before is null ? 0 : before.Number + 1;
        Digest = digest;
        _before = before;
        _recipe = recipe;
    }

    /// <summary>The number of effective commits up to this version; 0 for the initial ring.</summary>
    public int Number { get; }

    /// <summary>The digest of the history up to and including the commit.</summary>
    public ulong Digest { get; }

    /// <summary>The members, sorted by name. Allocates a new array, but does not run placement.</summary>
    public ImmutableArray<RingMember> Members => [.. _recipe.Members.Values];

    /// <summary>Returns whether a node is a member, without running placement.</summary>
    public bool HasMember(NodeId node) => _recipe.Members.ContainsKey(node);

    /// <summary>The linked remote cluster as of this version, or null.</summary>
    public ClusterLink? Link => _recipe.Link;

    /// <summary>The members and partition owners, computed on first access.</summary>
    public Ring Ring => Place().Ring;

    /// <summary>The placement goals that the ring violates, most severe first.</summary>
    public ImmutableArray<PlacementViolation> Violations => Place().Violations;

    /// <summary>Whether the owners have been computed.</summary>
    internal bool IsPlaced => _placed is not null;

    /// <summary>Adopts a stored or received ring, unless this version already has one.</summary>
    internal void Adopt(PlacedRing placed) => _placed ??= placed;

    /// <inheritdoc/>
    public bool Equals(RingVersion? other) => other is not null && Digest == other.Digest && Number == other.Number;

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as RingVersion);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)Digest;

    /// <summary>Describes the version, such as "ring 3".</summary>
    public override string ToString() => $"ring {Number}";

    private PlacedRing Place()
    {
        if (_placed is { } placed) return placed;
        // Iterate rather than recurse: thousands of versions may be missing.
        var missing = new Stack<RingVersion>();
        for (var at = this; at is { _placed: null }; at = at._before) missing.Push(at);
        while (missing.TryPop(out var version))
            version._placed ??= version._recipe.Place(version._before?._placed!.Ring);
        return _placed!;
    }
}

/// <summary>A change that is invalid at its position in the history, and that every node therefore ignores.</summary>
/// <param name="Change">The change.</param>
/// <param name="Why">The reason, as a message for the administrator.</param>
public sealed record IgnoredChange(MembershipChange Change, string Why);

/// <summary>The effect of one commit.</summary>
/// <param name="Commit">The commit.</param>
/// <param name="After">The ring after it; the one before it when the commit had no effect at all.</param>
/// <param name="Ignored">Its changes that had no effect, and why.</param>
/// <param name="IsAsPlanned">Whether it was applied to the history that its plan was based on.</param>
public sealed record MembershipStep(
    MembershipCommit Commit, RingVersion After, ImmutableArray<IgnoredChange> Ignored, bool IsAsPlanned)
{
    /// <summary>Whether any of its changes had an effect.</summary>
    public bool IsEffective => Ignored.Length < Commit.Changes.Length;
}

/// <summary>A snapshot of one ring version's partition owners, which saves computing all earlier rings.</summary>
/// <remarks>
/// A node stores its settled ring next to the history and sends it to peers that may lack it, so a restart or a late
/// join computes only the pending rings.
/// <para>
/// The snapshot is trusted without being recomputed: it is derived from the history that its digest identifies, and a
/// malicious peer could equally forge commits. A checksum detects corruption. It never goes stale, because
/// <see cref="Membership"/> rejects any history that changes a settled ring.
/// </para>
/// </remarks>
public sealed class RingOwners
{
    private const byte Version = 1;
    private const int MaxMessageBytes = 1024;
    private readonly ImmutableArray<ushort> _owners;
    private readonly ImmutableArray<PlacementViolation> _violations;

    private RingOwners(ulong digest, ImmutableArray<ushort> owners, ImmutableArray<PlacementViolation> violations)
    {
        Digest = digest;
        _owners = owners;
        _violations = violations;
    }

    /// <summary>The version's <see cref="RingVersion.Digest"/>; the members are looked up in the history.</summary>
    public ulong Digest { get; }

    /// <summary>Returns the snapshot of a version, running placement if necessary.</summary>
    public static RingOwners Of(RingVersion version) =>
        new(version.Digest, version.Ring.OwnerIndexes, version.Violations);

    /// <summary>Installs the ring in its version; returns false if the history has no matching version.</summary>
    /// <param name="history">The history. A version whose owners are already computed keeps them.</param>
    public bool AdoptInto(MembershipHistory history)
    {
        if (history.Founding.PartitionCount != _owners.Length || history.Fold().Find(Digest) is not { } version)
            return false;
        if (version.IsPlaced) return true;
        var members = version.Members;
        foreach (var owner in _owners)
            if (owner >= members.Length) return false;
        version.Adopt(new PlacedRing(new Ring(members, [.. _owners.Select(owner => members[owner].Node)]), _violations));
        return true;
    }

    /// <summary>Appends the binary form: version 1, digest, owners (member indexes), violations, checksum.</summary>
    public void Write(WireWriter to)
    {
        var start = to.Length;
        to.Byte(Version);
        to.Fixed64(Digest);
        to.Count(_owners.Length);
        foreach (var owner in _owners) to.Count(owner);
        to.Count(_violations.Length);
        foreach (var violation in _violations)
        {
            to.Byte((byte)violation.Demand);
            to.Text(violation.Node.Name);
            to.Signed(violation.Wanted);
            to.Signed(violation.Got);
            to.Count(violation.Partitions);
            to.Text(violation.Sentence);
        }

        to.Fixed64(StableHash.Of(to.Written[start..]));
    }

    /// <summary>Reads the form written by <see cref="Write"/>; returns null if it is invalid or corrupt.</summary>
    public static RingOwners? Read(ref WireReader from)
    {
        var rest = from;
        var start = from.Position;
        if (from.Byte() != Version) from.Fail("The ring snapshot has an unsupported format version.");
        var digest = from.Fixed64();
        var count = from.Count(PartitionId.MaxCount);
        if (!from.HasRoomFor(count, 1)) return null;
        if (!PartitionId.IsValidCount(count)) from.Fail("The ring snapshot has an invalid number of partitions.");
        var owners = ImmutableArray.CreateBuilder<ushort>(count);
        for (var i = 0; i < count && !from.Failed; i++) owners.Add((ushort)from.Count(ushort.MaxValue));
        var violations = ImmutableArray.CreateBuilder<PlacementViolation>();
        for (var left = from.Count(WireCodec.MaxListed); left > 0 && !from.Failed; left--)
        {
            var demand = (PlacementDemand)from.Byte();
            if (!Enum.IsDefined(demand)) from.Fail("The ring snapshot has an unknown placement goal.");
            violations.Add(new PlacementViolation(
                demand, from.Node(), (int)from.Signed(), (int)from.Signed(), from.Count(PartitionId.MaxCount),
                from.Text(MaxMessageBytes)));
        }

        var length = from.Position - start;
        if (from.Failed) return null;
        if (from.Fixed64() == StableHash.Of(rest.Raw(length)) && !from.Failed)
            return new RingOwners(digest, owners.MoveToImmutable(), violations.ToImmutable());
        from.Fail("The ring snapshot is corrupt.");
        return null;
    }
}
