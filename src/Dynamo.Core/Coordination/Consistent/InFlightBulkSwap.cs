using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>The coordinator of a <see cref="BulkSwapRequest"/>, whose two phases one voter runs.</summary>
internal sealed class InFlightBulkSwap(CoordinatingNode node, RequestOrigin origin, BulkSwapRequest request)
    : InFlightCalls(node, origin, "put", timeout: null)
{
    public override int Bytes { get; } = request.Rows.Sum(static row => row.Value?.Body.Length ?? 0);

    public override bool IsReadOnly => false;

    protected override void Begin()
    {
        InFlightBulkWrite.CheckPage(Node.View!, [.. request.Rows.Select(static row => row.Key)]);
        var rows = request.Rows.Select(static row => new KeyedRecord(
            row.Key, ConsistentRow.RecordOf(new Sibling(ConsistentRow.DotOf(row.Version), 0, row.Value))));
        var page = new KeyedRecords([.. rows]);
        var swap = new ConsistentOperation(OperationKind.Bulk, WriteCondition.Unchanged) { Page = page };
        Call(request.Rows[0].Key, swap, result => Result = result.Failure
            ?? (result.Status == CallStatus.Done ? new Stored(default, []) : new ConditionFailed(true)));
    }
}
