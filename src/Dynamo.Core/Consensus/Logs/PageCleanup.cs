namespace Dynamo.Core.Consensus;

/// <summary>A voter's search for trimmed pages that a publisher has recreated, and then failed to delete.</summary>
/// <remarks>
/// Such a page precedes all others of its shard, so it suffices to check the lowest one that scans find. That takes one
/// read of each shard's head per interval.
/// </remarks>
internal sealed class PageCleanup(ConsensusNode node)
{
    private const int MaxShards = 16_384;
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private readonly Dictionary<Key, (Key Page, long Number, Instant DueAt)> _lowest = [];

    /// <summary>Notes a live row that a scan has found.</summary>
    public void Track(Key row)
    {
        if (LogShard.ParsePage(row) is not var (head, number)) return;
        if (_lowest.Count >= MaxShards) _lowest.Clear();
        if (!_lowest.Remove(head, out var lowest)) lowest = (row, number, node.Now + Interval);
        if (number < lowest.Number) lowest = (row, number, lowest.DueAt);
        if (node.Now < lowest.DueAt) _lowest.Add(head, lowest);
        else node.Send(node.Self, new RecoverRow(lowest.Page, Intent: null, Version: 0));
    }
}
