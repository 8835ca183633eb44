using System.Collections.Immutable;
using CallKind = Dynamo.Core.OperationKind;

namespace Dynamo.Simulation.Tables;

/// <summary>Planted bugs in the nodes' calls, which make the table layer miss a committed change.</summary>
internal static class StaleReadMutants
{
    public static readonly ImmutableArray<PlantedBug> All =
    [
        new("unindexed-intent", Simulations.Tables, "a transaction's write is indexed only once its intent is applied",
            static _ => new UnindexedIntent()),
        new("skip-catalog-stamp", Simulations.Tables, "a definition changes without being listed in the stamp",
            static _ => new SkipCatalogStamp()),
    ];

    private sealed class UnindexedIntent : TransactionMutant
    {
        public override long DelayOf(Message message) =>
            message is ConsistentCall { Operation.Kind: CallKind.Apply } ? ReplicaTimeout * 4 : 0;

        protected override ConsistentOperation OnCall(NodeId coordinator, ConsistentCall call) =>
            call.Operation.Intent is { IsIndexed: true } intent
                ? call.Operation with { Intent = intent with { IsIndexed = false } }
                : call.Operation;
    }

    private sealed class SkipCatalogStamp : TransactionMutant
    {
        // The stamp matters only to a node that misses the invalidation.
        protected override bool Drops(NodeId to, Message message) => message is CatalogInvalidate;

        protected override ConsistentOperation OnCall(NodeId coordinator, ConsistentCall call) =>
            IsUpdate(call) ? ConsistentOperation.Read : call.Operation;

        protected override ConsistentReply OnResponse(NodeId coordinator, ConsistentCall call, ConsistentReply reply) =>
            IsUpdate(call) && reply.Status == CallStatus.Done
                ? reply with { Record = ConsistentRow.RecordOf(new(ConsistentRow.DotOf(2), 1, call.Operation.Value)) }
                : reply;

        private static bool IsUpdate(ConsistentCall call) =>
            CatalogStamp.Is(call.Key) && call.Operation.Kind == CallKind.Swap;
    }
}
