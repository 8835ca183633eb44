using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>The change function of a round: it resolves the intent, and then makes at most one queued change.</summary>
/// <remarks>
/// Reads and failed conditions take effect just after that change, and are reported only once the record is chosen.
/// Reported any earlier, they could expose a value that is later discarded.
/// </remarks>
internal static class Proposal
{
    /// <summary>Returns the record to propose, and sets the result of each operation that it decides.</summary>
    public static Record Evaluate(
        Record latest, List<PendingOperation> queue, Ballot ballot, GroupConfiguration configuration, Voter self,
        Instant now)
    {
        var voters = configuration.Voters;
        var changes = latest.Changes.Clear(queue);
        var record = latest.Intent is { } intent ? Resolve(latest, intent, queue, voters, now, ref changes) : latest;
        var timestamp = Math.Max(now.Microseconds, record.LatestTimestamp + 1);
        var dot = ConsistentRow.DotOf(ballot.Value);

        // A locked value does not expire, because the transaction's condition must still hold when it commits.
        var expiredBy = latest.Intent is null ? now : default;
        var current = ConsistentRow.LiveValueOf(record, expiredBy);

        // Expiry is a write like any other, or a node with a slower clock would see the value again.
        if (record.IsEmpty && queue.Exists(static p => p.Operation.IsTransactional))
            record = ConsistentRow.Vacancy(ballot);
        else if (current is null && !record.IsDeleted)
            record = ConsistentRow.Successor(record, new Sibling(dot, timestamp, null), voters, writer: null);

        // A write that another proposer has adopted is not applied again, even if the key has been locked since. No
        // other may follow it in this round, because that would overwrite the evidence.
        var (changer, written) = FindAdopted(queue, ConsistentRow.LastWriteOf(latest, self));
        if (changer is null && record.Intent is null && FindChange(queue, record, current, changes, ballot) is { } next)
        {
            var operation = next.Operation;
            var expiresAt = Expiry.TimeOf(operation.Ttl, operation.ExpiresAt, now);
            changer = next;
            written = new Sibling(dot, timestamp, operation.Value) { ExpiresAt = expiresAt };

            // The attempt is recorded before it is sent: from here on, the write cannot be reported as rejected.
            if (operation.IsWrite) changer.Attempts = [.. changer.Attempts.AsSpan(), written];
            if (operation.Capture is { } capture) changes = changes.Add(capture, current?.Value, written);
            record = operation.Kind == OperationKind.Lock
                ? record.WithIntent(Place(operation.Intent!, ballot, written))
                : ConsistentRow.Successor(record, written, voters, operation.IsWrite ? self : null);
            current = ConsistentRow.LiveValueOf(record, expiredBy);
        }

        record = record.With(record.Intent, changes);
        foreach (var pending in queue)
        {
            pending.Result = (pending == changer, pending.Operation.Kind) switch
            {
                (true, OperationKind.Write) => (CallStatus.Done, ConsistentRow.RecordOf(written! with { Value = null })),
                (true, OperationKind.Swap) => (CallStatus.Done, record),
                _ => ResultOf(pending.Operation, record, current) ?? RejectIfOutdated(pending, ballot),
            };
        }

        return record;
    }

    /// <summary>Checks the rules that every proposal must keep, whatever its operations are.</summary>
    public static void Verify(Record latest, Record proposed, List<PendingOperation> queue)
    {
        var (before, after) = (ConsistentRow.VersionOf(latest), ConsistentRow.VersionOf(proposed));
        Invariant.Holds(after >= before, "A key's version never decreases.");
        if (!latest.Changes.IsEmpty)
            Invariant.Holds(
                latest.Changes.Clear(queue) is var kept && proposed.Changes.AsSpan().StartsWith(kept.AsSpan()),
                "A pending change stays until it is cleared.");
        if (latest.Intent is not { } intent) return;
        if (proposed.Intent?.Id == intent.Id) Invariant.Holds(after == before, "A locked key keeps its version.");
        else Invariant.Holds(IsResolved(intent, queue), "An intent stays until it is applied or discarded.");
    }

    private static bool IsResolved(Intent intent, List<PendingOperation> queue) => queue.Exists(pending =>
        pending.Operation is { Kind: OperationKind.Apply or OperationKind.Discard, Intent: { } target }
        && target.Attempt == intent.Attempt);

    // Only the id tells the intent that a commit has listed from one that a delayed request has placed again.
    private static Record Resolve(
        Record latest, Intent intent, List<PendingOperation> queue, ImmutableArray<Voter> voters, Instant now,
        ref ImmutableArray<CapturedChange> changes)
    {
        foreach (var pending in queue)
        {
            if (pending.Operation is not { Kind: OperationKind.Apply or OperationKind.Discard, Intent: { } target }
                || target.Attempt != intent.Attempt) continue;
            if (pending.Operation.Kind == OperationKind.Apply && target.Id == intent.Id)
            {
                changes = changes.Add(intent, latest.Siblings[0].Value, now);
                if (intent.Next is { } next) return ConsistentRow.Successor(latest, next, voters, writer: null);
            }

            if (target.Id == intent.Id || target.Id == Intent.AnyId) return latest.WithIntent(null);
        }

        return latest;
    }

    // The key keeps its version, so a transaction that aborts fails nobody else's condition.
    private static Intent Place(Intent template, Ballot ballot, Sibling written) => template with
    {
        Id = ballot.Value,
        Next = template.Next is not { } next ? null
            : written with { Dot = ConsistentRow.DotOf(Intent.VersionOf(ballot.Value)), Value = next.Value },
    };

    // Returns null for an operation that must wait for the next round.
    private static (CallStatus, Record)? ResultOf(ConsistentOperation operation, Record record, Sibling? current)
    {
        if (operation.Kind is OperationKind.Apply or OperationKind.Discard or OperationKind.Clear)
            return (CallStatus.Done, Record.Empty);
        if (!operation.IsChange) return (CallStatus.Done, record);
        if (record.Intent is { } intent)
        {
            if (operation.Intent is { IsReadLock: true }) return (CallStatus.Done, record);
            var header = ConsistentRow.RecordOf(record.Siblings[0] with { Value = null }).WithIntent(intent.Header());
            return (operation.Intent?.Attempt == intent.Attempt ? CallStatus.Done : CallStatus.Locked, header);
        }

        if (operation.IsSatisfiedBy(current, record))
            return record.Changes.Blocks(operation) ? (CallStatus.Backlogged, Record.Empty) : null;
        return (
            current is null ? CallStatus.FailedOnAbsentKey : CallStatus.FailedOnExistingKey,
            operation.Kind == OperationKind.Swap ? record : Record.Empty);
    }

    private static (CallStatus, Record)? RejectIfOutdated(PendingOperation pending, Ballot ballot) =>
        pending.IsOutdatedAt(ballot) ? (CallStatus.EraEnded, ConsistentRow.Vacancy(Eras.Of(ballot))) : null;

    private static PendingOperation? FindChange(
        List<PendingOperation> queue, Record record, Sibling? current, ImmutableArray<CapturedChange> changes,
        Ballot ballot)
    {
        foreach (var pending in queue)
            if (pending.Operation is { IsChange: true } operation && operation.IsSatisfiedBy(current, record)
                && !changes.Blocks(operation) && !pending.IsOutdatedAt(ballot)) return pending;
        return null;
    }

    private static (PendingOperation? Writer, Sibling? Written) FindAdopted(List<PendingOperation> queue, long version)
    {
        foreach (var pending in queue)
            foreach (var attempt in pending.Attempts.AsSpan())
                if (attempt.Dot.Counter == (ulong)version) return (pending, attempt);
        return default;
    }
}
