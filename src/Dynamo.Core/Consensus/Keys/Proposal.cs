namespace Dynamo.Core;

/// <summary>The change function of a round: it applies at most one queued write to the latest record.</summary>
/// <remarks>
/// Reads and failed conditions take effect just after that write, and are reported only once the record is chosen.
/// Reported any earlier, they could expose a value that is later discarded.
/// </remarks>
internal static class Proposal
{
    /// <summary>Returns the record to propose, and sets the result of each operation that it decides.</summary>
    public static Record Evaluate(
        Record latest, List<PendingOperation> queue, Ballot ballot, GroupConfiguration configuration, Voter self,
        Instant now)
    {
        var timestamp = Math.Max(now.Microseconds, latest.LatestTimestamp + 1);
        var tombstone = new Sibling(ConsistentRow.DotOf(ballot.Value), timestamp, null);
        var current = ConsistentRow.LiveValueOf(latest, now);

        // Expiry is a write like any other, or a node with a slower clock would see the value again.
        var record = current is null && !latest.IsDeleted
            ? ConsistentRow.Successor(latest, tombstone, configuration.Voters, writer: null)
            : latest;

        // A write that another proposer has adopted is not applied again. No other may follow it in this round,
        // because that would overwrite the evidence.
        var (writer, written) = FindAdopted(queue, ConsistentRow.LastWriteOf(latest, self));
        if (writer is null && queue.Find(p => p.Operation.IsWrite && p.Operation.IsSatisfiedBy(current)) is { } next)
        {
            // The attempt is recorded before it is sent: from here on, the write cannot be reported as rejected.
            var expiresAt = next.Operation.Ttl is { } ttl ? (now + ttl).Microseconds : 0;
            writer = next;
            written = tombstone with { Value = next.Operation.Value, ExpiresAt = expiresAt };
            (writer.Attempts ??= []).Add(written);
            record = ConsistentRow.Successor(latest, written, configuration.Voters, self);
            current = ConsistentRow.LiveValueOf(record, now);
        }

        foreach (var pending in queue)
        {
            pending.Result =
                pending == writer ? (CallStatus.Done, ConsistentRow.RecordOf(written! with { Value = null }))
                : !pending.Operation.IsWrite ? (CallStatus.Done, record)
                : pending.Operation.IsSatisfiedBy(current) ? null
                : (current is null ? CallStatus.FailedOnAbsentKey : CallStatus.FailedOnExistingKey, Record.Empty);
        }

        return record;
    }

    private static (PendingOperation? Writer, Sibling? Written) FindAdopted(List<PendingOperation> queue, long version)
    {
        foreach (var pending in queue)
            if (pending.Attempts?.Find(attempt => attempt.Dot.Counter == (ulong)version) is { } adopted)
                return (pending, adopted);
        return default;
    }
}
