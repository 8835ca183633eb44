using System.Collections.Immutable;
using Dynamo.Core.Consensus;

namespace Dynamo.Simulation.Tables;

/// <summary>Planted bugs with which a write takes effect behind a backfill, without the new index's term.</summary>
internal static class EraMutants
{
    public static readonly ImmutableArray<PlantedBug> All =
    [
        new("backfill-without-era", Simulations.Tables, "a backfill does not end the writes that are in flight",
            static _ => new BackfillWithoutEra()),
        new("write-in-any-era", Simulations.Tables, "a voter proposes an item although its era has ended",
            static _ => new WriteInAnyEra()),
    ];

    private sealed class BackfillWithoutEra : TableMutant
    {
        public override Task<Outcome> Execute(TableProcess process, ClientRequest request) =>
            process.Execute(request is ScanRequest scan ? scan with { Eras = null } : request);
    }

    private sealed class WriteInAnyEra : ConsensusMutant
    {
        public override Message? OnLocalSend(NodeId node, Message message) => Alter(node, node, message);

        protected override Message Alter(NodeId from, NodeId to, Message message) =>
            message is ConsistentCall call && call.Operation.PutsItem(call.Key) && Simulator.Upgrade is null
                ? call with { Operation = call.Operation with { Era = Ballot.Of(Ballot.MaxEpoch, 0, 0) } }
                : message;
    }
}
