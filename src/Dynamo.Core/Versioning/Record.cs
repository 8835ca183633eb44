using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.Core;

/// <summary>A replica's state for one key: its vector clock and the siblings that have not been superseded.</summary>
/// <remarks>
/// This is a dotted version vector set. The clock covers every sibling's dot, and a covered dot without a sibling is a
/// superseded or deleted version. Two interleaving writers therefore create two siblings, not a growing number, and
/// merging is associative, commutative and idempotent. Records are immutable, with siblings sorted by dot. A decoded
/// record keeps its bytes to avoid re-encoding, and a record from a store is parsed lazily.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4. Differs: dots beside the vector (Almeida et al. 2014).
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Record : IEquatable<Record>
{
    // Null until the bytes are parsed. A race is harmless, since all threads compute the same result. The siblings are
    // published last, so a thread that sees them also sees the intent and the changes. The clock of a consistent row
    // is parsed only on its own demand, because few but its proposer need it.
    private VersionVector? _clock;
    private Sibling[]? _siblings;
    private Intent? _intent;
    private ImmutableArray<CapturedChange> _changes = [];
    private byte[]? _bytes;

    private Record(VersionVector? clock, ImmutableArray<Sibling> siblings, byte[]? bytes = null)
    {
        _clock = clock;
        _siblings = ImmutableCollectionsMarshal.AsArray(siblings);
        _bytes = bytes;
    }

    /// <summary>The record with no history, which is never stored.</summary>
    public static readonly Record Empty = new(VersionVector.Empty, []);

    /// <summary>Every dot this record has seen, superseded ones included.</summary>
    internal VersionVector Clock => Volatile.Read(ref _clock) ?? ReadClock();

    /// <summary>The versions that have not been superseded, including tombstones, sorted by dot.</summary>
    public ImmutableArray<Sibling> Siblings => ImmutableCollectionsMarshal.AsImmutableArray(Parsed()._siblings);

    /// <summary>The lock of a transaction on a consistent key, or null. It is no version, so merges ignore it.</summary>
    internal Intent? Intent => Parsed()._intent;

    /// <summary>The changes of a consistent key that may not be in their logs yet, oldest first.</summary>
    internal ImmutableArray<CapturedChange> Changes => Parsed()._changes;

    /// <summary>Whether the record has no history.</summary>
    public bool IsEmpty => Volatile.Read(ref _clock) is not { } clock ? RecordCodec.IsEmptyRecord(_bytes) : clock.IsEmpty && Rows is null;

    /// <summary>The numbers of the only sibling's dot, or null for any other count. It parses no record.</summary>
    internal (ulong Generation, ulong Counter)? OnlyDot => Volatile.Read(ref _siblings) is null
        ? RecordCodec.OnlyDotOf(_bytes)
        : _siblings is [{ Dot: var dot }] ? (dot.Replica.Generation, dot.Counter) : null;

    /// <summary>The cached <see cref="RecordCodec"/> encoding, or null. It must not be modified.</summary>
    internal byte[]? Bytes
    {
        get => Rows is null ? Volatile.Read(ref _bytes) : Rows.Bytes;
        set => Volatile.Write(ref _bytes, value);
    }

    /// <summary>Whether the record has siblings and all of them are tombstones.</summary>
    public bool IsDeleted
    {
        get
        {
            foreach (var sibling in Siblings)
                if (!sibling.IsTombstone) return false;
            return Siblings.Length > 0;
        }
    }

    /// <summary>The total size of all values in bytes, including those in an intent and in pending changes.</summary>
    public long BodyBytes
    {
        get
        {
            if (Rows is not null) return Rows.BodyBytes;
            long bytes = Intent?.Next?.Value?.Body.Length ?? 0;
            foreach (var change in Changes) bytes += change.Old?.Body.Length ?? 0;
            foreach (var sibling in Siblings) bytes += sibling.Value?.Body.Length ?? 0;
            return bytes;
        }
    }

    /// <summary>A cheap estimate of the record's size in bytes.</summary>
    internal long EstimatedSize => Bytes?.Length ?? Rows?.EstimatedSize ?? BodyBytes;

    /// <summary>Returns the same versions and changes with another intent, or with none.</summary>
    internal Record WithIntent(Intent? intent) => With(intent, Changes);

    /// <summary>Returns the versions alone, without an intent or pending changes.</summary>
    internal Record VersionsOnly() => With(intent: null, changes: []);

    /// <summary>Returns the same versions with another intent and other pending changes.</summary>
    internal Record With(Intent? intent, ImmutableArray<CapturedChange> changes) =>
        ReferenceEquals(intent, Intent) && (changes == Changes || (changes.IsEmpty && Changes.IsEmpty)) ? this
            : new Record(Clock, Siblings) { _intent = intent, _changes = changes };

    /// <summary>Wraps a trusted encoding, which is parsed on first use.</summary>
    internal static Record OfBytes(byte[] bytes) => new(null, default, bytes);

    /// <summary>Wraps a valid encoding and its parts. A null clock is parsed on first use.</summary>
    internal static Record OfParts(
        byte[] bytes, VersionVector? clock, ImmutableArray<Sibling> siblings, Intent? intent,
        ImmutableArray<CapturedChange> changes) => new(clock, siblings, bytes) { _intent = intent, _changes = changes };

    /// <summary>Attempts to create a record. The siblings must be sorted by dot and covered by the clock.</summary>
    internal static bool TryCreate(VersionVector clock, ImmutableArray<Sibling> siblings, out Record record)
    {
        record = new Record(clock, siblings);
        return AreValid(clock.Ranges, siblings);
    }

    /// <summary>Returns whether siblings are sorted by dot and covered by the ranges of a clock.</summary>
    internal static bool AreValid(ReadOnlySpan<DotRange> clock, ImmutableArray<Sibling> siblings)
    {
        for (var i = 0; i < siblings.Length; i++)
        {
            if (!VersionVector.Covers(clock, siblings[i].Dot)) return false;
            if (i > 0 && siblings[i - 1].Dot.CompareTo(siblings[i].Dot) >= 0) return false;
        }

        return true;
    }

    /// <summary>Returns the merge of two records.</summary>
    /// <remarks>A sibling survives when both have it, or when only one has it and the other never saw it.</remarks>
    public Record Merge(Record other)
    {
        if (ReferenceEquals(this, other) || other.IsEmpty || HasSameBytes(other)) return this;
        if (IsEmpty) return other;
        if (Rows is not null) return Merge(Rows, other);
        var clock = Clock.Merge(other.Clock);
        if (ReferenceEquals(clock, Clock) && SurvivesMergeWith(other)) return this;
        if (ReferenceEquals(clock, other.Clock) && other.SurvivesMergeWith(this)) return other;

        var (mine, theirs) = (Siblings, other.Siblings);
        var merged = ImmutableArray.CreateBuilder<Sibling>(mine.Length + theirs.Length);
        int i = 0, j = 0;
        while (i < mine.Length || j < theirs.Length)
        {
            var order = i == mine.Length ? 1
                : j == theirs.Length ? -1
                : mine[i].Dot.CompareTo(theirs[j].Dot);
            if (order == 0)
            {
                merged.Add(Sibling.Join(mine[i++], theirs[j++]));
            }
            else if (order < 0)
            {
                if (!other.Replaces(mine[i].Dot)) merged.Add(mine[i]);
                i++;
            }
            else
            {
                if (!Replaces(theirs[j].Dot)) merged.Add(theirs[j]);
                j++;
            }
        }

        return new Record(clock, merged.DrainToImmutable());
    }

    // Returns whether this record has superseded a version that it lacks.
    private bool Replaces(Dot dot) => Clock.Covers(dot) || Rewrite.IsReplaced(dot, Clock, Siblings);

    /// <summary>Returns the record after a write, which replaces the siblings that its context covers.</summary>
    /// <param name="context">The versions that the writer had read, or empty for a blind write.</param>
    /// <param name="written">The new version, with its new dot.</param>
    /// <param name="claim">
    /// The dots to add to the clock: from just after the store's previous dot for this key up to the new dot, or only
    /// the new dot if the previous one is unknown. The range must contain no other dot of the key.
    /// </param>
    internal Record Put(VersionVector context, Sibling written, DotRange claim)
    {
        var kept = 0;
        foreach (var sibling in Siblings)
            if (IsKept(sibling.Dot)) kept++;
        var siblings = new Sibling[kept + 1];
        var at = 0;
        foreach (var sibling in Siblings)
            if (IsKept(sibling.Dot)) siblings[at++] = sibling;
        siblings[at] = written;
        for (; at > 0 && siblings[at - 1].Dot.CompareTo(written.Dot) > 0; at--)
            (siblings[at - 1], siblings[at]) = (written, siblings[at - 1]);
        return new Record(Clock.Merge(context).With(claim), ImmutableCollectionsMarshal.AsImmutableArray(siblings));

        bool IsKept(Dot dot) => !context.Covers(dot) && !Rewrite.IsReplaced(dot, context, []);
    }

    /// <summary>Returns the record in which the last-write-wins winner has superseded its siblings.</summary>
    internal Record LatestOnly() => Siblings.Length > 1 ? new Record(Clock, [Latest()!]) : this;

    /// <summary>Prunes the clock to the siblings' dots. Safe only if no older version exists anywhere.</summary>
    public Record Shorten()
    {
        var dots = new DotRange[Siblings.Length];
        for (var i = 0; i < dots.Length; i++) dots[i] = DotRange.Of(Siblings[i].Dot);
        return new Record(VersionVector.Of(dots), Siblings);
    }

    /// <summary>Truncates the clock to a number of ranges, always keeping those that contain a sibling's dot.</summary>
    /// <remarks>
    /// A superseded version whose range was dropped counts as new if it reappears.
    /// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4. Differs: the paper drops the oldest entry, but these
    /// clocks have no timestamps, so ranges are dropped in sort order.
    /// </remarks>
    /// <param name="ranges">The number of ranges to keep, 1 or more.</param>
    public Record Truncate(int ranges)
    {
        var excess = Clock.Ranges.Length - ranges;
        if (excess <= 0) return this;
        var kept = new List<DotRange>(Clock.Ranges.Length);
        foreach (ref readonly var range in Clock.Ranges)
        {
            if (excess > 0 && !HasSiblingIn(range)) excess--;
            else kept.Add(range);
        }

        return new Record(VersionVector.Of([.. kept]), Siblings);
    }

    private bool HasSiblingIn(in DotRange range)
    {
        foreach (var sibling in Siblings)
            if (sibling.Dot.Replica == range.Replica && sibling.Dot.Counter >= range.First && sibling.Dot.Counter <= range.Last) return true;
        return false;
    }

    /// <summary>Returns whether the clocks, sibling dots and expiry times match, without comparing values.</summary>
    public bool HasSameVersions(Record other)
    {
        if (ReferenceEquals(this, other) || HasSameBytes(other)) return true;
        if (Rows is not null || other.Rows is not null) return Rows is not null && other.Rows is not null && Rows.HasSameVersions(other.Rows);
        if (Siblings.Length != other.Siblings.Length || !Clock.Equals(other.Clock)) return false;
        for (var i = 0; i < Siblings.Length; i++)
            if (Siblings[i].Dot != other.Siblings[i].Dot || Siblings[i].ExpiresAt != other.Siblings[i].ExpiresAt) return false;
        return true;
    }

    /// <summary>Returns the versions that readers see, without applying expiry.</summary>
    public ImmutableArray<Sibling> Visible(bool lastWriteWins) => Visible(lastWriteWins, default);

    /// <summary>Returns the versions that readers see, which excludes tombstones and expired values.</summary>
    /// <param name="lastWriteWins">Whether the latest version hides all others, even if it has expired.</param>
    /// <param name="now">The reader's current time.</param>
    public ImmutableArray<Sibling> Visible(bool lastWriteWins, Instant now)
    {
        if (lastWriteWins) return Latest() is { } latest && !latest.IsHidden(now) ? [latest] : [];
        foreach (var sibling in Siblings)
            if (sibling.IsHidden(now)) return WithoutHidden(now);
        return Siblings;
    }

    /// <summary>The earliest expiry, in microseconds since the Unix epoch, or <see cref="long.MaxValue"/>.</summary>
    public long NextExpiry
    {
        get
        {
            var next = long.MaxValue;
            foreach (var sibling in Siblings)
                if (sibling is { ExpiresAt: > 0, IsTombstone: false }) next = Math.Min(next, sibling.ExpiresAt);
            return next;
        }
    }

    /// <summary>Returns whether the record is deleted, or all its values have expired and it has no intent.</summary>
    internal bool IsGoneAt(Instant now) => IsDeleted || (Intent is null && LetGo(now).IsDeleted);

    /// <summary>Discards the values that had expired at <paramref name="then"/>, or returns this if none had.</summary>
    /// <remarks>They become tombstones, so they still supersede the versions that they replaced.</remarks>
    public Record LetGo(Instant then) => NextExpiry is var next && (next == long.MaxValue || next > then.Microseconds)
        ? this
        : new Record(Clock, [.. Siblings.Select(sibling => sibling.IsHidden(then) ? sibling with { Value = null } : sibling)]);

    /// <summary>The highest timestamp of the siblings, tombstones included; 0 without siblings.</summary>
    public long LatestTimestamp => Latest()?.Timestamp ?? 0;

    /// <summary>Returns the last-write-wins winner (highest timestamp, then highest dot), or null.</summary>
    public Sibling? Latest()
    {
        Sibling? latest = null;
        foreach (var sibling in Siblings)
            if (latest is null || sibling.Timestamp > latest.Timestamp
                || (sibling.Timestamp == latest.Timestamp && sibling.Dot.CompareTo(latest.Dot) > 0))
                latest = sibling;
        return latest;
    }

    public bool Equals(Record? other) =>
        ReferenceEquals(this, other)
        || (other is not null && Clock.Equals(other.Clock) && Siblings.AsSpan().SequenceEqual(other.Siblings.AsSpan())
            && Equals(Rows, other.Rows) && Equals(Intent, other.Intent) && Changes.SequenceEqual(other.Changes));

    public override bool Equals(object? obj) => Equals(obj as Record);

    public override int GetHashCode() => Clock.GetHashCode();

    public override string ToString() => Rows?.ToString() ?? $"{Clock}[{string.Join("; ", Siblings)}]{Intent}";

    private ImmutableArray<Sibling> WithoutHidden(Instant now) => Siblings.RemoveAll(sibling => sibling.IsHidden(now));

    // A fast path only: records with different bytes may still be equal.
    private bool HasSameBytes(Record other) => Bytes is { } mine && other.Bytes is { } theirs && mine.AsSpan().SequenceEqual(theirs);

    private Record Parsed()
    {
        if (Volatile.Read(ref _siblings) is not null) return this;
        RecordCodec.ReadParts(Bytes!, out var clock, out var siblings, out var intent, out var changes);
        _intent = intent;
        _changes = changes;
        if (clock is not null) Volatile.Write(ref _clock, clock);
        Volatile.Write(ref _siblings, ImmutableCollectionsMarshal.AsArray(siblings));
        return this;
    }

    private VersionVector ReadClock()
    {
        var clock = Volatile.Read(ref Parsed()._clock) ?? RecordCodec.ClockOf(Bytes);
        Volatile.Write(ref _clock, clock);
        return clock;
    }

    // With a clock that covers the other's, this record is the merge exactly when it has no sibling that the
    // other has seen superseded: each sibling here is either also there or unknown there.
    private bool SurvivesMergeWith(Record other)
    {
        var j = 0;
        var theirs = other.Siblings;
        foreach (var sibling in Siblings)
        {
            while (j < theirs.Length && theirs[j].Dot.CompareTo(sibling.Dot) < 0) j++;
            var shared = j < theirs.Length && theirs[j].Dot == sibling.Dot;
            if (shared ? !ReferenceEquals(Sibling.Join(sibling, theirs[j]), sibling) : other.Replaces(sibling.Dot)) return false;
        }

        return true;
    }

    // Between coordinators and replicas, a CRDT's rows are wrapped in one record, so that they are merged, compared and
    // repaired like any other. A store keeps each row as a separate record.

    private Record(DataRows rows)
        : this(VersionVector.Empty, []) => Rows = rows;

    /// <summary>Some or all rows of a CRDT, or null. A record with rows has no clock or siblings of its own.</summary>
    internal DataRows? Rows { get; }

    /// <summary>Wraps CRDT rows in a record.</summary>
    internal static Record Of(DataRows rows) => rows.IsEmpty ? Empty : new Record(rows);

    /// <summary>Returns the record to send to bring a replica with <paramref name="held"/> up to date.</summary>
    internal Record MissingFrom(Record held) => Rows is null || held.Rows is null ? this : Of(Rows.MissingFrom(held.Rows));

    private Record Merge(DataRows rows, Record other)
    {
        if (other.Rows is null) return this;
        var merged = rows.Merge(other.Rows);
        return ReferenceEquals(merged, rows) ? this : ReferenceEquals(merged, other.Rows) ? other : new Record(merged);
    }
}
