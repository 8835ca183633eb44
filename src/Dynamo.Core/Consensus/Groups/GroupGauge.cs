namespace Dynamo.Core;

/// <summary>Reports how many of a node's groups are unsettled, shortly after that may have changed.</summary>
internal sealed class GroupGauge(ConsensusNode node, GroupTable groups) : ConsensusTask(node)
{
    private int _reported = -1;

    public void OnChange() => WakeBy(Node.Now + (Node.Settings.ReplicaTimeout / 2));

    public override void OnTimer()
    {
        var count = groups.All.Count(static group => !group.IsSettled);
        if (count != _reported) Node.Effects.Observe(new Observation.GroupsUnsettled(_reported = count));
    }
}
