using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>The steps by which any request deals with the intents that it meets.</summary>
internal static class Intents
{
    /// <summary>Returns the state of a key's intent, given a transaction record that was read after it.</summary>
    /// <remarks>
    /// The record had the base version before the intent was placed, and versions never repeat. If it has neither that
    /// version nor lists the intent, then the intent cannot commit any more, or it has been applied since it was read.
    /// </remarks>
    public static IntentState StateIn(this Intent intent, Key key, Record transactionRecord) =>
        TransactionRecord.Of(transactionRecord) is not { } record ? IntentState.Obsolete
        : record.Version == intent.Base ? IntentState.Pending
        : record.Attempt == intent.Attempt && record.Unresolved.IndexOf(key) is >= 0 and var index
            && record.IntentIds[index] == intent.Id ? IntentState.Committed
        : IntentState.Obsolete;

    /// <summary>Reads a key linearizably. The result's sibling is the committed one, whatever intent it has.</summary>
    public static void ReadCommitted(this InFlightCalls request, Key key, ConsistentOperation read, Action<CallResult> then) =>
        request.Call(key, read, result => request.Interpret(key, result, then));

    /// <summary>Turns the result of a read into the committed state, reading the transaction record if necessary.</summary>
    public static void Interpret(this InFlightCalls request, Key key, CallResult read, Action<CallResult> then)
    {
        // An intent that writes nothing leaves the same value whether it commits or not.
        if (read.Record.Intent is { Next: not null, IsReadLock: false } intent) LookUp(request, key, read, intent, then);
        else then(read);
    }

    /// <summary>Resolves an intent if its transaction is decided. The status is Done if so, and otherwise Locked.</summary>
    public static void TryUnlock(this InFlightCalls request, Key key, Intent intent, Action<CallResult> then)
    {
        var locked = new CallResult(CallStatus.Locked, Record.Empty);
        if (intent.RecordKey is null)
        {
            then(locked);
            return;
        }

        request.Call(intent.RecordKey, ConsistentOperation.Read, record =>
        {
            var state = intent.StateIn(key, record.Record);
            if (record.Failure is not null) then(record);
            else if (state == IntentState.Pending) then(locked);
            else request.Call(key, ConsistentOperation.Resolve(intent, state == IntentState.Committed), then);
        });
    }

    /// <summary>Applies the intents that a record lists, and reports the first failure, or null.</summary>
    /// <param name="request">The request.</param>
    /// <param name="record">The record.</param>
    /// <param name="outlivesDeadline">Whether the calls continue after the request's deadline.</param>
    /// <param name="then">The action to run at the end.</param>
    /// <param name="mayWait">Whether the client has its response already.</param>
    public static void ApplyAll(
        this InFlightCalls request, TransactionRecord record, bool outlivesDeadline, Action<Outcome?> then,
        bool mayWait = false) =>
        ParallelSteps.Run(record.Unresolved.Length, (i, done) =>
        {
            Invariant.Holds(record.State == TransactionState.Committed, "Only a commit applies intents.");
            var apply = ConsistentOperation.Resolve(new Intent(record.IntentIds[i], record.Attempt), isCommitted: true);
            if (mayWait) apply = apply with { MayWait = true };
            if (outlivesDeadline)
                request.CallWithOwnTimeout(record.Unresolved[i], apply, result => done(result.Failure));
            else request.Call(record.Unresolved[i], apply, result => done(result.Failure));
        }, then);

    private static void LookUp(InFlightCalls request, Key key, CallResult read, Intent intent, Action<CallResult> then) =>
        request.Call(intent.RecordKey!, ConsistentOperation.Read, record =>
        {
            // Pending: the commit had not happened when the row was read. Committed: the new value was current from
            // the commit or from that read, whichever came later, since the intent had not been applied.
            var state = intent.StateIn(key, record.Record);
            if (record.Failure is not null) then(record);
            else if (state == IntentState.Pending && request.AbortsUncaptured && intent.Capture is null)
                request.Call(intent.RecordKey!, TransactionRecord.Of(record.Record)!.Abort(), abort =>
                {
                    if (abort.Failure is not null) then(abort);
                    else LookUp(request, key, read, intent, then);
                });
            else if (state == IntentState.Pending) then(read);
            else if (state == IntentState.Committed) then(read with { Record = ConsistentRow.RecordOf(intent.Next!) });
            else ReadAgain(request, key, intent, then);
        });

    // A committed intent is applied before its record drops it, so one that is still there never commits.
    private static void ReadAgain(InFlightCalls request, Key key, Intent obsolete, Action<CallResult> then) =>
        request.Call(key, ConsistentOperation.Read, read =>
        {
            if (read.Record.Intent?.Id == obsolete.Id) then(read);
            else request.Interpret(key, read, then);
        });
}

/// <summary>The state of an intent according to its transaction record.</summary>
internal enum IntentState
{
    /// <summary>The transaction may still commit.</summary>
    Pending,

    Committed,

    /// <summary>The intent must be discarded if it is still there.</summary>
    Obsolete,
}
