using Dynamo.Core;
using Dynamo.Core.Consensus;
using CallKind = Dynamo.Core.Consensus.OperationKind;

namespace Dynamo.Simulation;

internal sealed class RangeTrustsOwnKeys : TransactionMutant
{
    // One owner misses the accepts for some items, as it would on a lossy network.
    protected override bool Drops(NodeId to, Message message) =>
        !Simulator.Healed && message is PaxosAccept { Key: { IsSorted: true, SortKey.Length: 2 } key } && !IsRecord(key)
        && Simulator.Ring.PreferenceList(Simulator.Ring.PartitionOf(key), Simulator.Environment.ConsistentNVal) is [_, _, .., var last]
        && to == last;

    // The other voters confirm or contradict the reader's rows, but do not report the keys that it lacks.
    protected override Message Alter(NodeId from, NodeId to, Message message) => message is RangeCheckReply reply
        ? reply with { Rows = reply.Rows.RemoveAll(row => AcceptedAt(to, row.Key).IsNone) }
        : message;
}

internal sealed class RangeFromNewOwner : TransactionMutant
{
    protected override ConsistentReply OnResponse(NodeId coordinator, ConsistentCall call, ConsistentReply reply) =>
        call.Operation.Kind == CallKind.Range && reply.Status == CallStatus.NotVoter
            ? reply with { Status = CallStatus.Rows, Rows = new RangeRows(null, [], null) }
            : reply;
}

internal sealed class RangeSkipsUnsyncedRows : TransactionMutant
{
    protected override ConsistentReply OnResponse(NodeId coordinator, ConsistentCall call, ConsistentReply reply) =>
        reply.Rows is { } page && ReportOf(coordinator, call.Key) is { Role: GroupRole.Syncing }
            ? reply with { Rows = page with { Rows = page.Rows.RemoveAll(static row => row.Record.IsEmpty) } }
            : reply;
}

internal sealed class RangePastIntent : TransactionMutant
{
    protected override ConsistentReply OnResponse(NodeId coordinator, ConsistentCall call, ConsistentReply reply) =>
        reply.Rows is { } page
            ? reply with { Rows = page with { Rows = [.. page.Rows.Select(row => Unlocked(call.Key, row))] } }
            : reply;

    private static RangeRow Unlocked(Key scope, RangeRow row) =>
        RangeRow.Of(scope.WithName(row.Name), row.Record.ToRecord().WithIntent(null));
}

internal sealed class EndAtEmptyPage : TransactionMutant
{
    protected override ConsistentReply OnResponse(NodeId coordinator, ConsistentCall call, ConsistentReply reply) =>
        reply.Rows is { Rows.IsEmpty: true } ? reply with { Rows = new RangeRows(null, [], null) } : reply;
}
