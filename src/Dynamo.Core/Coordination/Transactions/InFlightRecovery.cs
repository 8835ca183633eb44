using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>Finishes the work of a transaction's coordinator or a publisher for one row. It has no client.</summary>
/// <remarks>
/// Several nodes may do this at once. After a failure, the row's voter requests it again. Each step has its own
/// timeout, because on slow disks one may never suffice for all of them.
/// </remarks>
internal sealed class InFlightRecovery(CoordinatingNode node, RequestOrigin origin, RecoverRow row)
    : InFlightCalls(node, origin, "recovery", timeout: null)
{
    private const int MaxParallelRows = 4;

    public override bool IsReadOnly => false;

    /// <summary>The key of the row.</summary>
    public Key Row => row.Key;

    // Recovering a transaction runs a round on the row's key, which also updates a voter that has missed the last one.
    protected override void Begin()
    {
        if (SpillRow.Is(row.Key)) SpillRemoval.Check(this, row.Key);
        else if (LogShard.ParsePage(row.Key) is var (head, number)) DeleteIfTrimmed(head, number);
        else if (row.Intent is not { } intent)
            CallWithOwnTimeout(row.Key, ConsistentOperation.ReadVersion, FinishIfIdle);
        else if (intent.RecordKey is null) Resolve(intent, IntentState.Obsolete);
        else CallWithOwnTimeout(intent.RecordKey, ConsistentOperation.Read, record => OnRecord(intent, record));
    }

    private void DeleteIfTrimmed(Key head, long page) => CallWithOwnTimeout(head, ConsistentOperation.Read, read =>
    {
        if (read.Failure is null && page < LogHead.PurgedIn(read.Record))
            CallWithOwnTimeout(row.Key, new ConsistentOperation(OperationKind.Swap), static _ => { });
    });

    // Age alone never discards an intent: the abort and the commit compete for the same version of the record.
    private void OnRecord(Intent intent, CallResult record)
    {
        if (record.Failure is not null) return;
        var state = intent.StateIn(row.Key, record.Record);
        if (state != IntentState.Pending) Resolve(intent, state);
        else Abort(intent, TransactionRecord.Of(record.Record)!);
    }

    private void Abort(Intent intent, TransactionRecord record) =>
        CallWithOwnTimeout(intent.RecordKey!, record.Abort(), after => OnRecord(intent, after));

    private void Resolve(Intent intent, IntentState state) =>
        CallWithOwnTimeout(row.Key, ConsistentOperation.Resolve(intent, state == IntentState.Committed), result =>
        {
            if (result.Failure is null) Effects.Observe(new Observation.LockRecovered(row.Key));
        });

    private void FinishIfIdle(CallResult read)
    {
        if (TransactionRecord.Of(read.Record) is not { } record || record.Version != row.Version) return;
        ApplyAndFinish(record, start: 0);
    }

    // All at once, large rows would time out together.
    private void ApplyAndFinish(TransactionRecord record, int start)
    {
        var count = Math.Min(MaxParallelRows, record.Unresolved.Length - start);
        ParallelSteps.Run(count, (i, done) => ApplyIfLocked(record, start + i, done), failure =>
        {
            if (failure is not null) return;
            if (start + count < record.Unresolved.Length) ApplyAndFinish(record, start + count);
            else CallWithOwnTimeout(row.Key, record.Finish(), static _ => { });
        });
    }

    // A round stores the row again even if its intent is gone, and a read does not. A listed intent was chosen before
    // the commit, so a linearizable read that lacks it shows that it has been applied.
    private void ApplyIfLocked(TransactionRecord record, int index, Action<Outcome?> done)
    {
        var (key, id) = (record.Unresolved[index], record.IntentIds[index]);
        var apply = ConsistentOperation.Resolve(new Intent(id, record.Attempt), isCommitted: true);
        CallWithOwnTimeout(key, ConsistentOperation.Read, read =>
        {
            if (read.Failure is not null || read.Record.Intent?.Id != id) done(read.Failure);
            else CallWithOwnTimeout(key, apply, result => done(result.Failure));
        });
    }
}
