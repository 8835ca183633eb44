using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Checks the rules of the consensus protocol at every durable write and every message.</summary>
/// <remarks>
/// The linearizability checker finds a fault only if a client happens to see its effect, often much later. These
/// invariants name the node and the step that broke a rule. They only observe, so they do not change a run.
/// </remarks>
internal sealed class ConsensusInvariants
{
    /// <summary>The name under which a violation is reported.</summary>
    public const string Name = "consensus invariants hold";

    private readonly Simulator _simulator;

    public ConsensusInvariants(Simulator simulator)
    {
        _simulator = simulator;
        Stores = new StoreInvariants(simulator, Violate);
        Messages = new MessageInvariants(simulator, Stores, Violate);
    }

    public StoreInvariants Stores { get; }

    public MessageInvariants Messages { get; }

    /// <summary>The first violation, or null if there is none. Later ones are usually its consequences.</summary>
    public string? FirstViolation { get; private set; }

    /// <summary>Checks that every group can spare a disk that an operator is about to replace.</summary>
    public void OnReplacingDisk(SimulatedNode node)
    {
        for (var partition = new PartitionId(0); partition.Index < _simulator.Environment.Partitions;
            partition = new(partition.Index + 1))
        {
            var states = _simulator.Present.ToDictionary(static n => n.Name, n => ConsensusMonitor.StateOf(n, partition));
            var latest = states.Values.Select(static state => state?.Report.Configuration).MaxBy(static c => c?.Epoch)!;
            var intact = latest.Voters.Count(voter => voter.Node != node.Name
                && states.GetValueOrDefault(voter.Node) is { Report.OffersRows: true } state && state.VoterId == voter.Id);
            if (intact < latest.Majority) Violate(node, $"lost its disk to an operator, although {partition} needed it");
        }
    }

    public void Violate(SimulatedNode node, string description)
    {
        FirstViolation ??= $"At {_simulator.Now / (double)Second:0.000000} s, {node.Name} {description}.";
        _simulator.Log(node.Name.Name, $"violates an invariant: it {description}");
    }
}
