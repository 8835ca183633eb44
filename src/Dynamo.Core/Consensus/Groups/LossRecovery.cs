using Dynamo.Core.Coordination;

namespace Dynamo.Core.Consensus;

/// <summary>Executes an administrator's decision to restart a type's groups that have lost their majority.</summary>
/// <remarks>
/// It surveys all members, forces a configuration on each lost group, and repeats the survey until every group serves.
/// A forced configuration merges the rows of all members, so it loses only what none of them has.
/// A request may be too short for the two surveys that prove a loss, so one that times out leaves its findings in
/// <c>unconfirmed</c>, by type. The next request takes them when it starts, so the two surveys never overlap.
/// It does the same while <see cref="InFlightAcceptLoss"/> stores a new generation.
/// </remarks>
internal sealed class LossRecovery(
    ConsensusNode node, ConsistentType type, AcceptLoss request, Dictionary<string, LossFindings> unconfirmed)
    : ConsensusTask(node)
{
    // The epochs that a group which still serves is allowed for reconfiguring before it is sealed.
    private const int EpochsWhileServing = 16;

    private readonly Instant _deadline = node.Now + request.Remaining;
    private readonly SortedDictionary<NodeId, GroupSurveyReply?> _members = [];

    private readonly LossRenewal? _renewal = unconfirmed.GetValueOrDefault(type.Name)?.RenewalFor(request.Id, node);

    // The stores whose rows the administrator expects to be merged.
    private readonly Dictionary<NodeId, ulong> _voterIds =
        unconfirmed.GetValueOrDefault(type.Name) is { } earlier && earlier.RenewedBy == request.Id
            ? earlier.VoterIds
            : [];

    // By partition: the epoch in which the previous survey found the group lost.
    private readonly Dictionary<int, int> _lostIn = unconfirmed.Remove(type.Name, out var found) ? found.LostIn : [];

    // By partition: the groups that this survey has found lost again.
    private readonly SortedDictionary<int, (GroupCensus Census, NodeId[] Stale)> _confirmed = [];
    private readonly int _generationPartition = node.View.Ring.PartitionOf(LogShard.GenerationKey(type.Name)).Index;
    private bool _isGenerationServed;
    private int _firstPartition;
    private int _notServing;

    // The groups that did not serve in the last complete survey; 0 if any of them had yet to be forced.
    private int _merging;
    private bool _hasFoundLoss, _hasUnmergedRows;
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
            unconfirmed[type.Name] = new LossFindings(_lostIn, RenewedBy: null, _renewal);
            var silent = string.Join(", ", _members.Keys.Where(member => _members[member] is null));
            var cause = _timeouts > 0 && silent.Length > 0 ? $", and {silent} did not report its state" : "";
            Finish(new NotReady($"Some partitions do not serve requests yet{cause}. Repeat the request.")
            {
                MergingPartitions = _merging,
            });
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
        _voterIds.TryAdd(from, reply.VoterId);
        _members[from] = reply;
        if (_members.ContainsValue(null)) return;

        ForgetRequest();
        for (var i = 0; i < count; i++)
        {
            if (Examine(i) is not { } failure) continue;
            Finish(failure);
            return;
        }

        _firstPartition = (_firstPartition + count) % partitions;
        if (_firstPartition > 0)
        {
            OnTimer();
        }
        else if (_notServing == 0)
        {
            Finish(new Stored(ReadOnlyMemory<byte>.Empty, []));
        }
        else if (request.OnlyWaits && _confirmed.Count > 0)
        {
            Finish(new BadRequest("Some partitions have a loss that has not been accepted. "
                + "Run 'dynamo status' for the remedies."));
        }
        else if (!MayForce() && _isGenerationServed)
        {
            unconfirmed[type.Name] = new LossFindings(_lostIn, request.Id) { VoterIds = _voterIds };

            // A group that serves could be checked for a table's items before the unmerged ones have returned.
            var scope = _hasUnmergedRows ? default : LogGeneration.EncodeScope(_lostIn.Keys);
            Finish(new Stored(scope, []) { Version = LogGeneration.Of(Node.Now.Microseconds) });
        }
        else
        {
            if (MayForce())
                foreach (var (partition, group) in _confirmed.OrderBy(lost => lost.Key != _generationPartition))
                    Force(new PartitionId(partition), group.Census, group.Stale);
            _confirmed.Clear();
            _merging = _hasFoundLoss ? 0 : _notServing;
            _hasFoundLoss = false;
            _notServing = 0;
            WakeAt(Instant.Min(_deadline, Node.Now + Node.Settings.ReplicaTimeout));
        }
    }

    // Returns the reason to give up, or null.
    private BadRequest? Examine(int offset)
    {
        var partition = _firstPartition + offset;
        var replies = _members.ToDictionary(static member => member.Key, static member => member.Value!);
        var group = new GroupCensus(replies, offset, unknown: new SortedSet<NodeId>());
        if (partition == _generationPartition) _isGenerationServed = group.HasMajority;
        var isUnmerged = replies.Values.Any(reply => reply.IsUnmerged(offset));
        if (group.HasMajority && !isUnmerged)
        {
            _renewal?.LostIn.Remove(partition);
            _lostIn.Remove(partition);
            return null;
        }

        _notServing++;
        _hasUnmergedRows |= isUnmerged;
        if (MemberWith(GroupFault.Unreadable) is { IsNone: false } damaged)
            return MergeFailures.Unreadable(damaged, partition);

        // A member that has yet to adopt a forced configuration may be about to offer its unmerged rows.
        var latest = group.Latest;
        if (!group.IsLost && !replies.Values.Any(reply => reply.IsUnmerged(offset)
            && reply.Reports[offset].Configuration.Epoch == latest.Epoch))
        {
            _lostIn.Remove(partition);
            return MemberWith(GroupFault.Stalled) is { IsNone: false } stalled
                && replies[stalled].Reports[offset].Configuration.Epoch == latest.Epoch
                    ? MergeFailures.Stalled(stalled, partition, latest)
                    : null;
        }

        // Only a new request may go ahead without a store that the administrator has counted on.
        var replaced = replies.Keys.FirstOrDefault(member => replies[member].VoterId != _voterIds[member]
            || (request.OnlyWaits && latest.ExpectsOtherStoreThan(new Voter(member, replies[member].VoterId))));
        if (!replaced.IsNone) return MergeFailures.StoreReplaced(replaced);

        // The members respond at different times, so a single survey may mistake a reconfiguration for a loss.
        if (_lostIn.GetValueOrDefault(partition, -1) == latest.Epoch)
            _confirmed[partition] = (group, StaleSources.Of(group, replies, offset));
        _lostIn[partition] = latest.Epoch;
        _hasFoundLoss = true;
        return null;

        NodeId MemberWith(GroupFault fault) =>
            replies.Keys.FirstOrDefault(member => replies[member].Reports[offset].Fault == fault);
    }

    // No reader may see a forced group and then the old generation, even if this node dies. If the generation's own
    // group is lost, it cannot be read until that group is forced, which changes it.
    private bool MayForce() => (_confirmed.ContainsKey(_generationPartition) && !_isGenerationServed)
        || _confirmed.All(lost => _renewal?.LostIn.GetValueOrDefault(lost.Key, -1) == lost.Value.Census.Latest.Epoch);

    private void Force(PartitionId partition, GroupCensus group, NodeId[] stale)
    {
        var (ringNumber, ring) = GroupConfiguration.TargetRingOf(Node.View);
        var owners = GroupOwners.Of(ring, type, partition);

        // The next epoch may have been chosen already, and the lost stores may have known later ones. Counting the
        // minutes overtakes those too, so that versions keep growing.
        var lowest = group.Latest.Epoch + 2 + (group.HasMajority ? EpochsWhileServing : 0);
        var epoch = Math.Clamp(VersionLimits.EpochAt(Node.Now), lowest, Ballot.MaxEpoch);

        // An owner that has been declared dead is not surveyed. No store has the id 0.
        var voters = owners.Select(owner => new Voter(owner, _members.GetValueOrDefault(owner)?.VoterId ?? 0));
        var forced = new GroupConfiguration(epoch, ringNumber, [.. voters], [.. _members.Keys], IsForced: true)
        {
            ForcedEpoch = epoch,
            SourceIds = [.. _members.Keys.Select(id => _voterIds[id])],
            StaleSources = [.. stale.Where(_members.ContainsKey)],
        };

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

/// <summary>The findings that a <see cref="LossRecovery"/> leaves for the next.</summary>
/// <param name="LostIn">By partition: the epoch in which the last survey found the group lost.</param>
/// <param name="RenewedBy">The request that continues only once it has stored a new generation, or null.</param>
/// <param name="Renewal">The generation that an earlier request has stored, or null.</param>
internal sealed record LossFindings(Dictionary<int, int> LostIn, RequestId? RenewedBy, LossRenewal? Renewal = null)
{
    // A renewal expires, because its groups could regain their disks and be lost again within their epochs.
    private const int RequestTimeoutsToKeep = 12;

    /// <summary>The voter ids that the members have reported to <see cref="RenewedBy"/>.</summary>
    public Dictionary<NodeId, ulong> VoterIds { get; init; } = [];

    /// <summary>Returns the renewal on which a request may rely, or null.</summary>
    public LossRenewal? RenewalFor(RequestId request, ConsensusNode node) =>
        RenewedBy == request ? new LossRenewal(new(LostIn), node.MonotonicTime())
        : node.MonotonicTime() - Renewal?.At < node.Settings.RequestTimeout * RequestTimeoutsToKeep ? Renewal
        : null;
}

/// <summary>A change of the generation, after which the groups that were already lost may be forced.</summary>
/// <param name="LostIn">By partition: the epoch in which the group was found lost before the change.</param>
/// <param name="At">The monotonic time of the change.</param>
internal sealed record LossRenewal(Dictionary<int, int> LostIn, TimeSpan At);
