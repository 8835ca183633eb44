using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>Hosts the node's <see cref="ConsensusMachine"/>.</summary>
internal sealed class ConsensusActor : MachineActor
{
    private readonly ConsensusMachine _consensus;
    private readonly ConsensusHold _hold;

    public ConsensusActor(NodeWiring wiring)
        : this(wiring, new ConsensusHold(wiring.Machines.CreateConsensus()))
    {
    }

    private ConsensusActor(NodeWiring wiring, ConsensusHold hold)
        : base(wiring, hold)
    {
        _hold = hold;
        _consensus = (ConsensusMachine)hold.Machine;
        if (wiring.Store is IPrefetchingStore store)
            _consensus.Use(new Prefetcher(store, message => Post(new FromNode(wiring.Self, message))));
    }

    protected override bool OnInput(object message, Instant now)
    {
        if (message is not RunOnHold run) return false;
        run.Action(_hold, now);
        return true;
    }

    // Writes that are still in progress will complete without this actor.
    protected override void PostStop()
    {
        if (_consensus.TakeUnreportedChanges() is { } changed) Wiring.Watches.Report(changed);
        base.PostStop();
    }
}
