using System.Collections.Immutable;

namespace Dynamo.Core.Contracts;

/// <summary>An acceptor's state for one key of a consistent bucket.</summary>
/// <remarks>
/// The value is an ordinary <see cref="Core.Record"/>, so that listings, indexes and backups can read it:
/// <code>
///   sibling   exactly one, with the dot (paxos~0, version)
///   clock     (paxos~0, 1..version), and for each voter that has written the key: (voter, its last version)
/// </code>
/// No replica has generation 0, so the dot identifies the row as consistent. The ballots are stored in the two numbers
/// of <see cref="StoredRecord"/>, which otherwise serve to issue dots.
/// </remarks>
/// <param name="Promised">The lowest ballot that may be accepted.</param>
/// <param name="Accepted">The ballot at which the record was accepted, or none.</param>
/// <param name="Record">The accepted record, or an empty one.</param>
internal readonly record struct ConsistentRow(Ballot Promised, Ballot Accepted, Record Record)
{
    public static readonly ConsistentRow None = new(default, default, Record.Empty);

    private static readonly ReplicaId Paxos = new(new NodeId("paxos"), Generation: 0);

    /// <summary>The record of a row that has only a promise. Its version is lower than any ballot.</summary>
    public static readonly Record Placeholder = RecordOf(new Sibling(DotOf(1), 0, null));

    /// <summary>Whether a row is stored.</summary>
    public bool Exists => !Promised.IsNone;

    /// <summary>
    /// Whether the row has a value, an intent or pending changes. Any other row counts as a tombstone.
    /// </summary>
    public bool HasContent =>
        !Accepted.IsNone && (!Record.IsDeleted || Record.Intent is not null || !Record.Changes.IsEmpty);

    /// <summary>The time at which the value expires, or never. A value does not expire while it is locked.</summary>
    public Instant ExpiresAt => Record.Intent is null ? new Instant(Record.NextExpiry) : Instant.Never;

    /// <summary>Returns whether a read may return the row without a round, if the voters agree on it.</summary>
    public bool IsReadableAt(Instant now, ClusterView view) => IsReadable(Accepted, ExpiresAt, now, view);

    /// <inheritdoc cref="IsReadableAt"/>
    public static bool IsReadable(Ballot accepted, Instant expiresAt, Instant now, ClusterView view) =>
        accepted.IsNone || (expiresAt > now && !view.Clock.IsWrong);

    /// <summary>Returns the tombstone that gives a version to a key that has no row.</summary>
    /// <remarks>It deletes nothing, which its timestamp of 0 shows, so watchers are not told of it.</remarks>
    public static Record Vacancy(Ballot ballot) => RecordOf(new Sibling(DotOf(ballot.Value), 0, null));

    /// <summary>Returns the version of a record's value or tombstone, or 0 if it is empty.</summary>
    public static long VersionOf(Record record) => (long)(record.OnlyDot?.Counter ?? 0);

    /// <summary>Returns whether a record belongs to a consistent bucket.</summary>
    public static bool Is(Record record) => record.Siblings is [var only] && IsVersion(only.Dot);

    /// <inheritdoc cref="Is(Record)"/>
    /// <remarks>The record of an untyped bucket is not decoded.</remarks>
    public static bool Is(Key key, Record record) => TypedBucket.IsTyped(key.Bucket) && Is(record);

    /// <summary>Returns whether a dot is the version of a consistent value.</summary>
    public static bool IsVersion(Dot dot) => dot.Replica.Generation == 0 && dot.Replica == Paxos;

    public static Dot DotOf(long version) => new(Paxos, (ulong)version);

    /// <summary>Returns the row after an accept, which also promises the proposer's next ballot.</summary>
    public static ConsistentRow Accept(Ballot ballot, Record record) => new(ballot.Next(), ballot, record);

    /// <summary>Decodes a stored row. A missing row and an ordinary one both count as none.</summary>
    public static ConsistentRow Of(StoredRecord? stored) => stored?.Record.OnlyDot is not { Generation: 0 } ? None
        : new(new((long)stored.Generation), new((long)stored.Floor), stored.Floor == 0 ? Record.Empty : stored.Record);

    /// <summary>Returns a record's value, or null if it is empty, deleted or expired.</summary>
    public static Sibling? LiveValueOf(Record record, Instant now) =>
        record.Siblings is [var only] && !only.IsHidden(now) ? only : null;

    /// <summary>Returns the version of a voter's last write in the history of a record, or 0.</summary>
    public static long LastWriteOf(Record record, Voter voter) => (long)record.Clock.LastOf(voter.Replica);

    /// <summary>Returns the record that follows another, keeping the last writes of the current voters.</summary>
    /// <param name="previous">The record to replace.</param>
    /// <param name="sibling">The new value or tombstone.</param>
    /// <param name="voters">The current voters.</param>
    /// <param name="writer">The voter that proposes a client's write, or null for any other change.</param>
    public static Record Successor(Record previous, Sibling sibling, ImmutableArray<Voter> voters, Voter? writer)
    {
        var (lastWrites, count) = (default(RangeBuffer), 0);
        foreach (var voter in voters)
        {
            var version = voter == writer ? sibling.Dot.Counter : previous.Clock.LastOf(voter.Replica);
            if (version != 0) lastWrites[count++] = DotRange.Of(new Dot(voter.Replica, version));
        }

        return RecordOf(sibling, lastWrites[..count]);
    }

    public static Record RecordOf(Sibling sibling, params ReadOnlySpan<DotRange> lastWrites)
    {
        // The range of earlier versions lets an index query merge the records of several owners as usual.
        var clock = VersionVector.Taking([new DotRange(Paxos, 1, sibling.Dot.Counter), .. lastWrites]);
        Invariant.Holds(Record.TryCreate(clock, [sibling], out var record), "A consistent row has a version.");
        return record;
    }

    public StoredRecord ToStored() =>
        new(Accepted.IsNone ? Placeholder : Record, Generation: (ulong)Promised.Value, Floor: (ulong)Accepted.Value);
}
