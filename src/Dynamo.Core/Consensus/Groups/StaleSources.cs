namespace Dynamo.Core.Consensus;

/// <summary>Decides whose rows a forced merge ignores, because they could only bring deleted keys back.</summary>
internal static class StaleSources
{
    /// <summary>Returns those members for the group at a position in the responses to a survey.</summary>
    public static NodeId[] Of(GroupCensus group, Dictionary<NodeId, GroupSurveyReply> replies, int offset)
    {
        // An active voter has every value of the earlier epochs, except those that were deleted and reaped since. One
        // restored voter proves less, because its restore omits rows that newer backups supersede.
        var latest = group.Latest;
        var hasSurvivor = group.IsLost && latest.Epoch > 0 && (latest.Nodes.Any(group.IsHeldBy) || group.IsRestored);
        List<NodeId> former = hasSurvivor ? [.. replies.Keys.Where(HasFormerRows)] : [];

        // A voter's restored rows may be newer than a survivor's, unless that has seen a later removal or epoch.
        List<RowAge> merged = [.. replies.Keys.Except(former).Select(AgeOf)];
        return [.. replies.Keys.Where(member =>
            former.Contains(member) || merged.Exists(age => age.Supersedes(AgeOf(member))))];

        RowAge AgeOf(NodeId member) => replies[member].Reports[offset].Age;

        bool HasFormerRows(NodeId member)
        {
            var (reply, store) = (replies[member], new Voter(member, replies[member].VoterId));
            var report = reply.Reports[offset];
            var isBehind = !report.Configuration.Equals(latest);
            if (report.Role == GroupRole.None || reply.IsUnmerged(offset)
                || (isBehind && latest.FollowsMergeSince(report.Configuration, store))) return false;
            var mustClear = isBehind ? !report.HasRowsFor(latest, member) : report.Role == GroupRole.Clearing;
            return latest.IndexOf(member) < 0 || (mustClear && latest.Voters.Contains(store));
        }
    }
}
