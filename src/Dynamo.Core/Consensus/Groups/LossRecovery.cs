namespace Dynamo.Core;

/// <summary>Executes an administrator's decision to restart a type's groups that have lost their majority.</summary>
/// <remarks>
/// It surveys all members, forces a configuration on each lost group, and repeats the survey until every group serves.
/// A forced configuration merges the rows of all members, so it loses only what none of them has.
/// A request may be too short for the two surveys that prove a loss, so one that times out leaves its findings in
/// <c>unconfirmed</c>, by type. The next request takes them when it starts, so the two surveys never overlap.
/// </remarks>
internal sealed class LossRecovery(
    ConsensusNode node, ConsistentType type, AcceptLoss request, Dictionary<string, Dictionary<int, int>> unconfirmed)
    : ConsensusTask(node)
{
    private readonly Instant _deadline = node.Now + request.Remaining;
    private readonly SortedDictionary<NodeId, GroupSurveyReply?> _members = [];

    // By partition: the epoch in which the previous survey found the group lost.
    private readonly Dictionary<int, int> _lostIn = unconfirmed.Remove(type.Name, out var found) ? found : [];

    // By partition: the epoch of a forced configuration. They outlast a request, so a repeated one finds them too.
    private readonly Dictionary<int, int> _forcedIn = [];
    private int _firstPartition;
    private int _notServing;
    private int _timeouts;

    public static NotReady NotLoaded(NodeId self) =>
        new($"{self} cannot read the state of its consistent types at present. Try another node.");

    public override void OnTimer()
    {
        List<NodeId> members = [.. Node.View.Peers.Append(Node.Self)];
        if (members.Where(member => !Node.IsReachable(member)).ToList() is [_, ..] unreachable)
        {
            Finish(new NotReady("A loss can be accepted only while every member is reachable, because any may hold "
                + $"surviving data. Start or remove {string.Join(", ", unreachable)} first."));
        }
        else if (Node.Now >= _deadline)
        {
            unconfirmed[type.Name] = _lostIn;
            Finish(new NotReady($"Some partitions of {type.Name} do not serve requests yet. Repeat the request."));
        }
        else
        {
            if (_members.ContainsValue(null)) _timeouts++;
            _members.Clear();
            var survey = new GroupSurvey(NewRequest(), new GroupId(type.Name, new PartitionId(_firstPartition)));
            foreach (var member in members)
            {
                _members.Add(member, null);
                Node.Send(member, survey);
            }

            var timeout = Node.Settings.ReplicaTimeout * 4 * ConsensusNode.TimeoutFactor(_timeouts);
            WakeAt(Instant.Min(_deadline, Node.Now + timeout));
        }
    }

    public override void OnResponse(NodeId from, Message response)
    {
        var partitions = Node.View.Ring.PartitionCount;
        var count = Math.Min(GroupSurvey.PageSize, partitions - _firstPartition);
        if (response is not GroupSurveyReply reply || reply.Reports.Length != count) return;
        if (!_members.ContainsKey(from)) return;
        _members[from] = reply;
        if (_members.ContainsValue(null)) return;

        ForgetRequest();
        for (var i = 0; i < count; i++) Examine(i);
        _firstPartition = (_firstPartition + count) % partitions;
        if (_firstPartition > 0)
        {
            OnTimer();
        }
        else if (_notServing == 0)
        {
            Finish(new Stored(ReadOnlyMemory<byte>.Empty, []) { Version = IdentifyLoss() });
        }
        else
        {
            _notServing = 0;
            WakeAt(Instant.Min(_deadline, Node.Now + Node.Settings.ReplicaTimeout));
        }
    }

    private void Examine(int offset)
    {
        var partition = _firstPartition + offset;
        var replies = _members.ToDictionary(static member => member.Key, static member => member.Value!);
        var group = new GroupCensus(replies, offset, unknown: new SortedSet<NodeId>());
        if (group.Latest.IsForced) _forcedIn[partition] = group.Latest.Epoch;
        if (group.HasMajority) return;
        _notServing++;

        var latest = group.Latest;
        if (!group.IsLost)
        {
            _lostIn.Remove(partition);
            return;
        }

        // The members respond at different times, so a single survey may mistake a reconfiguration for a loss.
        if (_lostIn.GetValueOrDefault(partition, -1) == latest.Epoch) Force(new PartitionId(partition), latest);
        _lostIn[partition] = latest.Epoch;
    }

    // Returns a number that differs for each loss, or 0 if nothing was lost.
    private long IdentifyLoss() => (long)_forcedIn.Aggregate(
        0UL, static (sum, forced) => sum ^ VersionsHash.Mix(((ulong)(uint)forced.Key << 32) | (uint)forced.Value));

    private void Force(PartitionId partition, GroupConfiguration latest)
    {
        var (ringNumber, ring) = GroupConfiguration.TargetRingOf(Node.View);
        var owners = ring.PreferenceList(partition, type.NVal);

        // The next epoch may have been chosen already, and the lost stores may have known later ones. Counting the
        // minutes overtakes those too, so that versions keep growing.
        var epoch = Math.Clamp(VersionLimits.EpochAt(Node.Now), latest.Epoch + 2, Ballot.MaxEpoch);

        // An owner that has been declared dead is not surveyed. No store has the id 0.
        var voters = owners.Select(owner => new Voter(owner, _members.GetValueOrDefault(owner)?.VoterId ?? 0));
        var forced = new GroupConfiguration(epoch, ringNumber, [.. voters], [.. _members.Keys], IsForced: true);

        // This node adopts it first and then spreads it, as it does any configuration.
        var report = new GroupReport(forced, GroupRole.None, IsSource: false);
        Node.Send(Node.Self, new GroupStatus(new GroupId(type.Name, partition), report, WantsReply: false));
    }

    private void Finish(Outcome outcome)
    {
        Stop();
        Node.Send(Node.Self, new ForwardReply(request.Id, outcome));
    }
}
