using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>Hosts the node's <see cref="ConsensusMachine"/>.</summary>
internal sealed class ConsensusActor : MachineActor
{
    private readonly ConsensusMachine _consensus;

    public ConsensusActor(NodeWiring wiring)
        : this(wiring, wiring.Machines.CreateConsensus())
    {
    }

    private ConsensusActor(NodeWiring wiring, ConsensusMachine consensus)
        : base(wiring, consensus) => _consensus = consensus;

    // Writes that are still in progress will complete without this actor.
    protected override void PostStop()
    {
        if (_consensus.TakeUnreportedChanges() is { } changed) Wiring.Watches.Report(changed);
        base.PostStop();
    }
}
