namespace Dynamo.Persistence;

/// <summary>The one mutable item of a journal. Every write and deletion takes effect by replacing it.</summary>
/// <remarks>It is never deleted, so a writer can never mistake an emptied journal for a new one.</remarks>
internal sealed record Head
{
    /// <summary>The bytes that a log adds to a write. A reservation takes the place of the note.</summary>
    public const int LogOverhead = (2 * sizeof(long)) + EventNote.Bytes;

    private const int FixedBytes = 1 + (4 * sizeof(long)) + sizeof(int);

    // Version 0.5.0 rejects this format, so it cannot add events that the log would lack.
    private const byte LoggedFormat = 2;

    // Version 0.6.0 rejects this format, so it cannot log reserved events a second time.
    private const byte ReservedFormat = 3;

    /// <summary>The highest sequence number whose event is deleted.</summary>
    public long DeletedTo { get; init; }

    /// <summary>The highest sequence number whose event is deleted or in a chunk.</summary>
    public long FlushedTo { get; init; }

    /// <summary>The highest sequence number that has been used, also by a rejected event.</summary>
    public long Highest { get; init; }

    /// <summary>The random ID of the latest write, by which its writer recognizes it.</summary>
    public long WriteId { get; init; }

    /// <summary>Whether an import made the latest write. Its IDs are negative.</summary>
    public bool IsImported => WriteId < 0;

    /// <summary>The log that has notes of this journal's events, or 0.</summary>
    public ulong Log { get; init; }

    /// <summary>The sequence number up to which <see cref="Log"/> has them.</summary>
    public long LoggedTo { get; init; }

    /// <summary>The events that are left to an <see cref="OrderedBackfill"/> of <see cref="Log"/>, or null.</summary>
    public Reservation? Reservation { get; init; }

    /// <summary>See <see cref="EntityKeys.HashedId"/>.</summary>
    public string HashedId { get; init; } = "";

    /// <summary>The events above <see cref="FlushedTo"/>.</summary>
    public ReadOnlyMemory<byte> Tail { get; init; }

    /// <summary>The version of the stored head from which this one is derived.</summary>
    public string Version { get; init; } = "";

    /// <summary>Returns the size of a head without its events.</summary>
    public static int OverheadOf(EntityKeys keys) => FixedBytes + (keys.HashedId.Length * sizeof(char));

    public static Head Of(Item item) => item.Bytes is null ? new Head() : ItemFormat.Read(item, reader => new Head
    {
        DeletedTo = reader.ReadInt64(),
        FlushedTo = reader.ReadInt64(),
        Highest = reader.ReadInt64(),
        WriteId = reader.ReadInt64(),
        HashedId = ItemFormat.ReadUtf16(reader),
        Log = IsLogged(item) ? reader.ReadUInt64() : 0,
        LoggedTo = IsLogged(item) ? reader.ReadInt64() : 0,
        Reservation = FormatOf(item) == ReservedFormat
            ? new Reservation(reader.ReadInt64(), reader.ReadInt64(), reader.ReadBoolean())
            : null,
        Tail = EventRecords.Checked(ItemFormat.Body(item, reader)),
        Version = item.Version,
    }, ReservedFormat);

    public ReadOnlyMemory<byte> ToBytes(EntityKeys keys) => ItemFormat.Write(
        writer =>
        {
            writer.Write(DeletedTo);
            writer.Write(FlushedTo);
            writer.Write(Highest);
            writer.Write(WriteId);
            writer.Write(keys.HashedId.Length);
            writer.Write(ItemFormat.Utf16(keys.HashedId));
            if (Log == 0) return;
            writer.Write(Log);
            writer.Write(LoggedTo);
            if (Reservation is null) return;
            writer.Write(Reservation.To);
            writer.Write(Reservation.Page);
            writer.Write(Reservation.IsImport);
        },
        Tail, Log == 0 ? ItemFormat.FirstVersion : Reservation is null ? LoggedFormat : ReservedFormat);

    /// <summary>Returns whether a log lacks no note of this journal.</summary>
    public bool IsIn(ulong log) =>
        Highest == 0 || (Log == log && Reservation is null && (log == 0 || Math.Max(LoggedTo, DeletedTo) >= Highest));

    public Reservation? ReservationIn(ulong log) => Log == log ? Reservation : null;

    /// <summary>Reserves all events that a log lacks. That log must already have reached the page.</summary>
    public Head Reserve(ulong log, long page, bool isImport) => this with
    {
        Log = log,
        LoggedTo = Log == log ? LoggedTo : 0,
        Reservation = new Reservation(Highest, ReservationIn(log)?.Page ?? page, isImport),
    };

    /// <summary>Returns the next note for a log, or null if there is none, and the head to store with it.</summary>
    public (Head Head, EventNote? Note) AddTo(ulong log)
    {
        if (IsIn(log) || ReservationIn(log) is not null) return (this, null);
        if (log == 0) return (this with { Log = 0, LoggedTo = 0, Reservation = null }, null);
        var note = EventNote.Next(this, Math.Max(Log == log ? LoggedTo : 0, DeletedTo)) with { IsFirst = Log != log };
        return (this with { Log = log, LoggedTo = note.Last, Reservation = null }, note);
    }

    public Head Append(EventBatch batch, long writeId) =>
        this with { Highest = batch.Last, WriteId = writeId, Tail = (byte[])[.. Tail.Span, .. batch.Records.Span] };

    public Head DeleteTo(long sequenceNr) => FlushTo(sequenceNr) with { DeletedTo = sequenceNr };

    /// <summary>Drops the events up to a sequence number from the tail.</summary>
    public Head FlushTo(long sequenceNr) => sequenceNr <= FlushedTo
        ? this
        : this with { FlushedTo = sequenceNr, Tail = EventRecords.After(Tail, sequenceNr) };

    /// <summary>Accounts for a chunk that has been stored since this head was.</summary>
    public Head Including(Chunk chunk)
    {
        // A chunk holds only committed events, so one beyond the head proves that the head is outdated, as it can be
        // after a restore. Without this rule, its sequence numbers would be used again.
        if (chunk.Last > Highest) return FlushTo(chunk.Last) with { Highest = chunk.Last };
        return chunk.After <= FlushedTo ? FlushTo(chunk.Last) : this;
    }

    private static bool IsLogged(Item item) => FormatOf(item) >= LoggedFormat;

    private static byte FormatOf(Item item) => item.Bytes.GetValueOrDefault().Span[0];
}

/// <summary>A claim on a journal's unlogged events. While it lasts, writes of the head add no notes.</summary>
/// <param name="To">The last reserved sequence number.</param>
/// <param name="Page">A page of the log before which none of these events has a note.</param>
/// <param name="IsImport">Whether it belongs to an import, so that backfills and actors must wait for that.</param>
internal sealed record Reservation(long To, long Page, bool IsImport);

/// <summary>An immutable copy of a head's tail. Chunks of different writers may overlap, but never disagree.</summary>
/// <param name="After">The sequence number before the chunk's range.</param>
/// <param name="Last">The last sequence number of its range.</param>
/// <param name="Records">All events of that range. Rejected events are gaps.</param>
internal sealed record Chunk(long After, long Last, ReadOnlyMemory<byte> Records)
{
    public static Chunk Of(Item item) => ItemFormat.Read(item, reader =>
        new Chunk(reader.ReadInt64(), reader.ReadInt64(), EventRecords.Checked(ItemFormat.Body(item, reader))));

    public ReadOnlyMemory<byte> ToBytes() => ItemFormat.Write(
        writer =>
        {
            writer.Write(After);
            writer.Write(Last);
        },
        Records);
}

/// <summary>Consecutive sequence numbers of one writer, which are stored all or not at all.</summary>
/// <param name="Keys">The entity.</param>
/// <param name="Writer">The ID of the actor instance.</param>
/// <param name="First">The first sequence number.</param>
/// <param name="Last">The last sequence number.</param>
/// <param name="Records">The events that were not rejected.</param>
internal sealed record EventBatch(EntityKeys Keys, string Writer, long First, long Last, ReadOnlyMemory<byte> Records);
