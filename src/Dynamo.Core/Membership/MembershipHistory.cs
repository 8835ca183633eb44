using System.Buffers.Binary;
using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A cluster's membership history: its bootstrap configuration and a grow-only set of commits.</summary>
/// <remarks>
/// Merging is set union, so it is associative, commutative and idempotent, and the rings follow from the history alone
/// (<see cref="Fold"/>). There is no leader, so administrators may commit on both sides of a partition. Instances are
/// immutable. The fold is cached, and a merged history reuses the fold of the shared prefix.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.8.1.
/// Differs: the paper reconciles histories pairwise without specifying the order in which changes apply.
/// </remarks>
public sealed class MembershipHistory : IEquatable<MembershipHistory>
{
    private const byte Version = 1;

    // Entry i is the digest of the bootstrap configuration and the first i commits.
    private readonly ulong[] _digests;

    // The cached fold of a prefix of the commits. It is a single reference, so concurrent folds are harmless.
    private MembershipFold? _fold;

    private MembershipHistory(
        Founding founding, ImmutableArray<MembershipCommit> commits, ReadOnlySpan<ulong> digests, MembershipFold? fold)
    {
        Founding = founding;
        Commits = commits;
        _fold = fold;
        _digests = new ulong[commits.Length + 1];
        digests.CopyTo(_digests);
        Span<byte> hash = stackalloc byte[8];
        for (var i = digests.Length; i <= commits.Length; i++)
        {
            BinaryPrimitives.WriteUInt64BigEndian(hash, commits[i - 1].Hash);
            _digests[i] = StableHash.Of(hash, _digests[i - 1]);
        }
    }

    /// <summary>Returns the history of a new cluster, which has no commits.</summary>
    public static MembershipHistory Of(Founding founding) =>
        new(founding, [], [StableHash.Of(founding.ClusterId)], null);

    /// <summary>The cluster's bootstrap configuration.</summary>
    public Founding Founding { get; }

    /// <summary>All commits, in the order in which they apply.</summary>
    public ImmutableArray<MembershipCommit> Commits { get; }

    /// <summary>A 64-bit hash of the history, equal on nodes that have the same history.</summary>
    public ulong Digest => _digests[^1];

    /// <summary>The highest Lamport time of any commit, or 0 if there is none. A new commit must exceed it.</summary>
    public ulong Lamport => Commits.IsEmpty ? 0 : Commits[^1].Lamport;

    /// <summary>Returns the history with a commit added, or this instance if it already contains it.</summary>
    public MembershipHistory Add(MembershipCommit commit) => Union([commit]);

    /// <summary>Returns the union of two histories, or this instance if the other adds nothing.</summary>
    /// <param name="other">A history with the same bootstrap configuration, which the caller must check.</param>
    public MembershipHistory Merge(MembershipHistory other)
    {
        Invariant.Holds(Founding.Equals(other.Founding),
            "Merged histories must have the same bootstrap configuration.");
        var merged = Union(other.Commits.AsSpan());
        if (ReferenceEquals(merged, this)) return this;
        if (merged.Commits.Length == other.Commits.Length) merged = other;
        merged.ReuseFold(other);
        merged.ReuseFold(this);
        return merged;
    }

    /// <summary>Applies the commits in order, and returns the members and every version of the ring.</summary>
    /// <remarks>The result is cached, and only commits after the already folded prefix are applied.</remarks>
    public MembershipFold Fold()
    {
        var fold = _fold;
        if (fold is null || fold.Steps.Length < Commits.Length) _fold = fold = MembershipFold.Of(this, fold);
        return fold;
    }

    /// <summary>Returns the digest of the history truncated to the given number of commits.</summary>
    internal ulong DigestOf(int commits) => _digests[commits];

    /// <inheritdoc/>
    public bool Equals(MembershipHistory? other) =>
        other is not null && Founding.Equals(other.Founding) && Commits.AsSpan().SequenceEqual(other.Commits.AsSpan());

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as MembershipHistory);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)Digest;

    /// <summary>Appends the binary form: version 1, bootstrap configuration, commits in order.</summary>
    public void Write(WireWriter to)
    {
        to.Byte(Version);
        Founding.Write(to);
        to.Count(Commits.Length);
        foreach (var commit in Commits) commit.Write(to);
    }

    /// <summary>Reads the form written by <see cref="Write"/>; returns null if it is invalid.</summary>
    public static MembershipHistory? Read(ref WireReader from)
    {
        if (from.Byte() != Version) from.Fail("The membership history has an unsupported format version.");
        var founding = Founding.Read(ref from);
        var count = from.Count(WireCodec.MaxListed);
        if (founding is null || !from.HasRoomFor(count, MembershipCommit.MinBytes)) return null;
        var commits = ImmutableArray.CreateBuilder<MembershipCommit>(count);
        for (var i = 0; i < count && !from.Failed; i++)
        {
            if (MembershipCommit.Read(ref from) is not { } commit) break;
            if (i > 0 && commits[i - 1].CompareTo(commit) >= 0) from.Fail("The commits are out of order.");
            commits.Add(commit);
        }

        return from.Failed
            ? null
            : new MembershipHistory(founding, commits.DrainToImmutable(), [StableHash.Of(founding.ClusterId)], null);
    }

    private MembershipHistory Union(ReadOnlySpan<MembershipCommit> other)
    {
        var union = ImmutableArray.CreateBuilder<MembershipCommit>(Commits.Length + other.Length);
        int mine = 0, theirs = 0, commonPrefix = Commits.Length;
        while (mine < Commits.Length || theirs < other.Length)
        {
            var order = mine == Commits.Length ? 1
                : theirs == other.Length ? -1
                : Commits[mine].CompareTo(other[theirs]);
            if (order > 0) commonPrefix = Math.Min(commonPrefix, mine);
            union.Add(order <= 0 ? Commits[mine] : other[theirs]);
            if (order <= 0) mine++;
            if (order >= 0) theirs++;
        }

        return union.Count == Commits.Length
            ? this
            : new MembershipHistory(
                Founding, union.DrainToImmutable(), _digests.AsSpan(0, commonPrefix + 1), _fold?.First(commonPrefix));
    }

    private void ReuseFold(MembershipHistory from)
    {
        if (from._fold is not { } fold || _fold?.Steps.Length >= fold.Steps.Length) return;
        var shared = 0;
        while (shared < Math.Min(fold.Steps.Length, Commits.Length) && Commits[shared].Equals(from.Commits[shared]))
            shared++;
        if (_fold is null || _fold.Steps.Length < shared) _fold = fold.First(shared);
    }
}

/// <summary>A batch of membership changes that an administrator committed: one entry of the history.</summary>
/// <remarks>
/// Commits are ordered by Lamport time, then by author. Only a node restored from a backup can reuse both; the encoded
/// bytes then break the tie, so neither commit is lost.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.8.1.
/// </remarks>
public sealed class MembershipCommit : IComparable<MembershipCommit>, IEquatable<MembershipCommit>
{
    /// <summary>The maximum number of changes in one commit.</summary>
    public const int MaxChanges = 1024;

    /// <summary>The highest valid Lamport time, which is never reached in practice.</summary>
    public const ulong MaxLamport = long.MaxValue;

    internal const int MinBytes = 13 + MembershipChange.MinBytes;

    private const byte Version = 1;
    private readonly byte[] _bytes;

    private MembershipCommit(
        ulong lamport, NodeId author, ulong plannedOn, ImmutableArray<MembershipChange> changes)
    {
        Lamport = lamport;
        Author = author;
        PlannedOn = plannedOn;
        Changes = changes;
        var writer = new WireWriter();
        Encode(writer);
        _bytes = writer.ToArray();
        Hash = StableHash.Of(_bytes);
    }

    /// <summary>A Lamport time above every commit the author had seen, 1..2^63-1.</summary>
    public ulong Lamport { get; }

    /// <summary>The node at which it was committed.</summary>
    public NodeId Author { get; }

    /// <summary>The digest of the history on which the administrator's plan was based.</summary>
    /// <remarks>A concurrent commit may sort before this one and so change its base. It still applies.</remarks>
    public ulong PlannedOn { get; }

    /// <summary>The changes in the order they take effect, 1..1024.</summary>
    public ImmutableArray<MembershipChange> Changes { get; }

    /// <summary>A hash of the encoded commit, the same in every process.</summary>
    internal ulong Hash { get; }

    /// <summary>Attempts to create a commit; on failure, <paramref name="error"/> gives the reason.</summary>
    public static bool TryCreate(
        ulong lamport, NodeId author, ulong plannedOn, ImmutableArray<MembershipChange> changes,
        out MembershipCommit commit, out string error)
    {
        var invalid = Create(lamport, author, plannedOn, changes, out commit);
        error = invalid?.Message ?? "";
        return invalid is null;
    }

    /// <summary>Creates a commit; returns an error if an argument is invalid.</summary>
    internal static DynamoError? Create(
        ulong lamport, NodeId author, ulong plannedOn, ImmutableArray<MembershipChange> changes,
        out MembershipCommit commit)
    {
        commit = null!;
        if (lamport is 0 or > MaxLamport)
            return DynamoError.Invalid($"The Lamport time is {lamport}; it must be 1 to {MaxLamport}.");
        if (!NodeId.TryParse(author.Name, out _)) return DynamoError.Invalid("The author of the commit has an invalid name.");
        if (changes.IsDefaultOrEmpty) return DynamoError.Invalid("A commit needs at least one change.");
        if (changes.Length > MaxChanges)
            return new(ErrorCode.LimitExceeded, $"The commit has {changes.Length} changes; at most {MaxChanges} are allowed.");
        foreach (var change in changes)
            if (change.Validate() is { } error) return error;
        commit = new MembershipCommit(lamport, author, plannedOn, changes);
        return null;
    }

    /// <inheritdoc/>
    public int CompareTo(MembershipCommit? other)
    {
        if (other is null) return 1;
        if (ReferenceEquals(this, other)) return 0;
        var order = Lamport.CompareTo(other.Lamport);
        if (order == 0) order = Author.CompareTo(other.Author);
        return order != 0 ? order : _bytes.AsSpan().SequenceCompareTo(other._bytes);
    }

    /// <inheritdoc/>
    public bool Equals(MembershipCommit? other) => CompareTo(other) == 0;

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as MembershipCommit);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)Hash;

    /// <summary>Describes the commit, such as "7 at node2: node4 joins with weight 1".</summary>
    public override string ToString() => $"{Lamport} at {Author}: {string.Join("; ", Changes)}";

    /// <summary>Appends the binary form: version 1, Lamport time, author, planned on, changes.</summary>
    public void Write(WireWriter to) => to.Raw(_bytes);

    /// <summary>Reads the form written by <see cref="Write"/>; returns null if it is invalid.</summary>
    public static MembershipCommit? Read(ref WireReader from)
    {
        if (from.Byte() != Version) from.Fail("The commit has an unsupported format version.");
        var lamport = from.Number();
        var author = from.Node();
        var plannedOn = from.Fixed64();
        var count = from.Count(MaxChanges);
        if (!from.HasRoomFor(count, MembershipChange.MinBytes)) return null;
        var changes = ImmutableArray.CreateBuilder<MembershipChange>(count);
        for (var i = 0; i < count && !from.Failed; i++)
            if (MembershipChange.Read(ref from) is { } change) changes.Add(change);
        if (from.Failed) return null;
        if (TryCreate(lamport, author, plannedOn, changes.DrainToImmutable(), out var commit, out var error))
            return commit;
        from.Fail(error);
        return null;
    }

    private void Encode(WireWriter to)
    {
        to.Byte(Version);
        to.Number(Lamport);
        to.Text(Author.Name);
        to.Fixed64(PlannedOn);
        to.Count(Changes.Length);
        foreach (var change in Changes) change.Write(to);
    }
}

/// <summary>The result of applying a membership history: the members and every version of the ring.</summary>
/// <remarks>
/// Commits apply in history order, each to the ring left by the previous one, so every node computes the same rings
/// whatever the order of arrival. Folding cannot fail: a change that is invalid at its position is ignored. Members
/// are computed eagerly and partition owners lazily (<see cref="RingVersion"/>).
/// <code>
///   bootstrap     commit 3 at a     commit 5 at a   commit 5 at b
///   version 0 --> version 1 ------> (no effect) --> version 2
/// </code>
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.8.1 and 6.2.
/// </remarks>
public sealed class MembershipFold
{
    // Built lazily; threads that race build equal dictionaries.
    private Dictionary<ulong, RingVersion>? _byDigest;

    private MembershipFold(RingVersion founded, ImmutableArray<MembershipStep> steps)
    {
        Founded = founded;
        Steps = steps;
    }

    /// <summary>The nodes whose latest change is a leave or a replacement with handover.</summary>
    /// <remarks>The history does not record when a handover ends. Until it does, the node may be removed.</remarks>
    public IReadOnlyCollection<NodeId> Leavers => LeaversOf(Steps);

    /// <summary>The effect of each commit, in history order.</summary>
    public ImmutableArray<MembershipStep> Steps { get; }

    /// <summary>The initial ring.</summary>
    public RingVersion Founded { get; }

    /// <summary>The ring after all commits.</summary>
    public RingVersion Current => Steps.IsEmpty ? Founded : Steps[^1].After;

    /// <summary>The members after all commits, sorted by name; never empty.</summary>
    public ImmutableArray<RingMember> Members => Current.Members;

    /// <summary>Every version of the ring, indexed by its number. Each access allocates a new array.</summary>
    public ImmutableArray<RingVersion> Versions =>
        [Founded, .. Steps.Where(static step => step.IsEffective).Select(static step => step.After)];

    /// <summary>Folds a history, continuing from <paramref name="known"/>, the fold of a prefix.</summary>
    internal static MembershipFold Of(MembershipHistory history, MembershipFold? known)
    {
        var founding = history.Founding;
        var founded = known?.Founded ?? new RingVersion(history.DigestOf(0), null, RingDefinition.Of(founding));
        var steps = ImmutableArray.CreateBuilder<MembershipStep>(history.Commits.Length);
        if (known is not null) steps.AddRange(known.Steps);
        var before = known?.Current ?? founded;
        var roster = new MembershipRoster(founding, before.Members, LeaversOf(steps)) { Link = before.Link };
        while (steps.Count < history.Commits.Length)
        {
            var at = steps.Count;
            var commit = history.Commits[at];
            var ignored = roster.Apply(commit.Changes);
            if (ignored.Length < commit.Changes.Length)
                before = new RingVersion(history.DigestOf(at + 1), before, roster.NextDefinition());
            steps.Add(new MembershipStep(commit, before, ignored, commit.PlannedOn == history.DigestOf(at)));
        }

        return new MembershipFold(founded, steps.MoveToImmutable());
    }

    /// <summary>Returns the fold truncated to the given number of commits.</summary>
    internal MembershipFold First(int commits) =>
        commits >= Steps.Length ? this : new MembershipFold(Founded, Steps[..commits]);

    /// <summary>Returns the latest effective change that added or removed a node, or null.</summary>
    public MembershipChange? LatestOf(NodeId node)
    {
        for (var i = Steps.Length - 1; i >= 0; i--)
            foreach (var change in Steps[i].Commit.Changes.Reverse())
                if (change is not MembershipChange.Weigh && change.Names.Contains(node) && HasEffect(Steps[i], change))
                    return change;
        return null;
    }

    /// <summary>Lists a node's joins and departures, with the commit hash (0 for an initial member).</summary>
    internal IEnumerable<(int Version, bool IsJoin, ulong Commit)> JoinsAndDeparturesOf(NodeId node)
    {
        if (Founded.HasMember(node)) yield return (0, true, 0);
        foreach (var step in Steps)
            foreach (var change in step.Commit.Changes)
                if (change is not MembershipChange.Weigh && change.Names.Contains(node) && HasEffect(step, change))
                    yield return (step.After.Number, Adds(change, node), step.Commit.Hash);
    }

    /// <summary>Returns whether a node is a member of any past, current or pending ring.</summary>
    public bool Knows(NodeId node) => Founded.HasMember(node) || LatestOf(node) is not null;

    private static bool Adds(MembershipChange change, NodeId node) =>
        change is MembershipChange.Join || (change is MembershipChange.Replace replace && replace.New == node);

    private static bool HasEffect(MembershipStep step, MembershipChange change) =>
        !step.Ignored.Any(ignored => ReferenceEquals(ignored.Change, change));

    private static SortedSet<NodeId> LeaversOf(IEnumerable<MembershipStep> steps)
    {
        var leavers = new SortedSet<NodeId>();
        foreach (var step in steps)
        {
            foreach (var change in step.Commit.Changes)
            {
                if (!HasEffect(step, change)) continue;
                if (change is MembershipChange.Join or MembershipChange.Remove or MembershipChange.Replace)
                    leavers.ExceptWith(change.Names);
                if (change.LeavingNode is { IsNone: false } leaver) leavers.Add(leaver);
            }
        }

        return leavers;
    }

    /// <summary>Returns the ring version with a digest, or null if there is none.</summary>
    internal RingVersion? Find(ulong digest)
    {
        var known = _byDigest;
        if (known is null)
        {
            known = [];
            foreach (var version in Versions) known[version.Digest] = version;
            _byDigest = known;
        }

        return known.GetValueOrDefault(digest);
    }
}
