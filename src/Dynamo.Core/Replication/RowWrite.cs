namespace Dynamo.Core.Replication;

/// <summary>The result of applying a put, delete or increment to an own row or a hint.</summary>
/// <remarks>
/// <c>Written</c> is the context to return to the client; <c>Replaced</c> holds the superseded versions.
/// </remarks>
internal readonly record struct RowWrite(
    Record Previous, StoredRecord Row, Dot Dot, VersionVector Written, bool IsIncrement, VersionVector Replaced)
{
    public Record Record => Row.Record;

    /// <summary>The range of dots that the write adds to the clock, ending in its own dot.</summary>
    public required DotRange Claim { get; init; }

    public required Sibling Version { get; init; }

    /// <summary>A record that holds only the new version, without the row's other siblings.</summary>
    public Record VersionOnly => Record.Empty.Put(Replaced, Version, Claim);

    /// <summary>Applies a write to a row.</summary>
    /// <remarks>
    /// <c>lastDelegated</c> is the counter of the key's last dot that was delegated to another node, or 0. The settings
    /// determine whether clocks are truncated as in the paper.
    /// </remarks>
    public static RowWrite Of(StoredRecord? row, CoordinateWrite write, Dot dot, ulong lastDelegated, Instant now, NodeSettings settings)
    {
        var held = row?.Record ?? Record.Empty;
        CounterWrite? counter = write.Increment is { } delta ? CounterWrite.Of(row, dot.Replica, delta, write.Context) : null;
        var replaced = counter?.Context ?? (write.LastWriteWins ? write.Context.Merge(held.Clock) : write.Context);
        var claim = new DotRange(dot.Replica, LastIssued(row, dot, lastDelegated) + 1, dot.Counter);
        var sibling = new Sibling(dot, Timestamp(held, write.After, now), counter is null ? write.Value : counter.Value.Value)
        {
            ExpiresAt = Expiry.TimeOf(write.Ttl, write.ExpiresAt, now),
        };
        var record = held.Put(replaced, sibling, claim);
        if (settings.TruncateAsPaper) record = record.Truncate(settings.PruneAbove);
        // A new row, or one in which a new counter entry starts, gets a floor just below the new dot.
        var after = row is not null && counter is not { IsNewEntry: true }
            ? row with { Record = record }
            : new StoredRecord(record, dot.Replica.Generation, dot.Counter - 1);
        return new RowWrite(held, after, dot, write.Context.With(claim), counter is not null, replaced)
        {
            Claim = claim,
            Version = sibling,
        };
    }

    /// <summary>Returns the limit violation, or null. A write that does not grow the record always passes.</summary>
    /// <param name="settings">The limits.</param>
    /// <param name="extraBytes">The size of the value in bytes, if the version does not contain it yet.</param>
    public WriteRejection? CheckLimits(NodeSettings settings, int extraBytes = 0) =>
        CheckLimits(Previous, Record, settings, extraBytes, IsIncrement);

    /// <summary>Returns the limit that a change from one record to another violates, or null.</summary>
    public static WriteRejection? CheckLimits(
        Record before, Record after, NodeSettings settings, int extraBytes = 0, bool isIncrement = false)
    {
        // Counters are exempt: they have one sibling per generation and hint row, and clients cannot resolve them.
        if (!isIncrement && after.Siblings.Length > Math.Max(settings.SiblingsMax, before.Siblings.Length))
            return new WriteRejection(WriteRefusal.TooManySiblings,
                $"The key has {before.Siblings.Length} siblings; resolve them first: put with the context of a get.");
        return after.BodyBytes + extraBytes > Math.Max(settings.MaxRecordBytes, before.BodyBytes)
            ? new WriteRejection(WriteRefusal.TooLarge, $"All siblings together would have more than {settings.MaxRecordBytes} bytes.")
            : null;
    }

    // Returns the highest counter that may already have been issued for the key. The write claims all dots above it.
    // A floor from an earlier generation does not apply. Without a row the history is unknown, so only the new dot is
    // claimed.
    private static ulong LastIssued(StoredRecord? row, Dot dot, ulong lastDelegated)
    {
        if (row is null) return dot.Counter - 1;
        var floor = Math.Max(lastDelegated, row.Generation == dot.Replica.Generation ? row.Floor : 0);
        // The floor may be a dot whose write and lease both failed, and which is issued again after a restart.
        return Math.Min(dot.Counter - 1, Math.Max(floor, row.Record.Clock.LastOf(dot.Replica)));
    }

    private static long Timestamp(Record held, long after, Instant now)
    {
        var timestamp = Math.Max(now.Microseconds, after + 1);
        foreach (var sibling in held.Siblings) timestamp = Math.Max(timestamp, sibling.Timestamp + 1);
        return timestamp;
    }
}

/// <summary>The entry that an increment writes: either an update of the row's own entry or a new entry.</summary>
/// <remarks>
/// An entry may be updated only if it is certainly the latest version of itself. Otherwise the update would be
/// concurrent with the later version, and their common total would count twice.
/// A live entry of the current generation above <see cref="StoredRecord.Floor"/> qualifies. It was issued to this row,
/// because issuing a dot to another row of the key raises this row's floor, and a row that was lost and restored has a
/// floor above all earlier dots. Only that row updates the entry, and doing so removes the old version for good.
/// Any other entry by this node is left alone: one from an earlier generation, or one at or below the floor (a restored
/// row, a delivered hint that came back, a pruned clock). A new entry is started instead, and the floor is set just
/// below it so that the next increment finds it.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4, for the dots; see <see cref="CounterEntry"/> for the rest.
/// </remarks>
/// <param name="Context">The versions replaced: the updated entry, or those removed before a new entry starts.</param>
/// <param name="Value">The entry to write.</param>
/// <param name="IsNewEntry">Whether the entry is new.</param>
internal readonly record struct CounterWrite(VersionVector Context, Value Value, bool IsNewEntry)
{
    /// <summary>Returns the write that adds <paramref name="delta"/> to a counter.</summary>
    /// <param name="row">The existing own row or hint, or null.</param>
    /// <param name="writer">The store generation that issues the write's dot.</param>
    /// <param name="delta">The amount to add.</param>
    /// <param name="removed">The versions to remove before counting restarts, or empty to continue.</param>
    public static CounterWrite Of(StoredRecord? row, ReplicaId writer, long delta, VersionVector removed)
    {
        if (removed.IsEmpty && row is not null && row.Generation == writer.Generation)
        {
            foreach (var sibling in row.Record.Siblings)
            {
                if (sibling.Dot.Replica != writer || sibling.Dot.Counter <= row.Floor) continue;
                // An entry that would overflow is left alone, and a new one is started.
                if (CounterEntry.TryRead(sibling.Value, out var entry) && entry.TryAdd(delta, out var sum))
                    return new CounterWrite(VersionVector.Of(DotRange.Of(sibling.Dot)), sum.ToValue(), IsNewEntry: false);
            }
        }

        CounterEntry.Zero.TryAdd(delta, out var first);
        return new CounterWrite(removed, first.ToValue(), IsNewEntry: true);
    }
}
