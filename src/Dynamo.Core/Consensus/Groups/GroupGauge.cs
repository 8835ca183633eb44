namespace Dynamo.Core;

/// <summary>Reports a node's unsettled groups and the progress of its copies, shortly after a change.</summary>
internal sealed class GroupGauge(ConsensusNode node, GroupTable groups) : ConsensusTask(node)
{
    private int _reported = -1, _reportedMissing = -1;
    private long _copiedBytes;

    public void OnChange() => WakeBy(Node.Now + (Node.Settings.ReplicaTimeout / 2));

    public void OnCopied(long bytes)
    {
        _copiedBytes += bytes;
        OnChange();
    }

    public override void OnTimer()
    {
        var count = groups.All.Count(static group => !group.IsSettled);
        if (count != _reported) Node.Effects.Observe(new Observation.GroupsUnsettled(_reported = count));

        List<ConsensusGroup> missing = count == 0 ? [] : [.. groups.All.Where(static group => group.AwaitsRows)];
        if (missing.Count == _reportedMissing && _copiedBytes == 0) return;
        Node.Effects.Observe(new Observation.TransferProgress(TransferKind.Consistent, _copiedBytes, missing.Count)
        {
            OpenBytes = missing.Sum(static group => group.CopiedBytes),
        });
        _reportedMissing = missing.Count;
        _copiedBytes = 0;
    }
}
