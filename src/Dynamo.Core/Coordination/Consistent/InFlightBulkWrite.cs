using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>The coordinator of a <see cref="BulkWriteRequest"/>: prepare, read the guard, accept.</summary>
/// <remarks>
/// The guard is read after a majority has promised the ballot. Any write that begins after the guard has changed thus
/// gets a higher ballot, however long the accept is delayed.
/// </remarks>
internal sealed class InFlightBulkWrite(CoordinatingNode node, RequestOrigin origin, BulkWriteRequest request)
    : InFlightCalls(node, origin, "put", timeout: null)
{
    private const int FirstBackoffMicroseconds = 4_000, MaxDoublings = 7;

    private ConsistentOperation _guard = new(OperationKind.Read, WriteCondition.Unchanged);
    private int _preemptions;

    public override int Bytes { get; } = request.Rows.Sum(static row => row.Value?.Body.Length ?? 0);

    public override bool IsReadOnly => false;

    private Key First => request.Rows[0].Key;

    /// <summary>Asserts that the keys of a bulk write or swap form one page.</summary>
    public static void CheckPage(ClusterView view, List<Key> keys)
    {
        var (bucket, partition) = (keys[0].Bucket, view.Ring.PartitionOf(keys[0]));
        Invariant.Holds(
            keys.Count <= BulkSwapRequest.MaxRows
            && keys.TrueForAll(key => key.Bucket == bucket && view.Ring.PartitionOf(key) == partition),
            "A bulk write has one page of one bucket and partition.");
    }

    protected override void Begin()
    {
        CheckPage(Node.View!, [.. request.Rows.Select(static row => row.Key)]);
        Result = Node.Decode(request.Guard, request.GuardContext, ref _guard);
        if (Result is null) Prepare();
    }

    private void Prepare() => Send(ballot: 0, static _ => Record.Empty, promised =>
        this.ReadCommitted(request.Guard, ConsistentOperation.Read, guard =>
        {
            var current = guard.Record.Siblings is [{ IsTombstone: false } value] ? value : null;
            Result = guard.Failure ?? (_guard.IsSatisfiedBy(current) ? null : new ConditionFailed(current is not null));
            if (Result is null) Accept(ConsistentRow.VersionOf(promised));
        }));

    // The records are fixed here, so the ballot has one value per key even if several voters propose it.
    private void Accept(long ballot) => Send(
        ballot, value => ConsistentRow.RecordOf(new Sibling(ConsistentRow.DotOf(ballot), Now.Microseconds, value)),
        _ => Result = new Stored(default, []));

    private void Send(long ballot, Func<Value?, Record> recordOf, Action<Record> then)
    {
        var page = new KeyedRecords([.. request.Rows.Select(row => new KeyedRecord(row.Key, recordOf(row.Value)))]);
        Call(First, new ConsistentOperation(OperationKind.Bulk, Version: ballot) { Page = page }, result =>
        {
            if (result.Failure is not null) Result = result.Failure;
            else if (result.Status == CallStatus.Done) then(result.Record);
            else WakeAt(Now + NextBackoff(), Prepare);
        });
    }

    private TimeSpan NextBackoff() => TimeSpan.FromMicroseconds(
        Node.Transactions.Random.Below(FirstBackoffMicroseconds << Math.Min(_preemptions++, MaxDoublings)));
}
